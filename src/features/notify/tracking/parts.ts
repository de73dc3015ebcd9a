/** What tracking needs of its node and of its clients. */

import type { MemoryBudget } from '../../../scheduling/memory/budget.ts';
import type { Version } from '../../../version/version.ts';
import type { Subscriptions } from '../changes/subscriptions.ts';
import type { CheckParts } from './checks.ts';

export interface TrackingParts extends CheckParts {
  readonly subscriptions: Pick<Subscriptions, 'add' | 'delete' | 'drain'>;
  readonly memory: Pick<MemoryBudget, 'ledger' | 'addTracked'>;
}

/** A client's cache. Keys are stored keys in Latin-1. No method may throw. */
export interface Cache {
  invalidate(key: string): void;
  invalidateAll(): void;
  onTick(): void;
}

/** A write by one of this node's tracking clients, which has ended. */
export interface OwnWrite {
  readonly key: string;
  /** `replaced`: the new state does not depend on the old one. `unknown` includes a write that may still happen. */
  readonly effect: 'none' | 'changed' | 'replaced' | 'unknown';
  /** A committed version that includes the write, if one is known. */
  readonly version?: Version;
}
