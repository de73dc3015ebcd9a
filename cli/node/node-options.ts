/**
 * The table of node options, with their names, allowed values and defaults. In order of precedence, the sources are the
 * command line (`--read-quorum 2`), the environment (`QUORAL_READ_QUORUM=2`) and a JSON file (`"readQuorum": 2`). An
 * error names the source and the allowed values.
 */

import { COLLECTION_BYTES_MAX_DEFAULT, VALUE_BYTES_MAX } from '../../src/base/limits.js';
import { parseBytes } from '../../src/base/quantity.js';
import {
  addressProblem,
  nameProblem,
  REPLICAS_MAX,
  WEIGHT_MAX,
} from '../../src/membership/cluster-config.js';
import { FOUNDERS_MAX, founderListProblem } from '../../src/membership/founders.js';
import { UsageError } from '../usage-error.js';
import type { NodeOptions } from './server.js';

export type OptionKey = keyof NodeOptions;

export interface OptionSpec<K extends OptionKey = OptionKey> {
  /** The name in the configuration file. */
  readonly key: K;
  /** The name on the command line. */
  readonly flag: string;
  readonly variable: string;
  /** Names its value in the help; undefined for a switch, which takes no value on the command line. */
  readonly placeholder: string | undefined;
  readonly description: string;
  /** The default. Undefined if the option is required or derived from another. */
  readonly fallback: NodeOptions[K] | undefined;
  /** The allowed values, for errors: "an integer from 1 to 7". */
  readonly allowed: string;
  /** Parses a string or JSON value. Returns undefined if it is invalid. */
  readonly parse: (given: unknown) => NodeOptions[K] | undefined;
}

const ZONE_PATTERN = /^[A-Za-z0-9._-]{0,64}$/;
/** Under load, a node without any keys needs most of this. */
const MAX_MEMORY_MIN = 128 * 1024 * 1024;
/** A smaller number probably lacks its unit. */
const MAX_COLLECTION_SIZE_MIN = 1024;

