/**
 * A read that asks fewer than a majority may miss the newest value, but not any: it gives one that was written, and with
 * R + W > N none that is older than what W replicas had before the read began.
 */
import type { Operation } from '../../support/linearizability.ts';

export interface QuorumOperation extends Operation {
  /** How many replicas had to answer: R or W. */
  readonly quorum: number;
}

/**
 * @param history what was done to the key through majorities, and writes that fewer acknowledged as open ones.
 * @returns a sentence for each read of what no client had written, or what was known to be replaced.
 */
export function findStaleReads(
  key: string,
  reads: readonly QuorumOperation[],
  history: readonly QuorumOperation[],
  replicas: number,
): string[] {
  const writes = history.filter(({ kind }) => kind === 'write');
  const briefValues = new Set(writes.filter(({ mayExpire }) => mayExpire === true).map(({ value }) => value));
  const latestFirst = history.toSorted((a, b) => b.calledAt - a.calledAt);
  return reads.flatMap((read) => {
    const { value, calledAt, returnedAt, by, quorum } = read;
    const what = `${key}: ${by} read ${value || 'absent'} from ${quorum} of ${replicas} replicas at ${Math.round(calledAt)} ms`;
    const possible = writes.filter((each) => canLeave(each, value) && each.calledAt <= returnedAt);
    if (possible.length === 0 && value !== '') return [`${what}, which no client had written`];
    const newer = lastKnown(latestFirst, briefValues, read, replicas);
    if (newer === undefined || possible.some((write) => write.returnedAt >= newer.calledAt)) return [];
    const known = `${newer.by} had ${newer.kind === 'read' ? 'read' : 'written'} ${newer.value || 'absence'}`;
    return [`${what}, though ${known} at ${newer.quorum} by ${Math.round(newer.returnedAt)} ms`];
  });
}

/** Whether a key can be found with this value after a write. */
function canLeave({ kind, value, mayExpire }: Operation, found: string): boolean {
  return kind === 'write' && (value === found || (found === '' && mayExpire === true));
}

/**
 * Of what is in a replica that the read asked, whichever those are: the other value that was asked for last. A value that may
 * have expired since says nothing against absence.
 */
function lastKnown(
  latestFirst: readonly QuorumOperation[],
  briefValues: ReadonlySet<string>,
  { value, calledAt, quorum }: QuorumOperation,
  replicas: number,
): QuorumOperation | undefined {
  return latestFirst.find((each) => {
    const isKnown = each.returnedAt < calledAt && each.quorum + quorum > replicas && each.kind !== 'exists';
    return (
      isKnown && each.value !== value && !(value === '' && (each.value === '' || briefValues.has(each.value)))
    );
  });
}
