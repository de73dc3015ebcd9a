/** The rows that measure how deleted and expired keys are removed: tombstone collection, expiry and disk space. */
import { formatBytes } from '../../../src/base/quantity.ts';
import { grouped } from '../../harness/table.ts';
import type { Sample } from '../healing/monitor.ts';
import { type ClusterStore, GRACE_S, perNode } from './cluster-store.ts';
import { flush } from './commands.ts';
import { type Figure, inSeconds, moreThan, rounded } from './figure.ts';
import { GETS, type Store } from './store.ts';

const TOMBSTONES_MAX = 10_000;
/** The undisturbed window ends this long before the first tombstone may be collected. */
const MARGIN_S = 2;
const UNDISTURBED_S = 5;
const TTL_S = 1;
/** Short-lived keys are written for this many times `--duration`. */
const EXPIRY_DURATIONS = 5;
const DBSIZE_POLL_S = 0.25;
/** The wait for disk space ends once no more than this share is in use. */
export const DISK_SHARE_TARGET = 0.1;

/** A moment of a collection, with the reading of a counter. */
export interface Progress {
  readonly atS: number;
  /** Tombstones per node. */
  readonly waiting: number;
  readonly counter: number;
}

interface Collection {
  /** The counter's growth per second while the tombstones are too young to collect. */
  readonly undisturbedRate: number;
  /** From the end of the undisturbed window until no tombstone is left, or the limit. */
  readonly progress: readonly Progress[];
}

/** Deletes keys, and follows `counter` through the grace period and the collection. */
async function watchCollection(store: ClusterStore, counter: () => number): Promise<Collection> {
  const { monitor } = store;
  const count = Math.min(TOMBSTONES_MAX, store.keys);
  await store.sendEach(0, count, (i) => ['SET', `gone:${i}`, 'v'], 'OK');
  const youngUntilS = store.nowS() + GRACE_S - MARGIN_S;
  await store.sendEach(0, count, (i) => ['DEL', `gone:${i}`], '1');
  await store.sleep(Math.max(0, youngUntilS - UNDISTURBED_S - store.nowS()));
  const read = (sample: Sample) => ({
    atS: sample.atMs / 1000,
    waiting: perNode(sample, 'tombstones'),
    counter: counter(),
  });
  const first = read(await monitor.sample());
  // Polls as often as below, so that the cost of polling is in both windows.
  await monitor.until(() => false, Math.max(1, youngUntilS - store.nowS()) * 1000);
  const progress: Progress[] = [];
  await monitor.until(
    (sample) => {
      const now = read(sample);
      if (!Number.isNaN(now.waiting)) progress.push(now);
      return now.waiting === 0;
    },
    MARGIN_S * 1000 + store.waitMs,
  );
  if (!(progress[0] !== undefined && progress[0].waiting > 0))
    throw new Error('the nodes report no waiting tombstones');
  if (progress[0].waiting < first.waiting) {
    throw new Error('collection began before the undisturbed rate was known; repeat on a quieter machine');
  }
  return { undisturbedRate: rateBetween(first, progress[0]), progress };
}

function rateBetween(from: Progress, to: Progress): number {
  return (to.counter - from.counter) / (to.atS - from.atS);
}

/** The counter's rate in the intervals between samples in which tombstones were collected, or that lie between such. */
export function whileCollecting(
  progress: readonly Progress[],
): { rate: number; seconds: number } | undefined {
  const firstDrop = progress.findIndex(({ waiting }) => waiting < progress[0]!.waiting);
  if (firstDrop === -1) return undefined;
  const [from, to] = [progress[firstDrop - 1]!, progress.at(-1)!];
  return { rate: rateBetween(from, to), seconds: to.atS - from.atS };
}

function collectionNote(progress: readonly Progress[], seconds: number): string {
  const [before, left] = [progress[0]!.waiting, progress.at(-1)!.waiting];
  const collected = left === 0 ? grouped(before) : `only ${grouped(before - left)} of ${grouped(before)}`;
  return `${collected} collected in ${rounded(seconds)} s`;
}

