/** Virtual clusters whose hosts are in regions, and counts of the traffic between hosts. A host's name starts with its region. */
import { Cluster, type ClusterOptions } from './cluster.ts';

/** Places on a line, in milliseconds one way. */
const POSITIONS_MS: Readonly<Record<string, number>> = { us: 0, eu: 25, ap: 75 };

const regionOf = (host: string): string => host.slice(0, 2);

/** Each region is a zone. @param others the hosts of clients, and of nodes that join later. */
export async function dispersedCluster(
  options: ClusterOptions,
  others: readonly string[] = [],
): Promise<Cluster> {
  const cluster = new Cluster({ optionsOf: (name) => ({ zone: regionOf(name) }), ...options });
  const hosts = [...cluster.names, ...others];
  for (const a of hosts)
    for (const b of hosts) {
      const delayMs = Math.abs(POSITIONS_MS[regionOf(a)]! - POSITIONS_MS[regionOf(b)]!);
      if (delayMs > 0) cluster.network.setDelay(a, b, [delayMs, delayMs * 1.1]);
    }
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  await cluster.settled();
  return cluster;
}

/** By the other host, how often `text` is in the bytes that `from` sends, or `to` receives, during `work`. */
export async function countTraffic(
  { network }: Cluster,
  filter: { readonly text: string; readonly from?: string; readonly to?: string },
  work: () => Promise<unknown>,
): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  network.onWrite = ({ host, peerHost }, bytes) => {
    if (host !== filter.from && peerHost !== filter.to) return;
    const other = host === filter.from ? peerHost : host;
    const count = Buffer.from(bytes).toString('latin1').split(filter.text).length - 1;
    if (count > 0) counts[other] = (counts[other] ?? 0) + count;
  };
  await work();
  network.onWrite = undefined;
  return counts;
}
