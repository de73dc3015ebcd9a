/** A backup has every write that was acknowledged before the backup, or any write in it, began. */
import { majority } from '../../../src/membership/config/cluster-config.ts';
import { findStaleReads, type QuorumOperation } from './weak-reads.ts';

export interface TakenBackup {
  readonly by: string;
  readonly calledAt: number;
  /** When the node replied that it had taken the cut. */
  readonly begunAt: number;
  readonly entries: readonly (readonly [key: string, value: string])[];
}

/** @returns a sentence for each key that is listed twice, is too old, or has a value from after the cut. */
export function findBackupProblems(
  backup: TakenBackup,
  histories: ReadonlyMap<string, readonly QuorumOperation[]>,
  replicas: number,
): string[] {
  const { by, entries, begunAt } = backup;
  const values = new Map(entries);
  const problems = values.size === entries.length ? [] : [`${by} lists a key twice`];
  // The cut is no earlier than this. From here to `begunAt`, the backup must look like a majority read of every key.
  let calledAt = backup.calledAt;
  for (const [key, value] of values)
    for (const each of histories.get(key) ?? [])
      if (isIn(each, value)) calledAt = Math.max(calledAt, each.calledAt);
  if (calledAt > begunAt)
    problems.push(`${by} has a write that began at ${Math.round(calledAt)} ms, after its cut`);
  for (const [key, history] of histories) {
    const value = values.get(key) ?? '';
    const read = {
      kind: 'read',
      value,
      calledAt,
      returnedAt: begunAt,
      by,
      quorum: majority(replicas),
    } as const;
    const hasAppends = history.some(({ kind }) => kind === 'append');
    problems.push(
      ...(hasAppends
        ? findMissingAppend(key, read, history)
        : findStaleReads(key, [read], history, replicas)),
    );
  }
  return problems;
}

function isIn({ kind, value }: QuorumOperation, found: string): boolean {
  return kind === 'append' ? found.includes(value) : kind === 'write' && value !== '' && value === found;
}

function findMissingAppend(
  key: string,
  read: QuorumOperation,
  history: readonly QuorumOperation[],
): string[] {
  const { value, calledAt, by } = read;
  const missing = history.find(
    ({ kind, before, returnedAt }) =>
      kind === 'append' &&
      returnedAt < calledAt &&
      value !== '' &&
      (before === value || before?.startsWith(`${value}+`) === true),
  );
  return missing === undefined
    ? []
    : [`${key}: ${by} has ${value}, without the earlier append of ${missing.value}`];
}
