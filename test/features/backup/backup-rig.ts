/** Virtual clusters with content to back up, and the state of their backups. */
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { brief } from '../../support/frame-client.ts';

/** About three pages. */
export const LARGE = new Map(Array.from({ length: 120 }, (_, i) => [`key-${i}`, `${i}`.padEnd(20_000, '.')]));
export const SMALL = new Map([['k', 'v']]);

export async function writeAll(
  cluster: Cluster,
  content: ReadonlyMap<string, string | undefined>,
): Promise<void> {
  const client = cluster.client('a');
  const writes = [...content].map(([key, value]) =>
    value === undefined ? client.delete(key) : client.set(key, value),
  );
  const failed = (await cluster.until(Promise.all(writes))).find(({ kind }) => kind !== 'done');
  if (failed !== undefined) throw new Error(brief(failed));
  await cluster.run(50);
}

export async function clusterWith(
  content: ReadonlyMap<string, string>,
  options: ClusterOptions = {},
): Promise<Cluster> {
  const cluster = await Cluster.formed(options);
  await writeAll(cluster, content);
  return cluster;
}

export const isSame = (x: ReadonlyMap<string, string>, y: ReadonlyMap<string, string>) =>
  x.size === y.size && [...x].every(([key, value]) => y.get(key) === value);

export async function backupsOf(cluster: Cluster, names = cluster.names) {
  const all: { running: number; lastTakenAtMs: number | null; lastMomentAtMs: number | null }[] = [];
  for (const name of names) all.push((await cluster.status(name)).backups as (typeof all)[number]);
  return all;
}
export const viewsOf = async (cluster: Cluster, names = cluster.names) =>
  (await backupsOf(cluster, names)).map(({ running }) => running);
