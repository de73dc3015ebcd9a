/**
 * Promises across a recovery that skips an excused member (`src/docs/outages.md`); `reboot.ts` decides when that is allowed. The last
 * replica is excused, and may return. An atomic operation prepares before or after the mark. It does not see a plain write with a
 * lower version, so that write must never commit while the proposal can still win. Replicas 0 and 1 can lose power, one after the
 * other or together.
 */
import { majorityOf, subsetsOf } from './reboot.ts';
import type { Model } from './search.ts';

const OVERWRITTEN = 'no committed write is replaced by a proposal that did not see it';
const STUCK = 'a single rebooted replica recovers without the excused member';

/** For each rule, the invariant that fails first without it. */
export const PROMISE_RULES = {
  'an outstanding promise does not prevent the skip': STUCK,
  'with an outstanding promise, all replicas that are not skipped report': OVERWRITTEN,
  'those reports are sure': OVERWRITTEN,
  'the peers have fsynced the chosen configuration before they report': OVERWRITTEN,
  'the replica does not vote on a key with its own outstanding promise': OVERWRITTEN,
  'a restart withholds such keys again': OVERWRITTEN,
  'an operation that changes nothing writes such a key again': OVERWRITTEN,
};
export type PromiseRule = keyof typeof PROMISE_RULES;

/** Records are their versions. The proposal's is also the ballot. */
const [BASE, WRITE, PROPOSAL] = [0, 1, 2];
const REBOOTING = [0, 1];

interface Log {
  readonly record: number;
  /** Its promise is outstanding. */
  readonly hasPromise: boolean;
}

interface Replica extends Log {
  /** What a power loss leaves, if that differs from the log. */
  readonly disk: Log | null;
  /** `unresolved`: it takes part only in prepare rounds. */
  readonly vote: 'granted' | 'lost' | 'unresolved' | 'behind';
}

interface State {
  readonly replicas: readonly Replica[];
  readonly absence: 'before' | 'excused' | 'returned';
  readonly proposer: 'idle' | 'prepared' | 'ended';
  /** A client has seen the write. */
  readonly isSeen: boolean;
  readonly lossesLeft: number;
}

type Step = readonly [string, Partial<State>];