const fields: { [K in OptionKey]: Omit<OptionSpec<K>, 'key' | 'flag' | 'variable'> } = {
  name: {
    placeholder: 'name',
    description: 'unique, permanent name of the node (required)',
    fallback: undefined,
    allowed: '1 to 64 letters, digits, ".", "_" or "-"',
    parse: (given) => (typeof given === 'string' && nameProblem(given) === undefined ? given : undefined),
  },
  listen: {
    placeholder: 'host:port',
    description: 'address to listen on',
    fallback: '127.0.0.1:7400',
    allowed: 'an address HOST:PORT',
    parse: addressOf,
  },
  advertise: {
    placeholder: 'host:port',
    description:
      'address that peers and clients connect to (default: --listen); host names are resolved on each connection',
    fallback: '',
    allowed: 'an address HOST:PORT, or empty',
    parse: (given) => (given === '' ? '' : addressOf(given)),
  },
  http: {
    placeholder: 'host:port',
    description: 'address to serve HTTP on (default: disabled)',
    fallback: '',
    allowed: 'an address HOST:PORT, or empty',
    parse: (given) => (given === '' ? '' : addressOf(given)),
  },
  httpAdvertise: {
    placeholder: 'host:port,…',
    description: 'allowed HTTP Host headers; IP addresses are always allowed',
    fallback: [],
    allowed: 'addresses HOST:PORT, separated by commas',
    parse: addressesOf,
  },
  httpKeepAlive: {
    placeholder: 'seconds',
    description: 'how long to keep an idle HTTP connection open; must exceed the idle timeout of a proxy',
    fallback: 65,
    allowed: 'an integer from 1 to 86400',
    parse: (given) => integerOf(given, 1, 86_400),
  },
  data: {
    placeholder: 'dir',
    description: 'data directory (default: ./data/NAME)',
    fallback: undefined,
    allowed: 'a directory',
    parse: (given) => (typeof given === 'string' && given !== '' ? given : undefined),
  },
  join: {
    placeholder: 'host:port,…',
    description:
      'addresses of existing members, or of all nodes of a new cluster; omit to bootstrap a cluster alone',
    fallback: [],
    allowed: 'addresses HOST:PORT, separated by commas',
    parse: addressesOf,
  },
  bootstrapExpect: {
    placeholder: 'n',
    description:
      'form a new cluster of the n nodes in --join once all of them are up, unless one is in a cluster; 0 to only join',
    fallback: 0,
    allowed: `the number of addresses in --join, at most ${FOUNDERS_MAX}, or 0`,
    parse: (given) => integerOf(given, 0, FOUNDERS_MAX),
  },
  founderWait: {
    placeholder: 'seconds',
    description:
      'with no data and no --join, how long to wait for an existing cluster before bootstrapping a new one',
    fallback: 2,
    allowed: 'a number from 0 to 3600',
    parse: (given) => numberOf(given, 0, 3600),
  },
  forkCluster: {
    placeholder: 'name',
    description: 'turn a copy of a data directory into a member of a separate cluster with this name',
    fallback: '',
    allowed: '1 to 64 letters, digits, ".", "_" or "-", or empty',
    parse: (given) =>
      typeof given === 'string' && (given === '' || nameProblem(given) === undefined) ? given : undefined,
  },
  reclaimIdentity: switchOption('start although an earlier start found this node already running elsewhere'),
  weight: {
    placeholder: 'n',
    description: 'relative share of the data; 0 stores no data and only coordinates',
    fallback: 1,
    allowed: `a number from 0 to ${WEIGHT_MAX}`,
    parse: (given) => numberOf(given, 0, WEIGHT_MAX),
  },
  zone: {
    placeholder: 'zone',
    description: 'failure domain; replicas of a key are placed in different zones',
    fallback: '',
    allowed: 'up to 64 letters, digits, ".", "_" or "-"',
    parse: (given) => (typeof given === 'string' && ZONE_PATTERN.test(given) ? given : undefined),
  },
  replicas: {
    placeholder: 'n',
    description: 'replicas per key, N (new clusters only)',
    fallback: 3,
    allowed: `an integer from 1 to ${REPLICAS_MAX}`,
    parse: (given) => integerOf(given, 1, REPLICAS_MAX),
  },
  readQuorum: {
    placeholder: 'n',
    description: 'read quorum, R; 0 for a majority (new clusters only)',
    fallback: 0,
    allowed: `an integer from 0 to ${REPLICAS_MAX}, at most --replicas; 0 for a majority`,
    parse: (given) => integerOf(given, 0, REPLICAS_MAX),
  },
  writeQuorum: {
    placeholder: 'n',
    description: 'write quorum, W; 0 for a majority (new clusters only)',
    fallback: 0,
    allowed: `an integer from 0 to ${REPLICAS_MAX}, at most --replicas; 0 for a majority`,
    parse: (given) => integerOf(given, 0, REPLICAS_MAX),
  },
  fsync: {
    placeholder: 'when',
    description: 'when to fsync writes: always, everysec or never',
    fallback: 'everysec',
    allowed: 'always, everysec or never',
    parse: (given) => oneOf(given, ['always', 'everysec', 'never']),
  },
  storage: {
    placeholder: 'engine',
    description:
      'storage engine: log, level (LevelDB), memory (not persistent), or auto to detect it from the data directory',
    fallback: 'auto',
    allowed: 'auto, log, level or memory',
    parse: (given) => oneOf(given, ['auto', 'log', 'level', 'memory']),
  },
  tombstoneGrace: {
    placeholder: 'seconds',
    description: 'minimum time to keep a tombstone after all replicas have it',
    fallback: 60,
    allowed: 'an integer from 15 to 31536000',
    parse: (given) => integerOf(given, 15, 31_536_000),
  },
  autoRemoveAfter: {
    placeholder: 'seconds',
    description: 'remove a member after it has been dead this long; 0 to disable',
    fallback: 0,
    allowed: '0, or an integer from 60 to 31536000',
    parse: (given) => integerOf(given, 0, 0) ?? integerOf(given, 60, 31_536_000),
  },
  holdFeatureLevel: switchOption(
    'keep the cluster at its current feature level, so that an upgrade can be rolled back',
  ),
  redisPipeline: {
    placeholder: 'mode',
    description: 'order of pipelined Redis commands: fenced (per key, and around locks) or strict (as sent)',
    fallback: 'fenced',
    allowed: 'fenced or strict',
    parse: (given) => oneOf(given, ['fenced', 'strict']),
  },
  redisMultikey: {
    placeholder: 'mode',
    description: 'how Redis MSET, DEL and UNLINK write several keys: independent (faster) or atomic',
    fallback: 'independent',
    allowed: 'independent or atomic',
    parse: (given) => oneOf(given, ['independent', 'atomic']),
  },
  clusterSecretFile: fileOption(
    'file with the secret that members prove to each other (see kvcli secret new)',
  ),
  passwordFile: fileOption('file with the password of the user "default"; needs --cluster-secret-file'),
  authOptional: switchOption(
    'also accept peers and clients without credentials, while you secure a running cluster',
  ),
  publicMetrics: switchOption('serve /metrics without a login'),
  tlsCert: fileOption('certificate of this node, in PEM; enables TLS on the main port and on HTTP'),
  tlsKey: fileOption('private key of the certificate, in PEM'),
  tlsCa: fileOption('certificate authorities that sign peer and client certificates, in PEM'),
  tlsClientAuth: switchOption('require a certificate from clients too'),
  tlsOptional: switchOption(
    'also accept and make connections without TLS, while you switch a running cluster',
  ),
  cacheMb: {
    placeholder: 'n',
    description: 'size of the record cache in MiB',
    fallback: 64,
    allowed: 'an integer from 0 to 65536',
    parse: (given) => integerOf(given, 0, 65_536),
  },
  maxMemory: {
    placeholder: 'size',
    description:
      "memory limit, such as 2GiB; near it, new keys are refused. auto: the container's limit; off: none",
    fallback: 'auto',
    allowed: 'auto, off, or a size of at least 128MiB, such as 512MiB or 2GB',
    parse: maxMemoryOf,
  },
  maxCollectionSize: {
    placeholder: 'size',
    description: 'largest size of a hash, set, sorted set or list, such as 1MiB',
    fallback: COLLECTION_BYTES_MAX_DEFAULT,
    allowed: `a size from 1KiB to ${VALUE_BYTES_MAX / 1024}KiB, such as 512KiB or 12MiB`,
    parse: (given) => integerOf(sizeOf(given), MAX_COLLECTION_SIZE_MIN, VALUE_BYTES_MAX),
  },
  logLevel: {
    placeholder: 'level',
    description: 'minimum log level: debug, info, warn or error',
    fallback: 'info',
    allowed: 'debug, info, warn or error',
    parse: (given) => oneOf(given, ['debug', 'info', 'warn', 'error']),
  },
};