export async function collectionCost(store: ClusterStore): Promise<Figure> {
  await store.untilCollected();
  const { undisturbedRate, progress } = await watchCollection(store, () => store.monitor.cpuUs()!);
  const collecting = whileCollecting(progress);
  if (collecting === undefined) return moreThan(store.settings.waitS, 'no tombstone was collected');
  const [first, last] = [progress[0]!, progress.at(-1)!];
  const cpuUs = last.counter - first.counter - undisturbedRate * (last.atS - first.atS);
  const idle = `the idle cluster used ${rounded(undisturbedRate / 1e6)} cores`;
  if (cpuUs <= 0) throw new Error(`${idle}, more than during the collection; repeat this row alone`);
  const note = `${collectionNote(progress, collecting.seconds)}; ${idle}`;
  return store.inSets(cpuUs / (first.waiting - last.waiting), note);
}

export async function getsDuringCollection(store: ClusterStore): Promise<Figure> {
  await store.untilCollected(store.restoreMs);
  return store.during(store.randomKeys(GETS, store.hotKeys), store.pipelined, async (load) => {
    const { undisturbedRate, progress } = await watchCollection(store, () => load.operations);
    const collecting = whileCollecting(progress);
    if (collecting === undefined) return moreThan(store.settings.waitS, 'no tombstone was collected');
    const value = (100 * collecting.rate) / undisturbedRate;
    const rates = `${grouped(collecting.rate)}/s against ${grouped(undisturbedRate)}/s`;
    const note = `${rates}, ${load.takeWindow().errors} errors; ${collectionNote(progress, collecting.seconds)}`;
    return { value, text: `${rounded(value)} %`, note };
  });
}

/** Writes short-lived keys, and measures how long after the last one has expired DBSIZE is back where it was. */
export async function expiryLag(store: Store): Promise<Figure> {
  const { durationS, waitS } = store.settings;
  const before = await store.dbsize();
  // An earlier row that reached its limit may have left expired keys.
  store.baselineSize ??= before;
  const { baselineSize } = store;
  const firstExpiryS = store.nowS() + TTL_S;
  const written = await store.duringShortLivedWrites(TTL_S, async (load) => {
    await store.sleep(EXPIRY_DURATIONS * durationS);
    return load.takeWindow();
  });
  if (written.operations === 0) throw new Error(`no write succeeded, and ${written.errors} failed`);
  const lastExpiryS = store.nowS() + TTL_S;
  await store.sleep(TTL_S);
  let size = await store.dbsize();
  while (size > baselineSize && store.nowS() < lastExpiryS + waitS) {
    await store.sleep(DBSIZE_POLL_S);
    size = await store.dbsize();
  }
  const removedRate = Math.max(0, before + written.operations - size) / (store.nowS() - firstExpiryS);
  const note = `${grouped(written.rate)}/s written, ${grouped(removedRate)}/s removed, ${written.errors} errors`;
  return size > baselineSize
    ? moreThan(waitS, note)
    : inSeconds(Math.max(0, store.nowS() - lastExpiryS), note);
}

export async function expiryLagWithNodeDown(store: ClusterStore): Promise<Figure> {
  const { healing, monitor, cluster } = store;
  await healing.target.stop(store.shell);
  try {
    await monitor.until(
      ({ states }) => states.every((state) => state?.live !== cluster.nodes.length),
      store.waitMs,
    );
    return await expiryLag(store);
  } finally {
    await healing.startTarget();
  }
}

/** @param loadedBytes a node's disk use after the keys were loaded. */
export async function diskAfterDeleting(store: ClusterStore, loadedBytes: number): Promise<Figure> {
  const { waitS } = store.settings;
  if ((await store.dbsize()) > 0 && !(await flush(store, waitS)))
    return moreThan(waitS, 'FLUSHALL did not finish');
  const startS = store.nowS();
  const isFreed = (sample: Sample) => perNode(sample, 'diskBytes') <= DISK_SHARE_TARGET * loadedBytes;
  await store.monitor.until(isFreed, GRACE_S * 1000 + store.waitMs);
  const last = store.monitor.latest;
  const bytes = perNode(last, 'diskBytes');
  const value = (100 * bytes) / loadedBytes;
  const sizes = `${formatBytes(Math.round(bytes))} of ${formatBytes(Math.round(loadedBytes))} per node`;
  const note = `${sizes} after ${rounded(store.nowS() - startS)} s, ${grouped(perNode(last, 'tombstones'))} tombstones waiting`;
  return { value, text: `${rounded(value)} %`, note };
}