export function promisesModel(count: number, losses: number, broken?: PromiseRule): Model<State> {
  const holds = (rule: PromiseRule) => broken !== rule;
  const all = Array.from({ length: count }, (_, i) => i);
  const ABSENT = count - 1;
  const quorums = subsetsOf(all).filter(({ length }) => length === majorityOf(count));
  const present = subsetsOf(all.slice(0, -1));

  const changed = (
    { replicas }: State,
    set: readonly number[],
    change: (each: Replica, i: number) => Replica,
  ) => replicas.map((each, i) => (set.includes(i) ? change(each, i) : each));
  const fsynced = (replica: Replica) => ({ ...replica, disk: null });
  const logged = (replica: Replica, i: number, fields: Partial<Log>): Replica => {
    const { record, hasPromise, disk } = replica;
    return { ...replica, ...fields, disk: REBOOTING.includes(i) ? (disk ?? { record, hasPromise }) : null };
  };
  const voting = ({ replicas }: State, ...votes: Replica['vote'][]) =>
    quorums.filter((quorum) => quorum.every((i) => votes.includes(replicas[i]!.vote)));

  function* requests(state: State): Iterable<Step> {
    const { replicas, proposer } = state;
    const allHold = (quorum: readonly number[], record: number) =>
      quorum.every((i) => replicas[i]!.record === record);
    for (const quorum of proposer === 'idle' ? voting(state, 'granted') : []) {
      const promised = changed(state, quorum, (each, i) => logged(each, i, { hasPromise: true }));
      if (allHold(quorum, BASE)) yield [`prepare on ${quorum}`, { replicas: promised, proposer: 'prepared' }];
    }
    if (proposer === 'idle') return;
    // A replica stores records even while it does not vote. Repair spreads those of the replicas that are not behind.
    const isSent =
      proposer === 'prepared' ||
      replicas.some(({ record, vote }) => record === PROPOSAL && vote !== 'behind');
    for (const [i, { record, hasPromise }] of replicas.entries()) {
      const store = (log: Log) => ({ replicas: changed(state, [i], (each) => logged(each, i, log)) });
      if (record < WRITE && !hasPromise)
        yield [`${i} stores the write`, store({ record: WRITE, hasPromise })];
      if (record < PROPOSAL && isSent)
        yield [`${i} stores the proposal`, store({ record: PROPOSAL, hasPromise: false })];
    }
    // An operation that writes ends the conflict, because its version is above the proposal. So only the others are steps.
    const readers = holds('an operation that changes nothing writes such a key again')
      ? voting(state, 'granted')
      : voting(state, 'granted', 'unresolved');
    if (readers.some((quorum) => allHold(quorum, WRITE))) yield ['a client sees the write', { isSeen: true }];
  }

  /** Each replica fsyncs its intact epoch after the excusal. A returning member does not vote below its own promise. */
  function* absences(state: State): Iterable<Step> {
    const { replicas, absence } = state;
    const withVote = (vote: Replica['vote']) => replicas.with(ABSENT, { ...replicas[ABSENT]!, vote });
    if (absence === 'before')
      yield ['excuse', { absence: 'excused', replicas: withVote('behind').map(fsynced) }];
    const vote = replicas[ABSENT]!.hasPromise ? 'unresolved' : 'granted';
    if (absence === 'excused') yield ['return', { absence: 'returned', replicas: withVote(vote) }];
  }

  /** A recovery waits until earlier requests have ended, so the proposer ends with the loss. */
  function* failures(state: State, i: number): Iterable<Step> {
    const self = state.replicas[i]!;
    const become = (replica: Replica) => ({ replicas: state.replicas.with(i, replica) });
    if (self.disk !== null) yield [`${i} fsyncs`, become(fsynced(self))];
    if (self.vote === 'unresolved') {
      const vote = holds('a restart withholds such keys again') ? 'unresolved' : 'granted';
      yield [`${i} restarts`, become({ ...self, vote })];
    }
    if (state.lossesLeft === 0 || state.absence !== 'excused' || state.proposer === 'idle') return;
    const rebooted = become({ ...self, ...self.disk, disk: null, vote: 'lost' });
    yield [`${i} loses power`, { ...rebooted, proposer: 'ended', lossesLeft: state.lossesLeft - 1 }];
  }

  function suffices({ replicas }: State, i: number, reports: readonly number[]): boolean {
    const sure = reports.filter((j) => replicas[j]!.vote !== 'lost').length;
    if (sure + 1 < count - majorityOf(count) + 1) return false;
    if (![i, ...reports].some((j) => replicas[j]!.hasPromise)) return true;
    if (!holds('an outstanding promise does not prevent the skip')) return false;
    if (!holds('with an outstanding promise, all replicas that are not skipped report')) return true;
    return (holds('those reports are sure') ? sure : reports.length) === count - 2;
  }

  /** The copy stores records below the replica's own promise, because that may have been released before the loss. A skip stays valid after the return. */
  function* recoveries(state: State, i: number): Iterable<Step> {
    const { replicas } = state;
    if (replicas[i]!.vote !== 'lost') return;
    for (const reports of present.filter((set) => !set.includes(i) && suffices(state, i, set))) {
      const record = Math.max(...[i, ...reports].map((j) => replicas[j]!.record));
      const hasPromise = replicas[i]!.hasPromise && record < PROPOSAL;
      const isUnresolved =
        hasPromise && holds('the replica does not vote on a key with its own outstanding promise');
      const synced = holds('the peers have fsynced the chosen configuration before they report')
        ? reports
        : [];
      const vote = isUnresolved ? 'unresolved' : 'granted';
      yield [
        `${i} recovers from ${reports}`,
        { replicas: changed(state, synced, fsynced).with(i, { record, hasPromise, disk: null, vote }) },
      ];
    }
  }

  function violation(state: State): string | undefined {
    const { replicas } = state;
    const wins = (quorum: readonly number[]) => quorum.some((i) => replicas[i]!.record === PROPOSAL);
    if (state.isSeen && voting(state, 'granted', 'unresolved').some(wins)) return OVERWRITTEN;
    const lost = all.filter((i) => replicas[i]!.vote === 'lost');
    if (lost.length !== 1 || state.absence !== 'excused') return undefined;
    return [...recoveries(state, lost[0]!)].length > 0 ? undefined : STUCK;
  }

  return {
    initial: {
      replicas: all.map(() => ({ record: BASE, hasPromise: false, disk: null, vote: 'granted' })),
      absence: 'before',
      proposer: 'idle',
      isSeen: false,
      lossesLeft: losses,
    },
    *steps(state) {
      yield* requests(state);
      yield* absences(state);
      for (const i of REBOOTING) {
        yield* failures(state, i);
        yield* recoveries(state, i);
      }
    },
    violation,
  };
}
