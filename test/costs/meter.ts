/** Counts what the nodes of a virtual cluster send and write for some requests. */
import { median } from '../../bench/harness/statistics.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import { Cluster } from '../support/cluster.ts';
import type { LogDisk } from '../support/log-disk.ts';
import { FrameLog } from '../support/wire.ts';

const NO_COSTS = {
  peerMessages: 0,
  peerBytes: 0,
  socketWrites: 0,
  replyBytes: 0,
  logWrites: 0,
  logBytes: 0,
};

export type Costs = typeof NO_COSTS;
export const COUNTS = Object.keys(NO_COSTS) as (keyof Costs)[];

/** Covers the work that follows the reply, such as the third replica's write. */
const AFTERMATH_MS = 5;
/** A power of two, so that equal arrival times do not depend on rounding. */
const DELAY_MS = 0.125;
/** Long enough that the round trips of a request add up to less than half of it. */
export const FSYNC_MS = 20;
const FSYNC_SAMPLES = 7;

/** A settled cluster on the log engine, whose network and disks have no random timing. */
export async function steadyCluster(nodes = ['a', 'b', 'c']): Promise<Cluster> {
  const cluster = new Cluster({ nodes, delayMs: [DELAY_MS, DELAY_MS] });
  cluster.network.pieceBytesMax = 0;
  // With the default file sizes, no merge runs.
  for (const disk of disksOf(cluster)) disk.limitTo(2 ** 34);
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  await cluster.settled();
  await cluster.run(10_000);
  return cluster;
}

/** Includes any background work that falls into the same few milliseconds. */
export async function costsOf(cluster: Cluster, send: () => Promise<unknown>): Promise<Costs> {
  const read = startMeter(cluster);
  await complete(cluster, send());
  return read().costs;
}

/**
 * The fsyncs that a client waits for, one after another, if it sends each request as soon as the last has its reply. That includes those
 * that the previous request has left behind. The median leaves out the occasional prepare round that renews the fast path.
 * @param prepare runs before each request, and is not counted.
 */
export async function serialFsyncsOf(
  cluster: Cluster,
  send: () => Promise<unknown>,
  prepare: () => Promise<unknown> = async () => {},
): Promise<number> {
  for (const disk of disksOf(cluster)) disk.syncMs = FSYNC_MS;
  const samples: number[] = [];
  while (samples.length < FSYNC_SAMPLES) {
    await prepare();
    const startMs = cluster.clock.monotonicMs();
    await send();
    samples.push(Math.round((cluster.clock.monotonicMs() - startMs) / FSYNC_MS));
  }
  for (const disk of disksOf(cluster)) disk.syncMs = 0;
  await cluster.run(10 * FSYNC_MS);
  return median(samples)!;
}

/** @returns a function that reports the costs since now, and the frames between the nodes. */
export function startMeter(cluster: Cluster) {
  const costs = { ...NO_COSTS };
  const peerWrites: Buffer[] = [];
  cluster.network.onWrite = ({ host, peerHost }, bytes) => {
    if (!cluster.names.includes(host)) return;
    costs.socketWrites++;
    if (cluster.names.includes(peerHost)) peerWrites.push(Buffer.from(bytes));
    else costs.replyBytes += bytes.length;
  };
  for (const disk of disksOf(cluster))
    disk.meterWrites((length) => {
      costs.logWrites++;
      costs.logBytes += length;
    });
  return () => {
    const sent = Buffer.concat(peerWrites);
    const log = new FrameLog();
    new FrameDecoder(log).push(sent);
    const { frames } = log;
    return { costs: { ...costs, peerBytes: sent.length, peerMessages: frames.length }, frames };
  };
}

export async function complete(cluster: Cluster, replies: Promise<unknown>): Promise<void> {
  await cluster.until(replies);
  await cluster.run(AFTERMATH_MS);
}

export function disksOf(cluster: Cluster): LogDisk[] {
  return cluster.names.map((name) => cluster.disk(name));
}
