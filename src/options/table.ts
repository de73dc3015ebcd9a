/**
 * The options of a node. An entry such as `readQuorum` defines the flag `--read-quorum`, the variable `QUORAL_READ_QUORUM`,
 * the key in the configuration file, the option of `quoral/server`, and the field that the node reads.
 *
 * The entries' types and comments are published with `quoral/server`. The server bundle imports only types from here.
 */

import {
  COLLECTION_BYTES_MAX,
  COLLECTION_BYTES_MAX_DEFAULT,
  LONG_STEPS_DEFAULT,
  TRANSACTION_SECONDS_DEFAULT,
} from '../base/limits.ts';
import { REPLICAS_MAX, WEIGHT_MAX } from '../membership/config/cluster-config.ts';
import { FOUNDERS_MAX } from '../membership/startup/founders.ts';
import { LOG_LEVELS } from '../ports/log.ts';
import { INITIAL_MULTI_KEY_MODES, INITIAL_PIPELINE_MODES } from './redis-modes.ts';
import {
  ADDRESS,
  ADDRESSES,
  DIRECTORY,
  decimal,
  FILE,
  integer,
  NAME,
  oneOf,
  orAuto,
  orEmpty,
  orZero,
  SWITCH,
  size,
  sizeLimit,
  text,
  type ValueType,
} from './value-types.ts';

interface Usage<Value> {
  /** The default. Undefined if the option is required or derived from another. */
  readonly fallback: Value | undefined;
  readonly help: string;
}

interface Option<Value, Input> extends ValueType<Value, Input>, Usage<Value> {}

const YEAR_SECONDS = 31_536_000;
/** Under load, a node without any keys needs most of this. */
const MEMORY_MIB_MIN = 128;
/** A smaller number probably lacks its unit. */
const COLLECTION_BYTES_MIN = 1024;

const ZONE = text('zone', 'up to 64 letters, digits, ".", "_" or "-"', (zone) => /^[\w.-]{0,64}$/.test(zone));
const ENGINE = {
  ...oneOf('engine', ['auto', 'log', 'memory']),
  allowed: 'auto, log or memory; omit it, and the node converts a LevelDB directory to the log engine',
};
const QUORUM = {
  ...integer('n', 0, REPLICAS_MAX),
  allowed: `an integer from 0 to ${REPLICAS_MAX}, at most --replicas; 0 for a majority`,
};
const FOUNDERS = {
  ...integer('n', 0, FOUNDERS_MAX),
  allowed: `the number of addresses in --join, at most ${FOUNDERS_MAX}, or 0`,
};

