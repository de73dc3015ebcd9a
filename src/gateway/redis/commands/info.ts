/**
 * Formats the INFO reply: sections of `name:value` lines. Fields use Redis's names where the meaning carries over,
 * because tools look for them, and Quoral's own names otherwise. A Redis field that has no true value here is omitted.
 */

import type { ReportedStatus } from '../../../base/node-status.ts';
import { REDIS_VERSION } from '../../../base/redis-version.ts';
import { HEARTBEAT_INTERVAL_MS } from '../../../membership/heartbeat.ts';
import type { KeyCount } from '../../../service/cluster/key-counts.ts';
import type { Monitor } from '../../../service/cluster/monitor.ts';
import type { Body } from '../../../wire/body.ts';
import { memoryOfClient } from '../clients/client-list.ts';
import type { RedisHost } from '../host.ts';
import { SERVER_NAME, versionOf } from '../redis-version.ts';
import type { CommandCounts } from '../statistics/statistics.ts';
import { CACHE_KEYS, MAXMEMORY_POLICY } from './cache-parameters.ts';
import { INFO_CONSTANTS } from './info-constants.ts';

const SECONDS_OF_DAY = 86_400;
const MICROSECONDS = 1_000_000;
const TICKS_PER_SECOND = 1000 / HEARTBEAT_INTERVAL_MS;
const SNAKE_CASES = new Map<string, string>();
const SNAKE_CASES_MAX = 1024;

export type Field = readonly [name: string, value: string | number | boolean];

/** By database, ascending. */
export type InfoKeyCounts = ReadonlyMap<number, Pick<KeyCount, 'keys' | 'expiring'>>;

interface InfoInput {
  readonly host: RedisHost;
  readonly database: number;
  /** Set for a client of the cluster port. */
  readonly clusterAddress?: string | undefined;
  readonly monitor: Monitor;
  readonly status: ReportedStatus;
  /** Undefined if the keys were not counted. */
  readonly keyCounts: InfoKeyCounts | undefined;
}

interface Section {
  readonly title: string;
  /** Shown when no section is named. */
  readonly isDefault: boolean;
  readonly fields: (input: InfoInput) => readonly Field[];
}

/** In output order. */
const SECTIONS: readonly Section[] = [
  { title: 'Server', isDefault: true, fields: serverFields },
  { title: 'Clients', isDefault: true, fields: clientFields },
  { title: 'Memory', isDefault: true, fields: memoryFields },
  { title: 'Persistence', isDefault: true, fields: persistenceFields },
  { title: 'Stats', isDefault: true, fields: statsFields },
  { title: 'Replication', isDefault: true, fields: replicationFields },
  { title: 'CPU', isDefault: true, fields: cpuFields },
  { title: 'Modules', isDefault: true, fields: () => [] },
  { title: 'Commandstats', isDefault: false, fields: commandFields },
  { title: 'Errorstats', isDefault: true, fields: errorFields },
  { title: 'Latencystats', isDefault: false, fields: latencyFields },
  {
    title: 'Cluster',
    isDefault: true,
    fields: ({ clusterAddress }) => [['cluster_enabled', clusterAddress !== undefined]],
  },
  { title: 'Keyspace', isDefault: true, fields: keyspaceFields },
];

const KEYSPACE = 'keyspace';

/** Resolves case-insensitive section names, ignoring unknown ones. An empty list selects the default sections. */
export function infoSections(names: readonly string[]): ReadonlySet<string> {
  const wanted = names.length === 0 ? ['default'] : names.map((name) => name.toLowerCase());
  const isAll = wanted.includes('all') || wanted.includes('everything');
  const chosen = SECTIONS.filter(
    ({ title, isDefault }) =>
      isAll || (isDefault && wanted.includes('default')) || wanted.includes(title.toLowerCase()),
  );
  return new Set(chosen.map(({ title }) => title.toLowerCase()));
}

/** Whether these sections need a key count. */
export function needsKeyCount(sections: ReadonlySet<string>): boolean {
  return sections.has(KEYSPACE);
}

/** Whether these sections show any of the cluster's settings. */
export function needsSettings(sections: ReadonlySet<string>): boolean {
  return sections.has('memory');
}

/** @param sections the result of {@link infoSections}. */
export function infoText(
  asker: Pick<InfoInput, 'host' | 'database' | 'clusterAddress'>,
  monitor: Monitor,
  sections: ReadonlySet<string>,
  keyCounts: InfoKeyCounts | undefined,
): string {
  const input = { ...asker, monitor, status: monitor.status(), keyCounts };
  return SECTIONS.filter(({ title }) => sections.has(title.toLowerCase()))
    .map(({ title, fields }) =>
      sectionText(title, [...fields(input), ...Object.entries(INFO_CONSTANTS[title] ?? {})]),
    )
    .join('\r\n');
}

