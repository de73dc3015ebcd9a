/**
 * Whether a history over several keys is strictly serializable: some order of its transactions respects real time and
 * explains every result, starting with absent keys. That is linearizability with the whole store as one object.
 *
 * This file splits a history into independent groups of keys and decides the indeterminate outcomes that reads reveal;
 * {@link SerializabilitySearch} orders the rest. The problem is NP-complete, so a workload must help:
 *
 * - Keep the groups small. Record a backup as one read-only transaction per group, or it joins them all.
 * - Write and append unique values (`markOf` of `appends.ts`).
 * - Let a transaction that increments also append a mark. Otherwise every subset of the indeterminate ones is a candidate.
 */
import { SerializabilitySearch } from './serializability-search.ts';
import {
  type Access,
  describeTransaction,
  isWriting,
  type Transaction,
  type Verdict,
} from './transaction-history.ts';

export type { Access, Transaction, Verdict };

/** Some seconds of CPU time. */
const STEPS_MAX = 2_000_000;

/** @param stepsMax how many placements the search may try in each group of keys before it gives up. */
export function checkSerializability(history: readonly Transaction[], stepsMax = STEPS_MAX): Verdict {
  let verdict: Verdict = { kind: 'serializable' };
  for (const group of independentGroups(history.filter(mayMatter))) {
    const found = new SerializabilitySearch(
      withObservedAcknowledged(withoutUnobserved(group)),
      stepsMax,
    ).run();
    if (found.kind === 'violation') return blameFailed(found.transactions, history) ?? found;
    if (found.kind === 'undecided') verdict = found;
  }
  return verdict;
}

/** @returns undefined if the history is strictly serializable; otherwise one line that says why it did not pass. */
export function findSerializabilityProblem(history: readonly Transaction[]): string | undefined {
  const verdict = checkSerializability(history);
  if (verdict.kind === 'serializable') return undefined;
  return `${verdict.kind}: ${verdict.reason} (${verdict.transactions.map(describeTransaction).join('; ')})`;
}

function mayMatter({ outcome, accesses }: Transaction): boolean {
  return outcome === 'ok' ? accesses.length > 0 : outcome === 'unknown' && accesses.some(isWriting);
}

/** Linearizability is local (Herlihy and Wing 1990), so keys that no transaction or sequence connects are checked apart. */
function independentGroups(history: readonly Transaction[]): Transaction[][] {
  const parents = new Map<string, string>();
  const rootOf = (key: string): string => {
    let root = key;
    while (parents.has(root)) root = parents.get(root)!;
    if (root !== key) parents.set(key, root);
    return root;
  };
  for (const { accesses, sequence } of history)
    for (const { key } of accesses) {
      const [first, other] = [
        rootOf(sequence === undefined ? accesses[0]!.key : `sequence ${sequence}`),
        rootOf(key),
      ];
      if (first !== other) parents.set(other, first);
    }
  const groups = new Map<string, Transaction[]>();
  for (const transaction of history) {
    const root = rootOf(transaction.accesses[0]!.key);
    if (!groups.has(root)) groups.set(root, []);
    groups.get(root)!.push(transaction);
  }
  return [...groups.values()];
}

/** Drops indeterminate transactions whose writes no access can have observed: an order with them is valid without them. */
function withoutUnobserved(group: readonly Transaction[]): Transaction[] {
  const readValues = new Map<string, Set<string>>();
  /** Keys with an access that depends on the value without showing it. */
  const measured = new Set<string>();
  for (const access of group.flatMap(({ accesses }) => accesses)) {
    const { key } = access;
    if (access.kind === 'read') readValues.set(key, (readValues.get(key) ?? new Set()).add(access.value));
    else if (access.kind === 'append' ? access.length !== undefined : access.kind !== 'write')
      measured.add(key);
  }
  const mayBeObserved = (access: Access): boolean => {
    if (!isWriting(access)) return false;
    if (measured.has(access.key) || !('value' in access)) return true;
    if (access.kind === 'write' && access.mayExpire === true) return true;
    return [...(readValues.get(access.key) ?? [])].some((value) => value.includes(access.value));
  };
  return group.filter(
    ({ outcome, accesses, sequence }) =>
      outcome === 'ok' || sequence !== undefined || accesses.some(mayBeObserved),
  );
}

/** An indeterminate transaction without which a read cannot be explained took effect before that read returned. */
function withObservedAcknowledged(group: readonly Transaction[]): Transaction[] {
  const reads = group
    .filter(({ outcome }) => outcome === 'ok')
    .flatMap(({ accesses, returnedAt }) =>
      accesses
        .filter((access) => access.kind === 'read')
        .map(({ key, value }) => ({ key, value, returnedAt })),
    )
    .sort((a, b) => a.returnedAt - b.returnedAt);
  return group.map((transaction) => {
    if (transaction.outcome === 'ok') return transaction;
    let returnedAt = Infinity;
    for (const access of transaction.accesses) {
      if ((access.kind !== 'write' && access.kind !== 'append') || access.value === '') continue;
      const read = reads.find(({ key, value }) => key === access.key && value.includes(access.value));
      if (read === undefined || read.returnedAt < transaction.calledAt) continue;
      const others = group.filter((other) => other !== transaction).flatMap(({ accesses }) => accesses);
      if (!mayProduce(others, read)) returnedAt = Math.min(returnedAt, read.returnedAt);
    }
    return returnedAt === Infinity ? transaction : { ...transaction, outcome: 'ok', returnedAt };
  });
}

/** False only if no sequence of these accesses gives the key this value. */
function mayProduce(accesses: readonly Access[], { key, value }: { key: string; value: string }): boolean {
  const writes = accesses.filter((access) => access.key === key && isWriting(access));
  if (writes.some(({ kind }) => kind === 'increment')) return true;
  const pieces = new Set(writes.flatMap((access) => ('value' in access ? [access.value] : [])));
  const lengths = new Set([...pieces].map(({ length }) => length));
  // A set also iterates over the members that are added meanwhile.
  const ends = new Set([0]);
  for (const end of ends)
    for (const length of lengths)
      if (end + length <= value.length && pieces.has(value.slice(end, end + length))) ends.add(end + length);
  return ends.has(value.length);
}

/** The better message for a violation in which a read shows a value that only a failed transaction wrote. */
function blameFailed(
  unordered: readonly Transaction[],
  history: readonly Transaction[],
): Verdict | undefined {
  for (const reader of unordered)
    for (const read of reader.accesses) {
      if (read.kind !== 'read' || read.value === '') continue;
      const isShown = (access: Access): boolean =>
        access.key === read.key &&
        (access.kind === 'write'
          ? access.value === read.value
          : access.kind === 'append' && read.value.endsWith(access.value));
      const writers = history.filter(({ accesses }) => accesses.some(isShown));
      if (writers.length > 0 && writers.every(({ outcome }) => outcome === 'failed'))
        return {
          kind: 'violation',
          reason: `${read.key} shows a write that failed with a definite error`,
          transactions: [...writers, reader],
        };
    }
  return undefined;
}
