/** Each pushed job is popped once or is still there, apart from the stated exceptions, and no pop skips a job. */
import type { Disturbances, Pop, PopHistory, Push, Snapshot, Verdict } from '../queues/records.ts';
import { countEndings, describeCall, findEarlyTimeouts, mayBeInDoubt } from './waits.ts';

/** What became of a job. */
interface Fate {
  readonly push: Push;
  /** The pops that returned it. */
  readonly pops: readonly Pop[];
  /** The snapshots that have it in the key that it was pushed to. */
  readonly sightings: readonly Snapshot[];
  /** The keys that finally hold it, once for each copy. */
  readonly keys: readonly string[];
  /** 1, unless it was lost or duplicated. */
  readonly copies: number;
}

export function checkPops(history: PopHistory, disturbances: Disturbances): Verdict {
  const fates = history.pushes
    .filter(({ outcome }) => outcome !== 'failed')
    .map((push) => fateOf(push, history));
  const lost = fates.filter(({ push, copies }) => copies === 0 && push.outcome === 'ok');
  const duplicated = fates.filter(({ copies }) => copies > 1);
  return {
    problems: [
      ...findPhantoms(fates, history),
      ...findLosses(lost, history, disturbances),
      ...findBrokenMoves(fates, history),
      ...duplicated.flatMap((fate) => findDuplicate(fate, history, disturbances)),
      ...history.pops.flatMap((pop) => findSkipped(pop, fates, history, disturbances)),
      ...findEarlyTimeouts(history.pops),
    ],
    activity: {
      ...countEndings(history.pops),
      'jobs popped': fates.filter(({ pops }) => pops.length > 0).length,
      'jobs lost with their node': lost.length,
      'jobs duplicated': duplicated.length,
    },
  };
}

function fateOf(push: Push, history: PopHistory): Fate {
  const pops = history.pops.filter(({ jobs }) => jobs.includes(push.job));
  const keysIn = ({ contents }: Snapshot) =>
    contents.filter(({ job }) => job === push.job).map(({ key }) => key);
  const sightings = history.snapshots.filter((snapshot) => keysIn(snapshot).includes(push.key));
  const keys = keysIn(history.snapshots.at(-1)!);
  const isMoved = pops.some(({ destination }) => destination !== undefined && keys.includes(destination));
  return { push, pops, sightings, keys, copies: pops.length + keys.length - (isMoved ? 1 : 0) };
}

function findPhantoms(fates: readonly Fate[], { pops, snapshots }: PopHistory): string[] {
  const seen = new Set([
    ...pops.flatMap(({ jobs }) => jobs),
    ...snapshots.flatMap(({ contents }) => contents.map(({ job }) => job)),
  ]);
  for (const { push } of fates) seen.delete(push.job);
  return [...seen].map((job) => `${job} appeared, but was not pushed`);
}

/** Each lost job needs a pop of its own whose node crashed before it could reply, or ended before it could put the job back. */
function findLosses(lost: readonly Fate[], history: PopHistory, { crashes, stops }: Disturbances): string[] {
  const unanswered = history.pops.filter((pop) => isUnanswered(pop) && pop.destination === undefined);
  const mayHaveLost = (pop: Pop, { push }: Fate): boolean => {
    const ends =
      pop.ending === 'left' ? [...crashes, ...stops] : crashes.filter(({ atMs }) => atMs <= pop.returnedAt);
    const sinceMs = Math.max(pop.calledAt, push.calledAt);
    return (
      ends.some(({ node, atMs }) => node === pop.node && atMs >= sinceMs) && mayHaveTaken(pop, push, history)
    );
  };
  return unmatched(lost, unanswered, mayHaveLost).map(
    ({ push }) => `${push.job} is lost: ${describeCall(push)} pushed it to ${push.key}`,
  );
}

/** A move's reply and its effect go together, unless the client got no reply. */
function findBrokenMoves(fates: readonly Fate[], history: PopHistory): string[] {
  const moves = history.pops.filter(({ destination }) => destination !== undefined);
  const isMoved = ({ keys }: Fate) => moves.some(({ destination }) => keys.includes(destination!));
  const isReported = ({ pops }: Fate) => pops.some((pop) => moves.includes(pop));
  const unreported = fates.filter((fate) => isMoved(fate) && !isReported(fate));
  const unanswered = history.pops.filter(isUnanswered);
  return [
    ...unmatched(unreported, moves.filter(isUnanswered), (move, { push }) =>
      mayHaveTaken(move, push, history),
    ).map(({ push }) => `${push.job} was moved, but no client was told`),
    ...fates
      .filter((fate) => isReported(fate) && !isMoved(fate) && fate.copies === 1)
      // A move in doubt may leave the job in its source, where another pop may lose it.
      .filter(({ push }) => !unanswered.some((pop) => mayHaveTaken(pop, push, history)))
      .map(({ push }) => `${push.job} is missing from the destination of its move`),
  ];
}

