/** The ways in which one node can be slow without being down. */
import type { Cluster } from '../../support/cluster.ts';

/** Makes a node slow by about `ms`. @returns a function that ends it. */
export type Slowness = (cluster: Cluster, name: string, ms: number) => () => void;

/** A starved node runs for this long between its pauses. */
const SLICE_MS = 10;
/** An fsync on a slow disk takes as long as this many writes. */
export const WRITES_PER_SYNC = 10;

const disk: Slowness = (cluster, name, ms) => {
  const slowed = cluster.disk(name);
  const { writeMs, syncMs } = slowed;
  Object.assign(slowed, { writeMs: [ms, ms], syncMs: WRITES_PER_SYNC * ms });
  return () => Object.assign(slowed, { writeMs, syncMs });
};

/** As under a CPU quota, the process runs in short slices. */
const cpu: Slowness = (cluster, name, ms) => {
  let isOver = false;
  const pause = (): void => {
    if (isOver) return;
    cluster.pause(name);
    cluster.clock.setTimer(ms * (0.5 + cluster.random.next()), () => {
      if (isOver) return;
      cluster.resume(name);
      cluster.clock.setTimer(SLICE_MS, pause);
    });
  };
  pause();
  return () => {
    isOver = true;
    cluster.resume(name);
  };
};

const link: Slowness = (cluster, name, ms) => {
  const delay = (delayMs: readonly [number, number] | undefined): void => {
    for (const other of cluster.names) if (other !== name) cluster.network.setDelay(name, other, delayMs);
  };
  delay([0.4 * ms, 0.6 * ms]);
  return () => delay(undefined);
};

export const SLOWNESS = { disk, cpu, link };
export type SlownessKind = keyof typeof SLOWNESS;
