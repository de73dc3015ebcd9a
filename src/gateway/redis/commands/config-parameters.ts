/**
 * The parameters of CONFIG: the node's settings under the Redis names that clients and tools query. {@link
 * RuntimeConfig}, the log level and the cluster's settings can change at runtime. The others are constants or come from `kvd` options.
 */

import { latin1 } from '../../../base/bytes.ts';
import { DATABASE_COUNT } from '../../../base/databases.ts';
import type { KvError } from '../../../base/errors.ts';
import { REDIS_BEHAVIOR, REDIS_BEHAVIOR_SETTING } from '../../../base/redis-version.ts';
import type { RuntimeConfig } from '../../../features/load/runtime-config.ts';
import { canonicalFlags, flagsProblem, NOTIFY_SETTING } from '../../../features/notify/events/flags.ts';
import type { LogLevel } from '../../../ports/log.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { REQUEST_LIMITS } from '../../../wire/resp/limits.ts';
import { parseInteger } from '../arguments.ts';
import type { RedisHost } from '../host.ts';
import { CACHE_KEYS, MAXMEMORY, MAXMEMORY_POLICY } from './cache-parameters.ts';
import { isOnDisk } from './info.ts';

const INT64_MAX_TEXT = '9223372036854775807';

export interface Parameter {
  /** Lower case. */
  readonly name: string;
  readonly read: (host: RedisHost, database: number) => string;
  /** Its value comes from the cluster's settings. */
  readonly readsSettings?: boolean;
  /** The error for a change of an immutable parameter, if there is a remedy to name. */
  readonly refusal?: string;
  /** Absent if the parameter is immutable. */
  readonly change?: {
    /** Returns why the value is invalid, or undefined if it is valid. */
    readonly problem: (value: Uint8Array) => string | undefined;
    /** Applies a valid value to this node. */
    readonly apply?: (host: RedisHost, value: Uint8Array) => void;
    /** For a setting of the cluster: converts a valid value into the text to store under the parameter's name. */
    readonly stored?: (value: Uint8Array) => string;
    /** For a field of the cluster's configuration: stores its only valid value. */
    readonly configure?: (host: RedisHost) => Promise<void>;
    /** For a setting of the cluster that needs more than `config|set`: why the caller may not replace its stored text. */
    readonly accessProblem?: (access: CallerAccess, before: string, after: string) => KvError | undefined;
  };
}

export const PARAMETERS: readonly Parameter[] = [
  fixed('bind', (host) => splitAt(host.address()).host),
  fixed('port', (host) => splitAt(host.address()).port),
  fixed('databases', () => String(DATABASE_COUNT)),
  fixed('maxclients', ({ connectionLimit }) => String(connectionLimit.max)),
  MAXMEMORY,
  MAXMEMORY_POLICY,
  CACHE_KEYS,
  fixed('timeout', () => '0'),
  fixed('save', () => ''),
  fixed('appendonly', (host) => (isOnDisk(host) ? 'yes' : 'no')),
  fixed('appendfsync', ({ fsync }) => (fsync === 'never' ? 'no' : fsync)),
  fixed('proto-max-bulk-len', () => String(REQUEST_LIMITS.bulkBytesMax)),
  fixed('max-collection-size', ({ service }) => String(service.collections.bytesMax)),
  fixed('requirepass', ({ service }) => (service.authenticator.hasPassword ? '(redacted)' : '')),
  {
    name: NOTIFY_SETTING,
    readsSettings: true,
    read: ({ service }) => service.settings.get(NOTIFY_SETTING),
    change: {
      problem: (value) => flagsProblem(latin1(value)),
      stored: (value) => canonicalFlags(latin1(value)),
    },
  },
  {
    name: REDIS_BEHAVIOR_SETTING,
    read: () => REDIS_BEHAVIOR,
    change: {
      problem: (value) =>
        textOf(value) === REDIS_BEHAVIOR
          ? undefined
          : `argument(s) must be one of the following: ${REDIS_BEHAVIOR}`,
      configure: ({ service }) => service.redisBehavior.store(),
    },
  },
  fixed('locale-collate', () => 'C'),
  fixed('cluster-enabled', () => 'no'),
  number('slowlog-log-slower-than', -1, 'slowLogSlowerThanUs'),
  number('slowlog-max-len', 0, 'slowLogEntriesMax'),
  number('latency-monitor-threshold', 0, 'latencyThresholdMs'),
  {
    name: 'loglevel',
    read: ({ log }) => LEVEL_NAMES[log.level],
    change: {
      problem: (value) =>
        LEVELS.has(textOf(value))
          ? undefined
          : `argument(s) must be one of the following: ${[...LEVELS.keys()].join(', ')}`,
      apply: ({ log }, value) => {
        log.level = LEVELS.get(textOf(value))!;
      },
    },
  },
];

const BY_NAME: ReadonlyMap<string, Parameter> = new Map(PARAMETERS.map((one) => [one.name, one]));

/** @param name is case-insensitive. */
export function parameterNamed(name: string): Parameter | undefined {
  return BY_NAME.get(name.toLowerCase());
}

/** Maps Redis's log levels, most verbose first, to Quoral's. */
const LEVELS: ReadonlyMap<string, LogLevel> = new Map([
  ['debug', 'debug'],
  ['verbose', 'debug'],
  ['notice', 'info'],
  ['warning', 'warn'],
]);

/** Redis has no level for errors only. */
const LEVEL_NAMES: Readonly<Record<LogLevel, string>> = {
  debug: 'debug',
  info: 'notice',
  warn: 'warning',
  error: 'warning',
};

function fixed(name: string, read: (host: RedisHost) => string): Parameter {
  return { name, read };
}

type NumberField = {
  [K in keyof RuntimeConfig]: RuntimeConfig[K] extends number ? K : never;
}[keyof RuntimeConfig];

function number(name: string, min: number, field: NumberField): Parameter {
  return {
    name,
    read: ({ load }) => String(load.clients.config[field]),
    change: {
      problem: (value) => {
        const parsed = parseInteger(value, 0, value.length);
        if (parsed === undefined) return "argument couldn't be parsed into an integer";
        return parsed < min ? `argument must be between ${min} and ${INT64_MAX_TEXT} inclusive` : undefined;
      },
      apply: ({ load }, value) => {
        load.clients.config[field] = parseInteger(value, 0, value.length)!;
      },
    },
  };
}

/** Redis writes IPv6 addresses without brackets. */
function splitAt(address: string): { host: string; port: string } {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon).replace(/[[\]]/g, ''), port: address.slice(colon + 1) };
}

function textOf(value: Uint8Array): string {
  return String.fromCharCode(...value.subarray(0, 32)).toLowerCase();
}
