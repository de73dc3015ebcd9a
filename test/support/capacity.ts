/** Gives a virtual node on the log engine a capacity that a test can fill. */
import { planMemory } from '../../src/base/memory-plan.ts';
import type { Cluster } from './cluster.ts';

const SMALL_LIMIT_BYTES = 10_240_000;

/** The node notices it at its next tick. Its other budgets stay as they were. */
export function setCapacity(cluster: Cluster, name: string, keys: number): void {
  const bytesPerKey = SMALL_LIMIT_BYTES / planMemory(SMALL_LIMIT_BYTES).capacityKeys;
  cluster.machine(name).memory.limitBytes = keys * bytesPerKey;
}