const OPTION_KEYS = Object.keys(fields) as OptionKey[];

/** All options, in help order. */
export const OPTION_SPECS: readonly OptionSpec[] = OPTION_KEYS.map((key) => {
  const words = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  const variable = `QUORAL_${words.replaceAll('-', '_').toUpperCase()}`;
  return { ...fields[key], key, flag: `--${words}`, variable } as OptionSpec;
});

export interface OptionSources {
  /** The raw flag values by key: true for a switch, undefined if not given. */
  readonly commandLine: Readonly<Partial<Record<OptionKey, string | true>>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The parsed file, with its path for messages. */
  readonly file?: { readonly path: string; readonly content: unknown } | undefined;
}

/**
 * Merges and validates the options from all sources.
 * @throws UsageError for the first invalid option.
 */
export function resolveNodeOptions(sources: OptionSources): NodeOptions {
  const file = fileMap(sources.file);
  const path = sources.file?.path ?? '';
  const resolved: Partial<Record<OptionKey, unknown>> = {};
  for (const spec of OPTION_SPECS) {
    const given = sources.commandLine[spec.key];
    const variable = sources.environment[spec.variable];
    if (given !== undefined) resolved[spec.key] = parse(spec, given, spec.flag);
    else if (variable !== undefined && variable !== '')
      resolved[spec.key] = parse(spec, variable, spec.variable);
    else if (spec.key in file) resolved[spec.key] = parse(spec, file[spec.key], `"${spec.key}" in ${path}`);
    else resolved[spec.key] = spec.fallback;
  }
  if (resolved.name === undefined) {
    throw new UsageError('missing node name: set --name, QUORAL_NAME, or "name" in the config file');
  }
  resolved.data ??= `./data/${resolved.name}`;
  return checkConflicts(resolved as unknown as NodeOptions);
}

