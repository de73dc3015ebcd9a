/**
 * Logs in to a Redis server and finds out what it holds and what it permits. Hosted services and ACLs disable INFO and other
 * commands, so a fact has a second way to learn it where Redis offers one, and CONFIG is never needed.
 */
import { latin1 } from '../../../src/base/bytes.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { UsageError } from '../../usage-error.ts';
import { checkRole, numberIn, replicaError, staleError } from './condition.ts';
import { errorOf, integerIn, type Pipeline, type Role, stringIn } from './pipeline.ts';

export interface Login {
  /** Undefined for the default user. */
  readonly username: Uint8Array | undefined;
  readonly password: Uint8Array;
}

export interface SurveyOptions {
  /** Undefined for all databases. */
  readonly database: number | undefined;
  /** Whether the user accepts that a node of a Redis Cluster has only a part of the keys. */
  readonly isShard: boolean;
}

export interface Database {
  readonly number: number;
  /** Undefined if the server does not tell. */
  readonly keys: number | undefined;
}

export interface Survey {
  /** The databases to read. Those known to be empty are left out. */
  readonly databases: readonly Database[];
  /** The error of SELECT 0. A connection starts in that database, but then cannot return to it. */
  readonly returnError: string | undefined;
  readonly hasInfo: boolean;
  /** Whether only ROLE shows the state of replication. */
  readonly usesRole: boolean;
  /** Whether this user may run MULTI and EXEC. */
  readonly hasTransactions: boolean;
  /** Whether a transaction may also have several keys, which Redis Cluster refuses. */
  readonly hasSharedTransactions: boolean;
  /** Whether the fields of a hash can have TTLs, as in Redis 7.4 and Valkey 9. */
  readonly hasFieldTtls: boolean;
  /** Of Redis, such as 7.2. Undefined if the server does not tell. */
  readonly version: number | undefined;
  /** Differs after a restart or a failover. Undefined if the server does not tell. */
  readonly runId: string | undefined;
  /** The server is a node of a Quoral cluster. */
  readonly isNode: boolean;
  readonly functionLibraries: number;
  readonly warnings: readonly string[];
}

export const PERMISSIONS: Readonly<Record<Role, string>> = {
  source: '~* +@read +select +multi +exec +watch +info +readonly',
  target: '~* +@read +@write +select +multi +exec +watch +info',
};
const LINK_WARNING = 'cannot check whether the source is a stale replica; allow INFO, or use the primary';
/** A server that accepts more database numbers than this probably ignores SELECT. */
const DATABASES_PROBED_MAX = 1024;

/** @throws UsageError, after it has closed the pipeline. */
export async function logIn(pipeline: Pipeline, login: Login | undefined): Promise<void> {
  if (login === undefined) return;
  const words = login.username === undefined ? [login.password] : [login.username, login.password];
  const error = errorOf((await pipeline.send([['AUTH', ...words.map((word) => latin1(word))]]))[0]);
  if (error === undefined) return;
  pipeline.close();
  if (/no password is set|without any password/.test(error))
    throw new UsageError(`the ${pipeline.role} has no password`, {
      advice: 'give none, or name a user in the URL',
    });
  // The rest of the reply could quote the password.
  throw new UsageError(`the ${pipeline.role} refused the login (${/^[A-Z]*/.exec(error)![0]})`, {
    advice: 'check the user in the URL, and the password',
  });
}

/** Leaves any database selected. @throws UsageError if the server cannot be copied completely, or take a copy. */
export async function survey(pipeline: Pipeline, info: string, options: SurveyOptions): Promise<Survey> {
  const [scan] = await pipeline.send([['SCAN', '0', 'COUNT', '1']]);
  requireScan(pipeline.role, errorOf(scan));
  const [hello, fieldTtl, functions] = await pipeline.send([['HELLO', '2'], ['HPTTL'], ['FUNCTION', 'LIST']]);
  const isCluster = /^cluster_enabled:1/m.test(info) || fieldIn(hello, 'mode') === 'cluster';
  if (isCluster && !options.isShard) throw clusterError(pipeline.role);
  const role = /^role:(\w+)/m.exec(info)?.[1] ?? fieldIn(hello, 'role');
  if (pipeline.role === 'target' && /slave|replica/.test(role ?? '')) throw replicaError();
  if (options.isShard) await allowReplicaReads(pipeline, isCluster && /slave|replica/.test(role ?? ''));
  const isLinkInInfo = /^(role:master|master_link_status:)/m.test(info);
  const usesRole = !isLinkInInfo && checkRole((await pipeline.send([['ROLE']]))[0]);
  const isLinkKnown = isLinkInInfo || usesRole || role === 'master';
  const returnError = await pipeline.select(0);
  // A server without INFO and HELLO reveals that it is part of a cluster only in this way.
  const triesSelect = options.database === 0 && !options.isShard && returnError === undefined;
  const databases = await databasesOf(pipeline, info, options);
  if (triesSelect && /cluster mode/.test((await pipeline.select(1)) ?? '')) throw clusterError(pipeline.role);
  const hasTransactions = await permitsTransactions(pipeline);
  return {
    hasInfo: info !== '',
    usesRole,
    databases,
    returnError,
    hasTransactions,
    hasSharedTransactions: hasTransactions && !options.isShard,
    // Without arguments, a server that has the command reports a wrong number of them, or a missing permission.
    hasFieldTtls: /wrong number|^NOPERM/i.test(errorOf(fieldTtl) ?? ''),
    version:
      Number.parseFloat(/^redis_version:(.*)/m.exec(info)?.[1] ?? fieldIn(hello, 'version') ?? '') ||
      undefined,
    runId: runIdIn(info),
    functionLibraries:
      functions?.type === 'array' ? functions.items.length : (numberIn(info, 'number_of_libraries') ?? 0),
    isNode: isNode(info),
    warnings:
      pipeline.role === 'target' ? [] : [...memoryWarnings(info), ...(isLinkKnown ? [] : [LINK_WARNING])],
  };
}

