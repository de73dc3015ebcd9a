/** Transactions are strictly serializable, and MGET, backups and scans show whole transactions and no intents. */
import type { Operation } from '../../support/linearizability.ts';
import { findSerializabilityProblem } from '../../support/serializability.ts';
import { type Access, describeTransaction, type Transaction } from '../../support/transaction-history.ts';
import type { Group } from '../transactions/groups.ts';
import type { TakenBackup } from './backups.ts';

export interface RecordedTransaction extends Transaction {
  /** Its writes as the client requested them, without results. */
  readonly attempted: readonly Access[];
  /** False for an MGET with R = 1 where single-key writes interfere: it is no snapshot with respect to them. */
  readonly isAtomic: boolean;
}

/** A value from a scan or from a read of one replica, which may be stale. */
export interface Glimpse {
  readonly by: string;
  readonly key: string;
  readonly value: string;
}

/** A balance, or a written value and appended marks. */
const CLIENT_VALUE = /^(-?\d+|(\+?v\d+;)+)$/;

export function findUnserializable(history: readonly RecordedTransaction[]): string[] {
  const problem = findSerializabilityProblem(history.flatMap(atomicParts));
  return problem === undefined ? [] : [problem];
}

/** @param groups in a `list` group nothing removes a mark, so MGET must show it in all of a transaction's keys or none. */
export function findFracturedReads(
  history: readonly RecordedTransaction[],
  groups: readonly Group[],
): string[] {
  const lists = new Set(groups.flatMap(({ kind, keys }) => (kind === 'list' ? keys : [])));
  const writers = history.filter(({ attempted }) => attempted.length > 1 && lists.has(attempted[0]!.key));
  return history.flatMap((reader) => {
    if (reader.isAtomic || reader.outcome !== 'ok') return [];
    const values = new Map(reader.accesses.map((read) => [read.key, valueIn(read)]));
    const half = writers.find(({ attempted }) => {
      const shown = attempted.map((append) => values.get(append.key)?.includes(valueIn(append)));
      return shown.includes(true) && shown.includes(false);
    });
    return half === undefined
      ? []
      : [`${describeTransaction(reader)} shows half of ${describeTransaction(half)}`];
  });
}

/**
 * A backup must be a snapshot after everything that had ended when it was requested. It may include a write that a
 * minority accepted and that later lost, so later operations cannot judge it, and concurrent ones count as indeterminate.
 */
export function findTornBackup(
  { by, calledAt, begunAt, entries }: TakenBackup,
  history: readonly RecordedTransaction[],
  groups: readonly Group[],
): string[] {
  const values = new Map(entries);
  const before = history
    .filter((each) => each.calledAt <= begunAt)
    .flatMap((each): Transaction[] =>
      each.returnedAt < calledAt
        ? atomicParts(each)
        : [{ ...each, outcome: 'unknown', accesses: each.attempted }],
    );
  const snapshots = groups.map(({ keys }): Transaction => {
    const accesses = keys.map((key): Access => ({ kind: 'read', key, value: values.get(key) ?? '' }));
    return { accesses, outcome: 'ok', calledAt, returnedAt: begunAt, by };
  });
  const problem = findSerializabilityProblem([...before, ...snapshots]);
  return problem === undefined ? [] : [`${by} at ${Math.round(calledAt)} ms: ${problem}`];
}

export function findExposedIntents(glimpses: readonly Glimpse[]): string[] {
  return glimpses
    .filter(({ value }) => !CLIENT_VALUE.test(value))
    .map(({ by, key, value }) => `${by} shows ${key} as ${JSON.stringify(value)}, which no client wrote`);
}

/** The history of each key by itself, for the checker of scans, which asks only whether keys exist. */
export function historiesByKey(history: readonly Transaction[]): Map<string, Operation[]> {
  const histories = new Map<string, Operation[]>();
  for (const { accesses, outcome, calledAt, returnedAt } of history) {
    if (outcome === 'failed') continue;
    for (const access of accesses) {
      if (access.kind === 'exists') continue;
      if (!histories.has(access.key)) histories.set(access.key, []);
      histories.get(access.key)!.push({
        kind: access.kind === 'increment' ? 'write' : access.kind,
        value: access.kind === 'increment' ? 'a balance' : access.value,
        mayExpire: access.kind === 'write' && access.mayExpire === true,
        calledAt,
        returnedAt: outcome === 'ok' ? returnedAt : Infinity,
      });
    }
  }
  return histories;
}

export function atomicParts(transaction: RecordedTransaction): Transaction[] {
  if (transaction.isAtomic) return [transaction];
  return transaction.accesses.map((access) => ({ ...transaction, accesses: [access] }));
}

function valueIn(access: Access): string {
  return 'value' in access ? access.value : '';
}