function parse(spec: OptionSpec, given: unknown, source: string): unknown {
  const value = spec.parse(given);
  if (value !== undefined) return value;
  throw new UsageError(`${source} is ${JSON.stringify(given)}, but must be ${spec.allowed}`);
}

function fileMap(file: OptionSources['file']): Readonly<Record<string, unknown>> {
  if (file === undefined) return {};
  const { path, content } = file;
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    throw new UsageError(`${path} must contain a JSON object such as {"name":"n1"}`);
  }
  for (const key of Object.keys(content)) {
    if ((OPTION_KEYS as string[]).includes(key)) continue;
    throw new UsageError(
      `unknown key ${JSON.stringify(key)} in ${path}; expected one of ${OPTION_KEYS.join(', ')}`,
    );
  }
  return content as Record<string, unknown>;
}

/** Rejects options that are valid on their own but conflict with each other. */
function checkConflicts(options: NodeOptions): NodeOptions {
  if (options.http === options.listen && !options.http.endsWith(':0'))
    throw new UsageError(`--http and --listen are both ${options.http}; HTTP needs its own port`);
  const listProblem = founderListProblem(options.bootstrapExpect, options.join);
  if (listProblem !== undefined) throw new UsageError(listProblem);
  for (const key of ['readQuorum', 'writeQuorum'] as const) {
    if (options[key] <= options.replicas) continue;
    const name = key === 'readQuorum' ? 'read' : 'write';
    throw new UsageError(`the ${name} quorum is ${options[key]}, more than the ${options.replicas} replicas`);
  }
  return options;
}

/** An option that names a file, and is off by default. */
function fileOption(description: string) {
  const parse = (given: unknown): string | undefined => (typeof given === 'string' ? given : undefined);
  return { placeholder: 'file', description, fallback: '', allowed: 'the path of a file', parse };
}

function switchOption(description: string) {
  return { placeholder: undefined, description, fallback: false, allowed: 'true or false', parse: booleanOf };
}

function addressOf(given: unknown): string | undefined {
  return typeof given === 'string' && addressProblem(given) === undefined ? given : undefined;
}

/** A list in JSON, or text with commas; the empty text is the empty list. */
function addressesOf(given: unknown): string[] | undefined {
  const items: readonly unknown[] | undefined =
    typeof given === 'string'
      ? given.split(',').map((item) => item.trim())
      : Array.isArray(given)
        ? given
        : undefined;
  const addresses = items?.filter((item) => item !== '').map(addressOf);
  return addresses?.includes(undefined) ? undefined : (addresses as string[] | undefined);
}

function numberOf(given: unknown, min: number, max: number): number | undefined {
  const number = typeof given === 'string' && /^\d+(\.\d+)?$/.test(given) ? Number(given) : given;
  return typeof number === 'number' && number >= min && number <= max ? number : undefined;
}

function integerOf(given: unknown, min: number, max: number): number | undefined {
  const number = numberOf(given, min, max);
  return Number.isInteger(number) ? number : undefined;
}

/** As in Redis, 0 means no limit. */
function maxMemoryOf(given: unknown): NodeOptions['maxMemory'] | undefined {
  if (typeof given !== 'string' && typeof given !== 'number') return undefined;
  const text = String(given).trim().toLowerCase();
  if (text === 'auto') return text;
  const bytes = text === 'off' ? 0 : sizeOf(text);
  return bytes === 0 ? 0 : integerOf(bytes, MAX_MEMORY_MIN, Number.MAX_SAFE_INTEGER);
}

function sizeOf(given: unknown): number | undefined {
  if (typeof given !== 'string' && typeof given !== 'number') return undefined;
  const text = String(given).trim().toLowerCase();
  return text.endsWith('/s') ? undefined : parseBytes(text);
}

function booleanOf(given: unknown): boolean | undefined {
  if (given === true || given === 'true') return true;
  return given === false || given === 'false' ? false : undefined;
}

function oneOf<T extends string>(given: unknown, allowed: readonly T[]): T | undefined {
  return allowed.find((value) => value === given);
}
