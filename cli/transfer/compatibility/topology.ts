/** Checks how clients find their keys on the source: by database number, in cluster mode, or through Sentinel. */
import { DATABASE_COUNT } from '../../../src/base/databases.ts';
import type { Cluster } from './cluster.ts';
import type { Finding } from './compatibility.ts';
import { showList } from './names.ts';
import { fieldIn, textIn } from './replies.ts';
import { Refusal, type Source } from './source.ts';

/** Every sentinel subscribes to this channel on each server that it monitors. */
const SENTINEL_CHANNEL = '__sentinel__:hello';

export async function checkDatabases(source: Source, cluster: Cluster): Promise<Finding[]> {
  // With `--db`, the user is already giving a database another number.
  if (cluster.database !== undefined) return [];
  const high = source.databases?.filter((number) => number >= DATABASE_COUNT);
  if (high === undefined) {
    if (Number(await source.config('databases')) <= DATABASE_COUNT) return [];
    const message = `whether databases above ${DATABASE_COUNT - 1} are in use (INFO does not list them)`;
    return [{ topic: 'databases', message }];
  }
  if (high.length === 0) return [];
  return [
    {
      topic: 'databases',
      subject: 'databases',
      message: `Quoral has databases 0 to ${DATABASE_COUNT - 1}, but the source also uses ${showList(high.map(String))}`,
      remedy: `import each into a free one, as in "kvcli --db N import redis://HOST/${high[0]}", and change the number in its clients`,
    },
  ];
}

export async function checkClusterMode(source: Source): Promise<Finding[]> {
  const mode =
    source.info('cluster_enabled') ??
    textIn(source.hello('mode')) ??
    (await source.config('cluster-enabled'));
  if (mode instanceof Refusal) return [{ topic: 'cluster-mode', message: `cluster mode (${mode.cause})` }];
  if (!['1', 'cluster', 'yes'].includes(mode)) return [];
  return [
    {
      topic: 'cluster-mode',
      subject: 'clients',
      message:
        'the source is part of a Redis Cluster, and clients in cluster mode need their own port on Quoral',
      remedy: 'start the nodes with --redis-cluster-listen, and give the clients those addresses',
    },
  ];
}

export async function checkSentinel(source: Source): Promise<Finding[]> {
  const reply = await source.send('PUBSUB', 'NUMSUB', SENTINEL_CHANNEL);
  const sentinels = fieldIn(reply, SENTINEL_CHANNEL);
  if (sentinels?.type !== 'integer') {
    if (source.info('pubsub_channels') === '0') return [];
    const { cause } = new Refusal('PUBSUB NUMSUB', reply);
    return [{ topic: 'sentinel', message: `whether Sentinel monitors the source (${cause})` }];
  }
  if (sentinels.value === 0n) return [];
  return [
    {
      topic: 'sentinel',
      subject: 'clients',
      message: 'Sentinel monitors the source, but the nodes of Quoral are their own sentinels',
      remedy:
        "list the nodes as the clients' sentinels, and start them with --sentinel-name set to the clients' master name; Java and .NET clients also need --sentinel-listen",
    },
  ];
}