const TABLE = {
  /** Unique in the cluster and permanent, because placement depends on it. */
  name: option(NAME, { fallback: undefined, help: 'unique, permanent name of the node (required)' }),
  /** The `host:port` to listen on. */
  listen: option(ADDRESS, { fallback: '127.0.0.1:7400', help: 'address to listen on' }),
  /** The `host:port` at which peers and clients reach the node; `listen` if empty. */
  advertise: option(orEmpty(ADDRESS), {
    fallback: '',
    help: 'address that peers and clients connect to (default: --listen); host names are resolved on each connection',
  }),
  /** `host:port` for HTTP; empty: none. */
  http: option(orEmpty(ADDRESS), { fallback: '', help: 'address to serve HTTP on (default: disabled)' }),
  /** The `host:port` addresses at which clients reach HTTP, if they differ from `http`. */
  httpAdvertise: option(ADDRESSES, {
    fallback: [],
    help: 'allowed HTTP Host headers; IP addresses are always allowed',
  }),
  /** Seconds before an idle HTTP connection is closed. */
  httpKeepAlive: option(integer('seconds', 1, 86_400), {
    fallback: 65,
    help: 'how long to keep an idle HTTP connection open; must exceed the idle timeout of a proxy',
  }),
  /** The data directory, created if missing. Unused with `--storage memory`. */
  data: option(DIRECTORY, { fallback: undefined, help: 'data directory (default: ./data/NAME)' }),
  /** Seed addresses, tried in turn. If empty, the node may bootstrap a cluster. A member needs them only after its address has changed. */
  join: option(ADDRESSES, {
    fallback: [],
    help: 'addresses of existing members, or of all nodes of a new cluster',
  }),
  /** Lets a node without data and without `join` start a cluster alone. A node that listens only on loopback does not need it. */
  bootstrap: option(SWITCH, {
    fallback: false,
    help: 'with no data and no --join, start a new cluster alone; needed only beyond loopback',
  }),
  /** The number of nodes in `join`, if they form a cluster together when none of them is in one; 0: they do not. */
  bootstrapExpect: option(FOUNDERS, {
    fallback: 0,
    help: 'form a new cluster of the n nodes in --join once all of them are up, unless one is in a cluster; 0 to only join',
  }),
  /** Seconds that a bootstrap node without data waits for members of an existing cluster. */
  founderWait: option(decimal('seconds', 0, 3600), {
    fallback: 2,
    help: 'with no data and no --join, how long to wait for an existing cluster before bootstrapping a new one',
  }),
  /** Turns a copy of a data directory into a member of the separate cluster of this name; empty: none. */
  forkCluster: option(orEmpty(NAME), {
    fallback: '',
    help: 'turn a copy of a data directory into a member of a separate cluster with this name',
  }),
  /** Makes the node recover all its slots from its peers before it votes. */
  restored: option(SWITCH, {
    fallback: false,
    help: 'the data directory was restored from a backup or snapshot: recover from the other nodes before voting',
  }),
  /** Starts although an earlier run lost its identity to another process. */
  reclaimIdentity: option(SWITCH, {
    fallback: false,
    help: 'start although an earlier start found this node already running elsewhere',
  }),
  /** Relative capacity; 0 holds no data and only coordinates. */
  weight: option(decimal('n', 0, WEIGHT_MAX), {
    fallback: 1,
    help: 'relative share of the data; 0 stores no data and only coordinates',
  }),
  /** The failure domain. */
  zone: option(ZONE, {
    fallback: '',
    help: 'failure domain; replicas of a key are placed in different zones',
  }),
  /** N of a cluster that this node bootstraps. */
  replicas: option(integer('n', 1, REPLICAS_MAX), {
    fallback: 3,
    help: 'replicas per key, N (new clusters only)',
  }),
  /** R of a cluster that this node bootstraps; 0: a majority. */
  readQuorum: option(QUORUM, { fallback: 0, help: 'read quorum, R; 0 for a majority (new clusters only)' }),
  /** W of a cluster that this node bootstraps; 0: a majority. */
  writeQuorum: option(QUORUM, { fallback: 0, help: 'write quorum, W; 0 for a majority (new clusters only)' }),
  /**
   * When an acknowledged write is fsynced:
   * - `always`: before the acknowledgement. Survives power loss on all replicas, and costs one disk flush per batch.
   * - `everysec`: once a second. Survives kill -9, and through replication the power loss of one machine, but not that of several.
   * - `never`: when the operating system decides.
   */
  fsync: option(oneOf('when', ['always', 'everysec', 'never']), {
    fallback: 'always',
    help: 'when to fsync writes: always (before each reply), everysec or never',
  }),
  /** `auto` is `log` for a node with a data directory. Both convert a LevelDB directory. */
  storage: option(ENGINE, {
    fallback: 'auto',
    help: 'storage engine: log, memory (not persistent), or auto for log',
  }),
  /** Seconds before a tombstone may be collected. */
  tombstoneGrace: option(integer('seconds', 15, YEAR_SECONDS), {
    fallback: 60,
    help: 'minimum time to keep a tombstone after all replicas have it',
  }),
  /** Seconds after which an absent member may be excused; 0: never. */
  excuseAfter: option(orZero(integer('seconds', 15, YEAR_SECONDS)), {
    fallback: 60,
    help: 'minimum time before tombstones are collected without an absent member; 0 to disable',
  }),
  /** Seconds after which a dead member is removed; 0: never. */
  autoRemoveAfter: option(orZero(integer('seconds', 60, YEAR_SECONDS)), {
    fallback: 0,
    help: 'remove a member after it has been dead this long; 0 to disable',
  }),
  /** Keeps the cluster at its current feature level, so that the nodes can be rolled back. */
  holdFeatureLevel: option(SWITCH, {
    fallback: false,
    help: 'keep the cluster at its current feature level, so that an upgrade can be rolled back',
  }),
  /** The mode of the Redis connections that choose none. */
  redisPipeline: option(oneOf('mode', INITIAL_PIPELINE_MODES), {
    fallback: 'auto',
    help: 'order of pipelined Redis commands: strict (as sent), fenced (per key, and around locks) or auto (strict from feature level 12 on)',
  }),
  /** Whether MSET, DEL and UNLINK on several keys are atomic on new Redis connections. */
  redisMultikey: option(oneOf('mode', INITIAL_MULTI_KEY_MODES), {
    fallback: 'auto',
    help: 'how Redis MSET, DEL and UNLINK write several keys: auto, atomic, atomic-deletes or independent',
  }),
  /** Whether CLIENT LIST, KILL and UNBLOCK cover all nodes or this node. */
  redisClientList: option(oneOf('scope', ['node', 'cluster']), {
    fallback: 'cluster',
    help: 'whose clients Redis CLIENT LIST and CLIENT KILL cover: cluster or node',
  }),
  /** The `server` field of HELLO's reply. */
  redisHelloServer: option(oneOf('name', ['quoral', 'redis']), {
    fallback: 'quoral',
    help: 'server name in the reply to HELLO: quoral, or redis (for client-side caching in redis-py and Jedis)',
  }),
  /** The service name that Redis clients in Sentinel mode ask for. */
  sentinelName: option(NAME, {
    fallback: 'mymaster',
    help: 'master name for Redis clients in Sentinel mode',
  }),
  /** `host:port` for a port on which the node is only a Redis sentinel; empty: none. */
  sentinelListen: option(orEmpty(ADDRESS), {
    fallback: '',
    help: 'address of a port that is only a Redis sentinel, for Java and .NET clients (default: disabled)',
  }),
  /** The `host:port` at which clients reach the sentinel port; if empty, the node's advertised host with that port. */
  sentinelAdvertise: option(orEmpty(ADDRESS), {
    fallback: '',
    help: 'address at which clients reach the sentinel port (default: that port on the host of --advertise)',
  }),
  /** `host:port` for a port on which the node is a master of a Redis Cluster; empty: none. */
  redisClusterListen: option(orEmpty(ADDRESS), {
    fallback: '',
    help: 'address of a port for Redis clients in cluster mode, such as 127.0.0.1:9400 (default: disabled)',
  }),
  /** The `host:port` at which clients reach the cluster port; if empty, the node's advertised host with that port. */
  redisClusterAdvertise: option(orEmpty(ADDRESS), {
    fallback: '',
    help: 'address at which clients reach the cluster port (default: that port on the host of --advertise)',
  }),
  /** Closes Redis connections while the node is cut off from its cluster, so that their clients move to another node. */
  disconnectWhenCutOff: option(SWITCH, {
    fallback: false,
    help: 'close Redis connections while the node cannot reach a quorum, so that clients fail over',
  }),
  /** A file with the cluster secret, or two of them during a rotation. */
  clusterSecretFile: option(FILE, {
    fallback: '',
    help: 'file with the secret that members prove to each other (see kvcli secret new)',
  }),
  /** A file with the password of the `default` user, or two of them during a rotation. */
  passwordFile: option(FILE, {
    fallback: '',
    help: 'file with the password of the user "default"; needs --cluster-secret-file',
  }),
  /** Lets the node listen beyond loopback without `passwordFile`. It has no effect on a node with a password. */
  allowNoPassword: option(SWITCH, {
    fallback: false,
    help: 'listen beyond loopback without a password, so that anyone who reaches the node can read and change all data',
  }),
  /** Also accepts peers and clients without credentials. Implies `allowNoPassword`. */
  authOptional: option(SWITCH, {
    fallback: false,
    help: 'also accept peers and clients without credentials, while you secure a running cluster',
  }),
  /** Serves `/metrics` without a login. */
  publicMetrics: option(SWITCH, { fallback: false, help: 'serve /metrics without a login' }),
  /** A PEM file with the node's certificate chain. */
  tlsCert: option(FILE, {
    fallback: '',
    help: 'certificate of this node, in PEM; enables TLS on all its ports',
  }),
  /** A PEM file with the certificate's private key. */
  tlsKey: option(FILE, { fallback: '', help: 'private key of the certificate, in PEM' }),
  /** A PEM file with the authorities that the node trusts. */
  tlsCa: option(FILE, {
    fallback: '',
    help: 'certificate authorities that sign peer and client certificates, in PEM',
  }),
  /** Clients must present a certificate too. */
  tlsClientAuth: option(SWITCH, { fallback: false, help: 'require a certificate from clients too' }),
  /** Also accepts and makes connections without TLS. */
  tlsOptional: option(SWITCH, {
    fallback: false,
    help: 'also accept and make connections without TLS, while you switch a running cluster',
  }),
  /** The size of the record cache in MiB, or `'auto'` to let it grow with the data. An embedded node has 64 by default. */
  cacheMb: option(orAuto(integer('n', 0, 65_536)), {
    fallback: 'auto',
    help: 'size of the record cache in MiB; auto: it grows with the data, into spare memory',
  }),
  /** How many nodes divide the machine's spare memory among their caches. */
  nodesPerHost: option(integer('n', 1, 1000), {
    fallback: 1,
    help: "nodes that divide this machine's spare memory among their caches",
  }),
  /** A limit for the whole process: bytes, a size such as `'2GiB'`, 0 or `'off'`, or `'auto'` for the container's limit. */
  maxMemory: option(sizeLimit(MEMORY_MIB_MIN, '512MiB or 2GB'), {
    fallback: 'auto',
    help: "memory limit, such as 2GiB; near it, new keys are refused. auto: the container's limit; off: none",
  }),
  /** The part of the container's limit that `maxMemory: 'auto'` leaves to other processes: bytes, or a size such as `'64MiB'`. */
  memoryReserve: option(orZero(size(1024 * 1024, 1024 ** 3, '64MiB')), {
    fallback: 0,
    help: "part of the container's memory limit to leave to other processes, such as kvcli",
  }),
  /** The largest encoded size of a hash, set, sorted set or list: bytes, or a size such as `'1MiB'`. 512 MiB by default. */
  maxCollectionSize: option(size(COLLECTION_BYTES_MIN, COLLECTION_BYTES_MAX, '512KiB or 12MiB'), {
    fallback: COLLECTION_BYTES_MAX_DEFAULT,
    help: 'largest size of a hash, set, sorted set or list, such as 1MiB',
  }),
  /** The most keys that a transaction may use; 0 for a default that grows with the memory limit. */
  maxTransactionKeys: option(orZero(integer('n', 100, 10_000_000)), {
    fallback: 0,
    help: 'most keys of a transaction or script; 0 to follow --max-memory',
  }),
  /** The most that a transaction may write: bytes, a size such as `'64MiB'`, or 0 for an eighth of the memory limit. */
  maxTransactionSize: option(orZero(size(COLLECTION_BYTES_MIN, COLLECTION_BYTES_MAX, '64MiB')), {
    fallback: 0,
    help: 'most that a transaction or script may write, such as 64MiB; 0 to follow --max-memory',
  }),
  /** Seconds after which a transaction fails even though it makes progress. */
  maxTransactionTime: option(integer('seconds', 10, 86_400), {
    fallback: TRANSACTION_SECONDS_DEFAULT,
    help: 'longest time for a large transaction',
  }),
  /** The work after which a script is stopped, in steps of about 10 ns. It gets as many again for every 25,000 arguments and elements. 200 million by default. */
  maxScriptSteps: option(integer('n', 20_000_000, 1_000_000_000_000), {
    fallback: LONG_STEPS_DEFAULT,
    help: 'steps after which a script is stopped, besides those that it gets for its data',
  }),
  /** Lines below this level are not logged. */
  logLevel: option(oneOf('level', LOG_LEVELS), {
    fallback: 'info',
    help: 'minimum log level: debug, info, warn or error',
  }),
};

