/**
 * Validates the options of `quoral/server` with the table of `kvd`, and supplies the few defaults that differ from it.
 * Environment variables have no effect.
 */
import { randomBytes } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { inspect } from 'node:util';
import { definite, messageOf } from '../../src/base/errors.ts';
import { OPTION_KEYS, OPTION_SPECS, type ServerOptions } from '../../src/options/table.ts';
import { highestNode } from '../dev/absent-members.ts';
import { resolveNodeOptions } from '../node/node-options.ts';
import type { StartupOptions } from './startup.ts';
import type { ClusterOptions, DaemonOptions, ManagedOption, NodeOptions, StartOptions } from './types.ts';

const START_TIMEOUT_MS = 120_000;
/** A timer with a longer delay would fire at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const NODES_DEFAULT = 3;
const NODES_MAX = 50;

const START_KEYS: readonly (keyof StartOptions)[] = ['onLog', 'startTimeoutMs'];
const MANAGED: Readonly<Record<ManagedOption, true>> = {
  name: true,
  data: true,
  join: true,
  bootstrapExpect: true,
};
const MEMBER_KEYS = OPTION_KEYS.filter((key) => !(key in MANAGED));
const PATH_KEYS = OPTION_SPECS.filter(
  ({ placeholder }) => placeholder === 'file' || placeholder === 'dir',
).map(({ key }) => key);

/** The rest of the memory belongs to the embedding program. */
const EMBEDDED_CACHE_MB = 64;

/** @throws KvError `BAD_REQUEST` */
export function planNode(options: NodeOptions): StartupOptions & { readonly node: ServerOptions } {
  const source = 'the options of startNode';
  const { onLog, startTimeoutMs, ...given } = checked(options, [...OPTION_KEYS, ...START_KEYS], source);
  const isInMemory = given.data === undefined;
  const name = isInMemory ? `node-${randomBytes(4).toString('hex')}` : 'n1';
  const node = serverOptions({ name, ...given }, source);
  // A second `n1` could be taken for the first one, back with a new disk.
  if (!isInMemory && given.name === undefined && node.join.length > 0)
    throw definite(
      'BAD_REQUEST',
      'a node with "data" and "join" needs a "name" that is unique in its cluster',
    );
  return { ...startupOptions({ onLog, startTimeoutMs }, source), node };
}

/** @throws KvError `BAD_REQUEST` */
export async function planCluster(
  options: ClusterOptions,
): Promise<StartupOptions & { readonly nodes: readonly ServerOptions[] }> {
  const source = 'the options of startCluster';
  const keys = ['nodes', 'data', ...MEMBER_KEYS, ...START_KEYS];
  const { onLog, startTimeoutMs, nodes: wanted, data: parent, ...common } = checked(options, keys, source);
  if (parent !== undefined && (typeof parent !== 'string' || parent === ''))
    throw invalid('data', source, parent, 'a directory');
  const data = parent === undefined ? undefined : resolve(parent);
  const stored = data === undefined ? 0 : await highestNode(data, (path) => readdir(path).catch(() => []));
  const count = Array.isArray(wanted)
    ? wanted.length
    : wanted === undefined
      ? stored || NODES_DEFAULT
      : wanted;
  if (!isIntegerUpTo(count, NODES_MAX))
    throw invalid(
      'nodes',
      source,
      wanted,
      `an integer from 1 to ${NODES_MAX}, or a list of that many objects`,
    );
  if (count < stored) {
    const advice = `omit "nodes", or set it to at least ${stored}`;
    throw definite(
      'BAD_REQUEST',
      `${data} has the data of n${stored}, which would not be started: ${advice}`,
    );
  }
  const nodes = Array.from({ length: count }, (_, i) => {
    const name = `n${i + 1}`;
    const ownSource = Array.isArray(wanted) ? `the options of ${name}` : source;
    const own = Array.isArray(wanted) ? checked(wanted[i], MEMBER_KEYS, ownSource) : {};
    const directory = data === undefined ? {} : { data: join(data, name) };
    return serverOptions({ ...common, ...own, name, ...directory }, ownSource);
  });
  return { ...startupOptions({ onLog, startTimeoutMs }, source), nodes };
}

/** Rejects unknown names, and leaves out the options that are undefined. */
function checked<T extends object>(options: T, keys: readonly string[], source: string): T {
  if (typeof options !== 'object' || options === null || Array.isArray(options))
    throw definite('BAD_REQUEST', `${source} must be an object, not ${inspect(options)}`);
  const unknown = Object.keys(options).find((key) => !keys.includes(key));
  if (unknown !== undefined) {
    const message = `unknown key ${JSON.stringify(unknown)} in ${source}; expected one of ${keys.join(', ')}`;
    throw definite('BAD_REQUEST', message);
  }
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as T;
}

function serverOptions(given: DaemonOptions, source: string): ServerOptions {
  const isInMemory = given.data === undefined;
  const options = validated({ listen: '127.0.0.1:0', cacheMb: EMBEDDED_CACHE_MB, ...given }, source);
  const storage = isInMemory && options.storage === 'auto' ? 'memory' : options.storage;
  if (isInMemory !== (storage === 'memory')) {
    const advice = isInMemory
      ? 'needs a directory: set "data"'
      : 'uses no directory: omit "storage" or "data"';
    throw definite('BAD_REQUEST', `the storage engine "${storage}" ${advice}`);
  }
  // No existing cluster knows the address of a free port, so there are no members to wait for.
  const founderWait =
    given.founderWait === undefined && options.listen.endsWith(':0') ? 0 : options.founderWait;
  // The program may change its working directory while the node runs.
  const paths = PATH_KEYS.filter((key) => options[key] !== '').map((key) => [
    key,
    resolve(String(options[key])),
  ]);
  return { ...options, ...Object.fromEntries(paths), storage, founderWait };
}

function validated(content: DaemonOptions, source: string): ServerOptions {
  try {
    return resolveNodeOptions({ commandLine: {}, environment: {}, file: { path: source, content } });
  } catch (error) {
    throw definite('BAD_REQUEST', messageOf(error));
  }
}

function startupOptions(
  { onLog, startTimeoutMs = START_TIMEOUT_MS }: StartOptions,
  source: string,
): StartupOptions {
  if (onLog !== undefined && typeof onLog !== 'function') throw invalid('onLog', source, onLog, 'a function');
  if (!isIntegerUpTo(startTimeoutMs, TIMEOUT_MS_MAX))
    throw invalid('startTimeoutMs', source, startTimeoutMs, `an integer from 1 to ${TIMEOUT_MS_MAX}`);
  return { onLog, timeoutMs: startTimeoutMs };
}

function isIntegerUpTo(value: unknown, max: number): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= max;
}

function invalid(key: string, source: string, value: unknown, allowed: string): Error {
  return definite('BAD_REQUEST', `"${key}" in ${source} is ${inspect(value)}, but must be ${allowed}`);
}
