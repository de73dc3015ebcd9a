/** A cluster on which a transaction of a few keys is large, and what its waiters leave behind. */
import type { NodeOptions } from '../../../src/node/options.ts';
import { Cluster } from '../../support/cluster.ts';

export const SMALL_KEYS_MAX = 8;
/** Several times the longest timeout. */
export const HOLD_MS = 25_000;

export function formed(options: Partial<NodeOptions> = {}, seed = 1): Promise<Cluster> {
  return Cluster.formed({
    seed,
    options: { transactionLimits: { small: { keysMax: SMALL_KEYS_MAX } }, ...options },
  });
}

/** The memory that long waits and blocked commands hold on a node. */
export function blockedBytesOn(cluster: Cluster, name: string): number {
  return cluster.machine(name).node!.host!.service.memory.ledger.blocked;
}