function option<Value, Input>(
  type: ValueType<Value, Input>,
  usage: Usage<NoInfer<Value>>,
): Option<Value, Input> {
  return { ...type, ...usage };
}

type Table = typeof TABLE;
export type OptionKey = keyof Table;

/** Every option, parsed. */
export type ServerOptions = { readonly [K in keyof Table]: NonNullable<Table[K]['fallback']> };

/** The options as a program gives them. */
export type GivenOptions = { readonly [K in keyof Table]?: Table[K]['input'] | undefined };

export interface OptionSpec extends Option<unknown, unknown> {
  readonly key: OptionKey;
  readonly flag: string;
  readonly variable: string;
}

export const OPTION_KEYS = Object.keys(TABLE) as readonly OptionKey[];

/** All options, in help order. */
export const OPTION_SPECS: readonly OptionSpec[] = OPTION_KEYS.map((key) => {
  const words = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  const variable = `QUORAL_${words.replaceAll('-', '_').toUpperCase()}`;
  return { ...TABLE[key], key, flag: `--${words}`, variable };
});

/** The options of a node that is given nothing but its name. */
export function defaultOptions(name: string): ServerOptions {
  const defaults = Object.fromEntries(OPTION_SPECS.map(({ key, fallback }) => [key, fallback]));
  return { ...defaults, name, data: `./data/${name}` } as ServerOptions;
}