export function sectionText(title: string, fields: readonly Field[]): string {
  return `# ${title}\r\n${fields.map(([name, value]) => `${name}:${formatValue(value)}\r\n`).join('')}`;
}

function serverFields({ host, status, clusterAddress }: InfoInput): Field[] {
  const facts = host.usage().process;
  return [
    ...identityFields(
      host,
      clusterAddress === undefined ? 'standalone' : 'cluster',
      clusterAddress ?? host.address(),
    ),
    ['node_state', status.state ?? 'unknown'],
    ...known({
      os: facts?.os,
      arch_bits: facts?.pointerBits,
      process_id: facts?.id,
      executable: facts?.executable,
    }),
    ['hz', TICKS_PER_SECOND],
    ['configured_hz', TICKS_PER_SECOND],
  ];
}

/** The part of the Server section that the sentinel port shows too, to every user. */
export function identityFields(
  host: RedisHost,
  mode: 'standalone' | 'sentinel' | 'cluster',
  address: string,
): Field[] {
  const uptimeSeconds = Math.floor((host.clock.monotonicMs() - host.startedMs) / 1000);
  return [
    ['redis_version', REDIS_VERSION],
    ['redis_mode', mode],
    ['server_name', SERVER_NAME],
    [`${SERVER_NAME}_version`, versionOf(host.software)],
    ['node_name', host.name],
    ['run_id', host.runId],
    ['listen_address', address],
    ['tcp_port', address.slice(address.lastIndexOf(':') + 1)],
    ['server_time_usec', Math.floor(host.clock.wallMs() * 1000)],
    ['uptime_in_seconds', uptimeSeconds],
    ['uptime_in_days', Math.floor(uptimeSeconds / SECONDS_OF_DAY)],
  ];
}

function clientFields({ host, status }: InfoInput): Field[] {
  const clients = host.clients.all();
  const watchers = clients.filter(({ transaction }) => transaction.watchedCount > 0);
  const blocking = host.notify.blocking.countKeys();
  return [
    ['connected_clients', host.clients.count],
    ['maxclients', host.connectionLimit.max],
    ['blocked_clients', clients.filter(({ waiting }) => waiting !== undefined).length],
    ['tracking_clients', host.notify.tracking.clients],
    ['pubsub_clients', clients.filter(({ subscriptions }) => subscriptions?.isActive === true).length],
    ['watching_clients', watchers.length],
    ['total_watched_keys', new Set(watchers.flatMap(({ transaction }) => [...transaction.watchedKeys])).size],
    ['total_blocking_keys', blocking.all],
    ['total_blocking_keys_on_nokey', blocking.needed],
    ...flatten('connections', status.connections),
  ];
}

/** Reports the memory of the whole process, with no breakdown by engine, cache, requests or fragmentation. */
function memoryFields({ host, database, status }: InfoInput): Field[] {
  const { rssBytes, peakRssBytes = rssBytes, machineBytes } = host.usage();
  const { cache } = host.scripts.shared;
  // Dashboards divide `used_memory` by `maxmemory`, so it must be what counts against the limit.
  const usedBytes = host.memoryLimit() > 0 ? (status.memory?.usedBytes ?? rssBytes) : rssBytes;
  return [
    ['used_memory', usedBytes],
    ['used_memory_human', humanBytes(usedBytes)],
    ['used_memory_rss', rssBytes],
    ['used_memory_rss_human', humanBytes(rssBytes)],
    ['used_memory_peak', peakRssBytes],
    ['used_memory_peak_human', humanBytes(peakRssBytes)],
    ['used_memory_peak_perc', `${((100 * usedBytes) / Math.max(peakRssBytes, usedBytes, 1)).toFixed(2)}%`],
    ['mem_fragmentation_ratio', '1.00'],
    ['mem_clients_normal', host.clients.all().reduce((bytes, client) => bytes + memoryOfClient(client), 0)],
    ...known({
      total_system_memory: machineBytes,
      total_system_memory_human: machineBytes && humanBytes(machineBytes),
    }),
    ['used_memory_scripts_eval', cache.bytes],
    ['number_of_cached_scripts', cache.count],
    ['used_memory_scripts', cache.bytes],
    ['used_memory_scripts_human', humanBytes(cache.bytes)],
    ['maxmemory', host.memoryLimit()],
    ['maxmemory_human', humanBytes(host.memoryLimit())],
    ...(host.service.settings.isLoaded
      ? known({ maxmemory_policy: MAXMEMORY_POLICY.read(host, database), cache_keys: CACHE_KEYS.read(host) })
      : []),
    ...(status.eviction?.sizes ?? []).map(
      ({ pattern = '', usedBytes, limitBytes, isMeasuring }, i): Field => [
        `cache_size${i}`,
        // Clients split the fields at `=`.
        `pattern=${pattern.replaceAll('=', '%3d')},used=${usedBytes},limit=${limitBytes},measuring=${Number(isMeasuring)}`,
      ],
    ),
    ['eviction_state', status.eviction?.state ?? 'off'],
    ['record_cache_limit_bytes', status.memory?.cacheLimitBytes ?? host.cacheBytes],
    ['record_cache_records', status.storage?.cacheRecords ?? 0],
  ];
}

