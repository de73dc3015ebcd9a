/**
 * Validates option names.
 *
 * - An unknown option is rejected: ignoring `{ ttl: 60 }` would store a value that never expires.
 * - An option of another operation is ignored, because programs pass one object such as `{ r: 2, w: 2 }` to every call.
 * - The exception is an option that would control what is stored, or whether: ignoring `{ if: 'NX' }` on `set` would
 *   overwrite an existing value. So is `db`, which only `connect` takes.
 */
import { definite, type KvError } from '../../base/errors.ts';
import type { LeaseOptions } from './lease-options.ts';
import type { CountOptions, ListOptions } from './list-options.ts';
import type { EvalOptions, SubscribeOptions } from './messaging-options.ts';
import type {
  ConnectOptions,
  ExpireOptions,
  IncrementOptions,
  LockOptions,
  LogLevelOptions,
  OperationOptions,
  ReadOptions,
  RepairOptions,
  ReplaceOptions,
  ScanOptions,
  SetCollectionOptions,
  SetOptions,
  TransactionOptions,
  WatchOptions,
  WriteOptions,
} from './options.ts';
import { showValue } from './shown.ts';

/** Makes the compiler check that a table lists exactly the keys of an interface. */
type Names<T> = Readonly<Record<keyof T, true>>;

const OPERATION: Names<OperationOptions> = { timeoutMs: true, signal: true };
const READ: Names<ReadOptions> = { ...OPERATION, r: true };
const WRITE: Names<WriteOptions> = { ...OPERATION, w: true };
const SET: Names<SetOptions> = { ...WRITE, ttlMs: true, expiresAtMs: true };
const REPLACE: Names<ReplaceOptions> = { ...OPERATION, ttlMs: true, expiresAtMs: true, keepExpiry: true };
const SET_COLLECTION: Names<SetCollectionOptions> = { ...REPLACE, if: true };
const EXPIRE: Names<ExpireOptions> = { ttlMs: true, expiresAtMs: true, if: true, ...OPERATION };
const INCREMENT: Names<IncrementOptions> = { ...OPERATION, ttlMs: true, expiresAtMs: true };
const LOCK: Names<LockOptions> = { ttlMs: true, waitMs: true, renew: true, ...OPERATION };
const LEASE: Names<LeaseOptions> = { ttlMs: true, timeoutMs: true };
const TRANSACTION: Names<TransactionOptions> = { attempts: true, ...OPERATION };
const SCAN: Names<ScanOptions> = {
  ...READ,
  prefix: true,
  values: true,
  anyType: true,
  pageSize: true,
  retryPage: true,
  allDatabases: true,
};
const COUNT: Names<CountOptions> = { prefix: true, from: true, to: true, ...OPERATION };
const LIST: Names<ListOptions> = {
  ...COUNT,
  after: true,
  reverse: true,
  limit: true,
  values: true,
  anyType: true,
  pageSize: true,
  retryPage: true,
};
const WATCH: Names<WatchOptions> = { values: true, signal: true, onSynced: true };
const LOG_LEVEL: Names<LogLevelOptions> = { ...OPERATION, level: true };
const REPAIR: Names<RepairOptions> = { slot: true, acceptLoss: true, signal: true };
const SUBSCRIBE: Names<SubscribeOptions> = { onGap: true, bufferBytesMax: true, signal: true };
const EVAL: Names<EvalOptions> = { keys: true, args: true, readOnly: true, ...OPERATION };
const VIEW = { key: true, value: true, codec: true } as const;
const CONNECT: Names<ConnectOptions> = {
  timeoutMs: true,
  connectTimeoutMs: true,
  inFlightMax: true,
  inFlightBytesMax: true,
  retries: true,
  connectionsPerNode: true,
  allowJoining: true,
  traceKeys: true,
  username: true,
  password: true,
  tls: true,
  db: true,
  zone: true,
};

const NAMES = {
  connect: CONNECT,
  get: READ,
  set: SET,
  delete: WRITE,
  replace: REPLACE,
  setCollection: SET_COLLECTION,
  expire: EXPIRE,
  lock: LOCK,
  lease: LEASE,
  campaign: OPERATION,
  transaction: TRANSACTION,
  scan: SCAN,
  list: LIST,
  count: COUNT,
  watch: WATCH,
  watchPrefix: { prefix: true, ...WATCH },
  logLevel: LOG_LEVEL,
  repair: REPAIR,
  subscribe: SUBSCRIBE,
  subscribeTopics: { channels: true, patterns: true, ...SUBSCRIBE },
  eval: EVAL,
  script: { readOnly: true },
  increment: INCREMENT,
  view: VIEW,
  add: OPERATION,
  remove: OPERATION,
  ask: OPERATION,
} as const;

