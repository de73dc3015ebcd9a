/** Compares the settings that applications rely on: eviction, keyspace notifications and fsync. */
import { DATABASE_COUNT } from '../../../src/base/databases.ts';
import { plural } from '../../../src/base/quantity.ts';
import {
  canonicalFlags,
  flagsProblem,
  NOTIFY_SETTING,
  parseFlags,
} from '../../../src/features/notify/events/flags.ts';
import { shellWord } from '../../text/shell-word.ts';
import type { Cluster } from './cluster.ts';
import type { Difference, Finding } from './compatibility.ts';
import { showName } from './names.ts';
import { Refusal, type Source } from './source.ts';

export async function checkEviction(source: Source, cluster: Cluster): Promise<Finding[]> {
  // Without a limit, no policy ever applies.
  if ((source.info('maxmemory') ?? (await source.config('maxmemory'))) === '0') return [];
  const policy = source.info('maxmemory_policy') ?? (await source.config('maxmemory-policy'));
  if (policy instanceof Refusal)
    return [{ topic: 'eviction', message: `the eviction policy (${policy.cause})` }];
  if (policy === 'noeviction') return [];
  const databases = targetDatabases(source, cluster);
  const declared = (await cluster.config('cache-keys'))?.match(/[!-~]+/g) ?? [];
  // Which of the keys are a cache is the operator's decision, so any pattern in these databases settles it.
  if (declared.some((pattern) => databases.includes(Number.parseInt(pattern, 10)))) return [];
  const isVolatile = policy.startsWith('volatile');
  const patterns = [...declared, ...databases.map((number) => `${number}:${isVolatile ? 'PREFIX' : ''}*`)];
  const command = configSet('cache-keys', patterns.join(' '));
  const evicted = Number(source.info('evicted_keys'));
  const count = evicted > 0 ? `, ${plural(evicted, 'key')} so far` : '';
  return [
    {
      topic: 'eviction',
      subject: 'maxmemory-policy',
      message: `the source evicts keys (${showName(policy)}${count}), but a full cluster refuses writes`,
      remedy: isVolatile
        ? `name the prefixes whose least recently used keys it may evict, and append ,volatile to a pattern to spare keys without a TTL: ${command}`
        : `let it evict the least recently used keys: ${command}`,
    },
  ];
}

function targetDatabases(source: Source, { database }: Cluster): number[] {
  if (database !== undefined) return [database];
  const numbers = source.databases?.filter((number) => number < DATABASE_COUNT);
  return numbers?.length ? numbers : [0];
}

export async function checkNotifications(source: Source, cluster: Cluster): Promise<Finding[]> {
  const flags = await source.config(NOTIFY_SETTING);
  if (flags instanceof Refusal)
    return [{ topic: 'notifications', message: `keyspace notifications (${flags.cause})` }];
  // Redis publishes nothing without both a kind of channel and a class of events. S, T, I and V are the channels of subkeys.
  if (!/[KESTIV]/.test(flags) || !/[^KESTIV]/.test(flags)) return [];
  const supported = [...flags].filter((flag) => flagsProblem(flag) === undefined).join('');
  const lacking = [...flags].filter((flag) => !supported.includes(flag)).join('');
  const differences = await eventsNotEnabled(supported, cluster);
  if (lacking !== '')
    differences.push({
      topic: 'notifications',
      subject: 'flags',
      message: `the source's ${NOTIFY_SETTING} has flags that Quoral lacks (${showName(lacking)})`,
      remedy: 'leave them out of any CONFIG SET, and have the application publish those events itself',
    });
  return differences;
}

async function eventsNotEnabled(flags: string, cluster: Cluster): Promise<Difference[]> {
  const { forms, enabled } = parseFlags(flags);
  if (forms.length === 0 || enabled.length === 0) return [];
  const present = canonicalFlags((await cluster.config(NOTIFY_SETTING)) ?? '');
  const needed = canonicalFlags(present + flags);
  if (needed === present) return [];
  return [
    {
      topic: 'notifications',
      subject: NOTIFY_SETTING,
      message: `the source publishes keyspace notifications (${canonicalFlags(flags)}), which are ${present === '' ? 'off' : 'partly off'} here`,
      remedy: `turn them on: ${configSet(NOTIFY_SETTING, needed)}`,
    },
  ];
}

export async function checkDurability(source: Source, cluster: Cluster): Promise<Finding[]> {
  const appendOnly = source.info('aof_enabled') ?? (await source.config('appendonly'));
  if (appendOnly === '0' || appendOnly === 'no') return [];
  const fsync = await source.config('appendfsync');
  if (fsync instanceof Refusal)
    return [{ topic: 'durability', message: `whether the source fsyncs every write (${fsync.cause})` }];
  if (fsync !== 'always') return [];
  if ((await cluster.config('appendfsync')) === 'always' && (await cluster.config('appendonly')) === 'yes')
    return [];
  return [
    {
      topic: 'durability',
      subject: 'appendfsync',
      message: 'the source fsyncs every write (appendfsync always), which the cluster does not',
      remedy: 'to survive a power loss on most replicas, start the nodes on disk with --fsync always',
    },
  ];
}

function configSet(name: string, value: string): string {
  return `kvcli redis CONFIG SET ${name} ${shellWord(value)}`;
}