/**
 * A node cannot serve requests before it has joined a cluster, or during a restore, so it reports `loading`, which makes clients
 * wait and retry. The storage engine's log is reported as Redis's append-only file, and a merge as its rewrite.
 */
function persistenceFields({ host, status }: InfoInput): Field[] {
  const storage = status.storage ?? {};
  const isLoading = status.state === 'joining' || status.isLoading === true;
  return [
    ['loading', isLoading ? 1 : 0],
    ...(isLoading ? ([['loading_eta_seconds', 1]] satisfies Field[]) : []),
    ['async_loading', 0],
    ['rdb_bgsave_in_progress', 0],
    ['aof_enabled', isOnDisk(host) ? 1 : 0],
    ['aof_rewrite_in_progress', storage.isMerging === true],
    ...known({ aof_rewrites: storage.merges, aof_current_size: storage.diskBytes }),
    ['aof_last_write_status', storage.state === 'failed' ? 'err' : 'ok'],
    ...flatten('storage', storage),
  ];
}

export function isOnDisk({ storage }: Pick<RedisHost, 'storage'>): boolean {
  return storage !== 'memory';
}

function statsFields({ host, monitor, status }: InfoInput): Field[] {
  const { statistics, clients, connectionLimit, clock } = host;
  const { commandsProcessed, inputBytes, commandRate, inputRate, outputRate } = statistics;
  const { sentBytes } = clients;
  const nowMs = clock.monotonicMs();
  const requests = status.requests ?? {};
  const denials = host.service.authenticator.denials.counts;
  return [
    ['total_connections_received', clients.received],
    ['total_commands_processed', commandsProcessed],
    ['instantaneous_ops_per_sec', Math.round(commandRate.of(commandsProcessed, nowMs))],
    ['total_net_input_bytes', inputBytes],
    ['total_net_output_bytes', sentBytes],
    ['instantaneous_input_kbps', (inputRate.of(inputBytes, nowMs) / 1024).toFixed(2)],
    ['instantaneous_output_kbps', (outputRate.of(sentBytes, nowMs) / 1024).toFixed(2)],
    ['rejected_connections', connectionLimit.rejected],
    ['evicted_clients', host.service.memory.counters.disconnects],
    ['keyspace_hits', statistics.hits],
    ['keyspace_misses', statistics.misses],
    ['expired_keys', requests.expired ?? 0],
    ['evicted_keys', status.eviction?.evicted ?? 0],
    ['evicted_scripts', host.scripts.shared.cache.evictions],
    ['pubsub_channels', host.notify.pubsub.localCounts('channel').topics],
    ['pubsub_patterns', host.notify.pubsub.localCounts('pattern').topics],
    ['tracking_total_keys', host.notify.tracking.keys.size],
    ['tracking_total_items', host.notify.tracking.keys.items],
    ['tracking_total_prefixes', host.notify.tracking.broadcasts.size],
    ['pubsubshard_channels', host.notify.pubsub.localCounts('shard').topics],
    ['total_error_replies', statistics.errorReplies],
    ['acl_access_denied_auth', denials.auth],
    ['acl_access_denied_cmd', denials.command],
    ['acl_access_denied_key', denials.key],
    ['acl_access_denied_channel', denials.channel],
    ...flatten('requests', requests),
    ...flatten('transactions', monitor.meters.transactions()),
  ];
}

/** Clients check `role` and `connected_slaves` to find a writable server. Every node is writable. */
function replicationFields({ status }: InfoInput): Field[] {
  const members = status.members ?? [];
  const alive = members.filter(({ state }) => state === 'alive' || state === 'self');
  return [
    ['role', 'master'],
    ['connected_slaves', 0],
    ...flatten('', pick(status, ['clusterId', 'epoch', 'replicas', 'readQuorum', 'writeQuorum'])),
    ...flatten('', pick(status, ['effectiveReplicas', 'underReplicated', 'health'])),
    ['members', members.length],
    ['members_alive', alive.length],
    ...members.map((member, i): Field => [`member${i}`, formatInline(member)]),
    ...flatten('hints', status.hints),
    ...flatten('anti_entropy', status.antiEntropy),
    ...flatten('sync', status.sync),
    ...flatten('tombstones', status.tombstones),
  ];
}

