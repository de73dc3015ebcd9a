/** What tracking needs of its node and of its clients. */

import type { MemoryBudget } from '../../../scheduling/memory/budget.ts';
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
