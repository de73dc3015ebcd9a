/** A watch shows only states that were committed and current after it began, and each key's states in version order. */

import { compareVersions, formatVersion, type Version } from '../../../src/version/version.ts';
import { findViolation, type Operation } from '../../support/linearizability.ts';
import { findSerializabilityProblem } from '../../support/serializability.ts';
import type { Transaction } from '../../support/transaction-history.ts';
import { atomicParts, type RecordedTransaction } from './transactions.ts';

export interface WatchedState {
  readonly key: string;
  /** Empty if the key is absent. */
  readonly value: string;
  /** Time 0 if an absent key has none, or a listing has only left the key out. */
  readonly version: Version;
  readonly atMs: number;
  /** It is part of a listing, which may repeat a state. */
  readonly isListed: boolean;
}

export interface RecordedWatch {
  readonly by: string;
  readonly openedAtMs: number;
  readonly states: readonly WatchedState[];
}

export function findDisorder({ by, states }: RecordedWatch): string[] {
  const highest = new Map<string, Version>();
  return states.flatMap(({ key, value, version, isListed }) => {
    const before = highest.get(key);
    if (version.time === 0) return value === '' ? [] : [`${by} saw ${key} ${value} without a version`];
    highest.set(key, version);
    const order =
      before === undefined ? 1 : compareVersions(version.time, version.node, before.time, before.node);
    if (order > 0 || (order === 0 && isListed)) return [];
    return [`${by} saw ${key} at ${formatVersion(version)} after ${formatVersion(before!)}`];
  });
}

/** Each state counts as a read that lasted from the start of its watch until its event. */
function readsOf(watches: readonly RecordedWatch[], key: string): Operation[] {
  return watches.flatMap(({ by, openedAtMs, states }) =>
    states
      .filter((state) => state.key === key)
      .map(
        ({ value, atMs }): Operation => ({ kind: 'read', value, calledAt: openedAtMs, returnedAt: atMs, by }),
      ),
  );
}

export function findUncommitted(
  watches: readonly RecordedWatch[],
  histories: ReadonlyMap<string, readonly Operation[]>,
): string[] {
  return [...histories].flatMap(([key, history]) => {
    const reads = readsOf(watches, key);
    const violation = reads.length === 0 ? undefined : findViolation([...history, ...reads]);
    if (violation === undefined) return [];
    const operations = violation.operations.map(
      ({ by, kind, value }) => `${by} ${kind} ${value || 'absent'}`,
    );
    return [`no order explains the watches of ${key}: ${violation.reason} (${operations.join('; ')})`];
  });
}

export function findUnserializableWatches(
  watches: readonly RecordedWatch[],
  history: readonly RecordedTransaction[],
): string[] {
  const keys = new Set(
    history.flatMap(({ accesses, attempted }) => [...accesses, ...attempted].map(({ key }) => key)),
  );
  const reads = [...keys].flatMap((key) =>
    readsOf(watches, key).map(
      ({ value, calledAt, returnedAt, by = '' }): Transaction => ({
        accesses: [{ kind: 'read', key, value }],
        outcome: 'ok',
        calledAt,
        returnedAt,
        by,
      }),
    ),
  );
  const problem =
    reads.length === 0 ? undefined : findSerializabilityProblem([...history.flatMap(atomicParts), ...reads]);
  return problem === undefined ? [] : [problem];
}