function findDuplicate(
  { push, pops, keys }: Fate,
  history: PopHistory,
  disturbances: Disturbances,
): string[] {
  // A job that is put back in doubt may also be there twice.
  const left = history.pops.filter((pop) => pop.ending === 'left' && mayHaveTaken(pop, push, history));
  if ([...pops, ...left].some((pop) => mayBeInDoubt(pop, disturbances))) return [];
  return [`${push.job} is duplicated: ${[...pops.map(describeCall), ...keys].join(' and ')} got it`];
}

/** A pop skips a job that was there throughout, if it times out or returns one from a later key or position. */
function findSkipped(
  pop: Pop,
  fates: readonly Fate[],
  history: PopHistory,
  disturbances: Disturbances,
): string[] {
  const taken = fates.find(({ push }) => push.job === pop.jobs[0]);
  const isCertain = pop.ending === 'timeout' || (taken?.copies === 1 && !mayBeInDoubt(pop, disturbances));
  if (!isCertain || mayPutBack(history, pop.returnedAt)) return [];
  const skipped = fates.find(
    ({ push, pops, sightings, copies }) =>
      copies === 1 &&
      push.outcome === 'ok' &&
      pop.keys.includes(push.key) &&
      (taken === undefined ? push.returnedAt < pop.calledAt : precedes(push, taken.push, pop)) &&
      [...pops, ...sightings].some(({ calledAt }) => calledAt > pop.returnedAt),
  );
  if (skipped === undefined) return [];
  return [
    `${describeCall(pop)} skipped ${skipped.push.job} in ${skipped.push.key}, and got ${pop.jobs[0] ?? 'nothing'}`,
  ];
}

/** Whether `push` had happened when `pop` took the job of `taken`, and has priority over it. */
function precedes(push: Push, taken: Push, pop: Pop): boolean {
  if (push.key === taken.key) return pop.takesOldest && push.returnedAt < taken.calledAt;
  const isAtomic = push.by === taken.by && push.calledAt === taken.calledAt;
  const isThere = isAtomic || push.returnedAt < Math.max(pop.calledAt, taken.calledAt);
  return isThere && pop.keys.indexOf(push.key) < pop.keys.indexOf(taken.key);
}

function isUnanswered({ ending, jobs }: Pop): boolean {
  return (ending === 'lost' || ending === 'left') && jobs.length === 0;
}

/** Whether a job may have been absent only for a while, because it was popped for a client that left. */
function mayPutBack({ pops }: PopHistory, untilMs: number): boolean {
  return pops.some(({ ending, calledAt }) => ending === 'left' && calledAt < untilMs);
}

/** False if the pop waited on other keys, or a snapshot shows that the job was gone before. */
function mayHaveTaken(pop: Pop, push: Push, history: PopHistory): boolean {
  // No pop names the key that producers rename.
  if (!pop.keys.includes(push.key) && history.pops.some(({ keys }) => keys.includes(push.key))) return false;
  const before = history.snapshots.findLast(({ returnedAt }) => returnedAt < pop.calledAt);
  if (before === undefined || push.outcome !== 'ok' || before.calledAt < push.returnedAt) return true;
  return before.contents.some(({ job }) => job === push.job) || mayPutBack(history, before.returnedAt);
}

/** Assigns up to `count` jobs to each pop, by augmenting paths. @returns the jobs that remain. */
function unmatched(
  fates: readonly Fate[],
  pops: readonly Pop[],
  fits: (pop: Pop, fate: Fate) => boolean,
): Fate[] {
  const places = pops.flatMap((pop) =>
    Array.from({ length: pop.count }, (): { pop: Pop; fate?: Fate } => ({ pop })),
  );
  const assign = (fate: Fate, visited: Set<object>): boolean =>
    places.some((place) => {
      if (visited.has(place) || !fits(place.pop, fate)) return false;
      visited.add(place);
      if (place.fate !== undefined && !assign(place.fate, visited)) return false;
      place.fate = fate;
      return true;
    });
  return fates.filter((fate) => !assign(fate, new Set()));
}
