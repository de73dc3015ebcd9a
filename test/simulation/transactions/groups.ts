/** The keys that transactions use, in independent groups. The kind of a group says which operations its keys receive. */
import { SPELLING_TYPES, spellingKey } from '../../support/spelled-values.ts';
import type { SimulationOptions } from '../options.ts';

export interface Group {
  /**
   * - `bank`: accounts, then a ledger. Only transfers write them.
   * - `lease`: each transaction overwrites both keys and lets one expire.
   * - `list`: appends only, by transactions and by atomic operations, so that a value shows all its writers.
   * - `mixed`: every kind of write, including blind writes, deletes and expiry.
   * - `trees`: like `mixed`, on collections that spell their values. Most writes are appends, so that they grow.
   */
  readonly kind: 'bank' | 'lease' | 'list' | 'mixed' | 'trees';
  readonly keys: readonly string[];
}

/** The prefix of every key of a group. */
export const GROUP_PREFIX = 'tx';

export const GROUPS: readonly Group[] = [
  { kind: 'bank', keys: ['txAccount0', 'txAccount1', 'txAccount2', 'txLedger'] },
  { kind: 'list', keys: ['txList0', 'txList1', 'txList2'] },
  { kind: 'mixed', keys: ['txA0', 'txA1'] },
  { kind: 'mixed', keys: ['txB0', 'txB1', 'txB2', 'txB3'] },
  { kind: 'lease', keys: ['txLease0', 'txLease1'] },
];

const TREE_GROUPS: readonly Group[] = [
  { kind: 'trees', keys: [spellingKey('txC0', 'list'), spellingKey('txC1', 'list')] },
  { kind: 'trees', keys: SPELLING_TYPES.map((type) => spellingKey('txD', type)) },
];

export function groupsOf({ transactions, pages }: SimulationOptions): readonly Group[] {
  if (!transactions) return [];
  return pages ? TREE_GROUPS : GROUPS;
}

export function hasSingleKeyWrites({ kind }: Group): boolean {
  return kind === 'list' || kind === 'mixed' || kind === 'trees';
}