export function runIdIn(info: string): string | undefined {
  return /^run_id:(\w+)/m.exec(info)?.[1];
}

function isNode(info: string): boolean {
  return /^server_name:quoral/im.test(info);
}

function requireScan(role: Role, error: string | undefined): void {
  if (error === undefined) return;
  if (error.startsWith('NOAUTH'))
    throw new UsageError(`the ${role} requires a password`, {
      advice: `pass --${role}-password-file FILE, or set $QUORAL_${role.toUpperCase()}_PASSWORD`,
    });
  if (error.startsWith('MASTERDOWN')) throw role === 'source' ? staleError() : replicaError();
  const advice = error.startsWith('NOPERM')
    ? `give its user the rules ${PERMISSIONS[role]}`
    : 'name a server that holds the data and has loaded it, not a proxy or a Sentinel';
  throw new UsageError(`the ${role} refused SCAN: ${error}`, { advice });
}

function clusterError(role: Role): UsageError {
  if (role === 'target')
    return new UsageError('the target is a node of a Redis Cluster', {
      advice: 'export to a standalone Redis, and load that with "redis-cli --cluster import"',
    });
  return new UsageError('the source is a node of a Redis Cluster, and has only a part of the keys', {
    advice:
      'list the primaries with "redis-cli CLUSTER NODES", and import from each with --shard while no slots are moving',
  });
}

/** The databases that have keys, according to INFO. */
export function databasesIn(info: string): Database[] {
  return [...info.matchAll(/^db(\d+):keys=(\d+)/gm)].map(([, number, keys]) => ({
    number: Number(number),
    keys: Number(keys),
  }));
}

async function databasesOf(pipeline: Pipeline, info: string, options: SurveyOptions): Promise<Database[]> {
  const listed = databasesIn(info);
  // A node also lists none if too few members respond in time.
  const mayBeUncounted = listed.length === 0 && isNode(info) && pipeline.role === 'source';
  if (options.database === undefined && /^# Keyspace/m.test(info) && !mayBeUncounted) return listed;
  if (options.database === undefined) return probeDatabases(pipeline, options);
  const found = await probeDatabase(pipeline, options.database);
  if (typeof found === 'string')
    throw new UsageError(`the ${pipeline.role} refused SELECT ${options.database}: ${found}`);
  return [found];
}

async function probeDatabases(pipeline: Pipeline, { isShard }: SurveyOptions): Promise<Database[]> {
  const databases: Database[] = [];
  let cause = 'SELECT accepts any number';
  for (let number = 0; number < DATABASES_PROBED_MAX; number++) {
    const found = await probeDatabase(pipeline, number);
    if (typeof found !== 'string') {
      if (found.keys !== 0) databases.push(found);
      continue;
    }
    if (/cluster mode/.test(found) && !isShard) throw clusterError(pipeline.role);
    if (/out of range|invalid DB index|cluster mode/i.test(found)) return databases;
    cause = `SELECT fails with ${found}`;
    break;
  }
  throw new UsageError(
    `cannot list the databases of the ${pipeline.role}: INFO does not show them, and ${cause}`,
    {
      advice: 'allow INFO or SELECT, or name one database in the URL, as in redis://HOST/0',
    },
  );
}

/** Resolves with the error if the database cannot be selected. */
async function probeDatabase(pipeline: Pipeline, number: number): Promise<Database | string> {
  const error = number === pipeline.database ? undefined : await pipeline.select(number);
  if (error !== undefined) return error;
  const [size] = await pipeline.send([['DBSIZE']]);
  return { number, keys: size?.type === 'integer' ? integerIn(size) : undefined };
}

async function permitsTransactions(pipeline: Pipeline): Promise<boolean> {
  return (await pipeline.send([['MULTI'], ['EXEC']])).every((reply) => reply.type !== 'error');
}

function memoryWarnings(info: string): string[] {
  if (numberIn(info, 'maxmemory') !== undefined) return [];
  const cause = info === '' ? 'the source refused INFO' : "the source's INFO has no maxmemory";
  return [`${cause}, so its free memory is unknown; if it is nearly full, reading it can make it evict keys`];
}

/** A replica in a Redis Cluster otherwise redirects every read to its primary. */
async function allowReplicaReads(pipeline: Pipeline, isRequired: boolean): Promise<void> {
  const error = errorOf((await pipeline.send([['READONLY']]))[0]);
  if (error !== undefined && isRequired)
    throw new UsageError(`the source is a replica in a Redis Cluster, and refused READONLY: ${error}`, {
      advice: 'give its user the rule +readonly, or use the primary',
    });
}

/** A field of a map, which RESP2 sends as an array of names and values. */
function fieldIn(reply: Reply | undefined, name: string): string | undefined {
  const words =
    reply?.type === 'array' ? reply.items.map((item) => (item.type === 'string' ? stringIn(item) : '')) : [];
  return words.find((_, i) => i % 2 === 1 && words[i - 1] === name);
}
