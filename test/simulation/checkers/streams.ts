/** A stream keeps each acknowledged entry under a growing id, readers miss none, and a group tracks each one that it has passed. */
import type { Disturbances, Entry, StreamHistory, StreamState, Verdict } from '../queues/records.ts';
import { countEndings, describeCall, findEarlyTimeouts, mayBeInDoubt } from './waits.ts';

export function checkStream(history: StreamHistory, disturbances: Disturbances): Verdict {
  const last = history.last!;
  return {
    problems: [
      ...findDisorder(history, last),
      ...findWrongEntries(history, last),
      ...history.reads.flatMap((read) => findGap(read, history, last)),
      ...last.entries.flatMap((entry) => findWrongDelivery(entry, history, disturbances)),
      ...findEarlyTimeouts(history.reads),
    ],
    activity: {
      ...countEndings(history.reads),
      'entries acknowledged': history.acks.filter(({ outcome }) => outcome === 'ok').length,
      'entries pending': last.pending.length,
    },
  };
}

function isBelow(a: string, b: string): boolean {
  const numberOf = (id: string) => id.split('-').reduce((high, part) => (high << 64n) + BigInt(part), 0n);
  return numberOf(a) < numberOf(b);
}

function findDisorder({ appends }: StreamHistory, { entries }: StreamState): string[] {
  const stored = entries.slice(1).map((entry, i) => [entries[i]!, entry] as const);
  const acknowledged = appends.flatMap(({ id, ...append }) => (id === undefined ? [] : [{ ...append, id }]));
  const successive = acknowledged.flatMap((later) =>
    acknowledged
      .filter(({ returnedAt }) => returnedAt < later.calledAt)
      .map((earlier) => [earlier, later] as const),
  );
  const pair = [...stored, ...successive].find(([earlier, later]) => !isBelow(earlier.id, later.id));
  return pair === undefined
    ? []
    : [`ids do not grow: ${pair.map(({ job, id }) => `${job} has ${id}`).join(', then ')}`];
}

function findWrongEntries({ appends, reads, lengthMax }: StreamHistory, { entries }: StreamState): string[] {
  const jobs = entries.map(({ job }) => job);
  const added = new Set(appends.filter(({ outcome }) => outcome !== 'failed').map(({ job }) => job));
  const isTrimmed = (id: string) => entries.length >= lengthMax && isBelow(id, entries[0]!.id);
  return [
    ...[...jobs, ...reads.flatMap((read) => read.jobs)]
      .filter((job) => !added.has(job))
      .map((job) => `${job} appeared, but was not added`),
    ...jobs.filter((job, i) => jobs.indexOf(job) < i).map((job) => `${job} was added twice`),
    ...appends
      .filter(({ job, id }) => id !== undefined && !isTrimmed(id) && entries[jobs.indexOf(job)]?.id !== id)
      .map(({ job, id }) => `${job} is lost: it was added as ${id}`),
  ];
}

/** A read returns consecutive entries, from the first one after its id. */
function findGap(
  read: StreamHistory['reads'][number],
  { appends, lengthMax }: StreamHistory,
  { entries }: StreamState,
): string[] {
  const { after, jobs, calledAt } = read;
  if (jobs.length === 0 || entries.length >= lengthMax) return [];
  if (
    after === '$' &&
    appends.some(
      ({ job, outcome, returnedAt }) => job === jobs[0] && outcome === 'ok' && returnedAt < calledAt,
    )
  )
    return [`${describeCall(read)} read the earlier ${jobs[0]} after $`];
  const start = entries.findIndex(({ id, job }) =>
    after === '$' || after === '>' ? job === jobs[0] : isBelow(after, id),
  );
  const expected = entries.slice(start, start + jobs.length).map(({ job }) => job);
  return `${jobs}` === `${expected}`
    ? []
    : [`${describeCall(read)} read ${jobs} after ${after}, instead of ${expected}`];
}

function findWrongDelivery({ id, job }: Entry, history: StreamHistory, disturbances: Disturbances): string[] {
  const { pending, lastDeliveredId } = history.last!;
  const groupReads = history.reads.filter(({ after }) => after === '>');
  const reads = groupReads.filter(({ jobs }) => jobs.includes(job));
  const acks = history.acks.filter((ack) => ack.id === id && ack.outcome !== 'failed');
  const [isPassed, isPending] = [!isBelow(lastDeliveredId, id), pending.includes(id)];
  const addedAt = history.appends.find((append) => append.job === job)?.calledAt ?? 0;
  const mayBeUnanswered = groupReads.some(
    ({ ending, returnedAt }) => ending === 'left' || (ending === 'lost' && returnedAt > addedAt),
  );
  if (isPassed && !isPending && acks.length === 0) return [`${job} is neither pending nor acknowledged`];
  if (isPassed && reads.length === 0 && !mayBeUnanswered)
    return [`the group passed ${job}, but no client was told`];
  // A delivery in doubt may not have happened, and its XACK then does nothing.
  if (reads.some((read) => mayBeInDoubt(read, disturbances))) return [];
  if (reads.length > 1) return [`${job} is duplicated: ${reads.map(describeCall).join(' and ')} got it`];
  if (!isPassed && (isPending || reads.length > 0))
    return [`${job} was delivered, but is still new to the group`];
  return isPending && acks.some(({ outcome }) => outcome === 'ok')
    ? [`${job} is pending after its XACK`]
    : [];
}