function cpuFields({ host }: InfoInput): Field[] {
  const { systemUs, userUs } = host.usage();
  return [
    ['used_cpu_sys', (systemUs / MICROSECONDS).toFixed(6)],
    ['used_cpu_user', (userUs / MICROSECONDS).toFixed(6)],
  ];
}

function commandFields({ host }: InfoInput): Field[] {
  return byName(host.statistics.commands).map(([name, { calls, elapsedMs, rejected, failed }]) => {
    const us = Math.round(elapsedMs * 1000);
    const each = (calls === 0 ? 0 : us / calls).toFixed(2);
    return [
      `cmdstat_${name}`,
      `calls=${calls},usec=${us},usec_per_call=${each},rejected_calls=${rejected},failed_calls=${failed}`,
    ];
  });
}

function errorFields({ host }: InfoInput): Field[] {
  return byName(host.statistics.errors).map(([code, count]) => [`errorstat_${code}`, `count=${count}`]);
}

function latencyFields({ host }: InfoInput): Field[] {
  return byName(host.statistics.commands)
    .filter(([, { calls }]) => calls > 0)
    .map(([name, counts]) => [`latency_percentiles_usec_${name}`, percentiles(counts)]);
}

function percentiles({ latency }: CommandCounts): string {
  return [50, 99, 99.9].map((percent) => `p${percent}=${latency.percentileUs(percent).toFixed(3)}`).join(',');
}

/** As in Redis, an empty database has no line. */
function keyspaceFields({ keyCounts }: InfoInput): Field[] {
  return [...(keyCounts ?? [])]
    .filter(([, { keys }]) => keys > 0)
    .map(([database, { keys, expiring }]) => [`db${database}`, `keys=${keys},expires=${expiring},avg_ttl=0`]);
}

/** Omits the fields whose values are unknown. */
function known(values: Readonly<Record<string, Field[1] | undefined>>): Field[] {
  return Object.entries(values).flatMap(([name, value]): Field[] =>
    value === undefined ? [] : [[name, value]],
  );
}

function byName<T>(entries: ReadonlyMap<string, T>): [string, T][] {
  return [...entries].sort(([a], [b]) => (a < b ? -1 : 1));
}

function pick(status: ReportedStatus, names: readonly (keyof ReportedStatus)[]): Body {
  return Object.fromEntries(names.map((name) => [name, status[name]]));
}

/** Flattens part of the status into fields such as `hints_dropped`. Each nesting level extends the prefix. */
function flatten(prefix: string, body: Body = {}, fields: Field[] = []): Field[] {
  for (const key in body) {
    const value = body[key];
    if (value === undefined) continue;
    const name = joined(prefix, snakeCase(key));
    if (Array.isArray(value))
      for (const [i, item] of value.entries()) fields.push([`${name}${i}`, formatInline(item)]);
    else if (typeof value === 'object' && value !== null) flatten(name, value as Body, fields);
    else fields.push([name, scalar(value)]);
  }
  return fields;
}

/** Avoids names such as `hints_hints`. */
function joined(prefix: string, name: string): string {
  return prefix === '' || prefix === name ? name : `${prefix}_${name}`;
}

/** Formats a map on one line, as in `name=n1,state=alive`. A nested object, such as a member's `outage`, gives its name to its fields. */
function formatInline(value: unknown, prefix = ''): string {
  if (typeof value !== 'object' || value === null) return formatValue(scalar(value));
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return fields
    .map(([key, field]) =>
      typeof field === 'object' && field !== null && !Array.isArray(field)
        ? formatInline(field, `${prefix}${snakeCase(key)}_`)
        : `${prefix}${snakeCase(key)}=${formatValue(scalar(field)).replace(/,/g, ';')}`,
    )
    .join(',');
}

function scalar(value: unknown): string | number | boolean {
  if (typeof value === 'number' || typeof value === 'boolean') return value;
  return value === null || value === undefined ? '' : String(value);
}

/** Replaces line breaks, which would end the field. */
function formatValue(value: string | number | boolean): string {
  if (typeof value === 'boolean') return value ? '1' : '0';
  return typeof value === 'number' ? String(value) : String(value).replace(/[\r\n]/g, ' ');
}

/** Cached, because every reply converts the same names of status fields. */
function snakeCase(name: string): string {
  const cached = SNAKE_CASES.get(name);
  if (cached !== undefined) return cached;
  const converted = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  if (SNAKE_CASES.size < SNAKE_CASES_MAX) SNAKE_CASES.set(name, converted);
  return converted;
}

/** Formats a size as Redis does. */
function humanBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  const power = Math.min(5, Math.floor(Math.log2(bytes) / 10));
  return `${(bytes / 1024 ** power).toFixed(2)}${'BKMGTP'[power]}`;
}