/** Options of other operations that each operation rejects. */
const REJECTED: Partial<Record<keyof typeof NAMES, readonly string[]>> = {
  set: ['if', 'keepExpiry'],
  delete: ['if'],
  replace: ['if'],
  increment: ['if', 'keepExpiry'],
  add: ['if', 'keepExpiry', 'ttlMs', 'expiresAtMs'],
  remove: ['if'],
  list: ['allDatabases'],
  count: ['allDatabases'],
  lease: ['expiresAtMs', 'signal', 'waitMs', 'renew'],
  campaign: ['ttlMs', 'expiresAtMs', 'waitMs'],
  watch: ['prefix'],
  transaction: ['if', 'keepExpiry', 'ttlMs', 'expiresAtMs', 'readOnly'],
  subscribe: ['channels', 'patterns', 'prefix'],
  subscribeTopics: ['prefix'],
  eval: ['if', 'keepExpiry', 'ttlMs', 'expiresAtMs'],
  view: ['ttlMs', 'expiresAtMs', 'keys', 'values', 'prefix', 'timeoutMs', 'signal', 'r', 'w'],
  script: ['keys', 'args', 'timeoutMs', 'signal'],
};

/** The options that other operations ignore. A listing's own are left out: a `scan` that ignored `to` would return too much. */
const KNOWN: ReadonlySet<string> = new Set(
  Object.values(NAMES).flatMap((names) =>
    names === LIST || names === COUNT || names === VIEW ? [] : Object.keys(names),
  ),
);

/** Option names from other client libraries, mapped to ours for suggestions. */
const ALIASES: Readonly<Record<string, string>> = {
  ttl: 'ttlMs',
  ex: 'ttlMs',
  px: 'ttlMs',
  expire: 'ttlMs',
  expires: 'ttlMs',
  expiry: 'ttlMs',
  expiresin: 'ttlMs',
  maxage: 'ttlMs',
  exat: 'expiresAtMs',
  pxat: 'expiresAtMs',
  expiresat: 'expiresAtMs',
  keepttl: 'keepExpiry',
  wait: 'waitMs',
  timeout: 'timeoutMs',
  connecttimeout: 'connectTimeoutMs',
  user: 'username',
  pass: 'password',
  ssl: 'tls',
  arguments: 'args',
  channel: 'channels',
  pattern: 'patterns',
  database: 'db',
  match: 'prefix',
  count: 'pageSize',
  limit: 'pageSize',
  start: 'from',
  gte: 'from',
  end: 'to',
  lt: 'to',
  startafter: 'after',
};

/**
 * @param own further options, which only the calling method takes.
 * @throws KvError `BAD_REQUEST` that names the unknown option and suggests the likely intended one.
 */
export function checkNames(options: object, operation: keyof typeof NAMES, own?: readonly string[]): void {
  let names: Readonly<Record<string, true>> = NAMES[operation];
  if (own !== undefined) for (const name of own) names = { ...names, [name]: true };
  if (typeof options !== 'object' || options === null) {
    const example = Object.keys(names)[0];
    throw definite(
      'BAD_REQUEST',
      `options must be an object such as { ${example}: … }, not ${showValue(options)}`,
    );
  }
  const rejected = REJECTED[operation];
  for (const name in options) {
    if (own?.includes(name)) continue;
    if (name === 'db' && operation !== 'connect' && Reflect.get(options, name) !== undefined)
      throw definite('BAD_REQUEST', 'db is an option of connect; use one client for each database');
    const isRejected = rejected?.includes(name) === true && Reflect.get(options, name) !== undefined;
    if (isRejected || !(KNOWN.has(name) || Object.hasOwn(names, name))) throw unknownOption(name, names);
  }
}

function unknownOption(name: string, names: Readonly<Record<string, true>>): KvError {
  const known = Object.keys(names);
  const lower = name.toLowerCase();
  const suggestion = ALIASES[lower] ?? known.find((each) => each.toLowerCase() === lower);
  const isKnown = suggestion !== undefined && Object.hasOwn(names, suggestion);
  const unit = isKnown && suggestion.endsWith('Ms') ? ', in milliseconds' : '';
  const hint = isKnown ? `did you mean ${suggestion}${unit}?` : `valid options are ${known.join(', ')}`;
  return definite('BAD_REQUEST', `unknown option ${JSON.stringify(name)}; ${hint}`);
}
