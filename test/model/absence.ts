/**
 * Tombstone GC without an absent member (`src/docs/outages.md`). Three replicas hold one key, which is set, deleted and set again.
 * Replica 2 is excused and returns twice, and at any step the others can lose their disks or their power. Any replica may be down or
 * cut off at any time, because no step has to be taken.
 */
import type { Model } from './search.ts';

const RETURNED = 'a deleted key stays deleted';
const LOST = 'a read finds the committed write';
const DROPPED = 'a write that one replica acknowledged is kept or set aside';
const STUCK = 'the replicas can always vote and agree again';

/** For each rule, the invariant that fails first without it. */
export const ABSENCE_RULES = {
  'excusing a member fences its requests': RETURNED,
  'a member that is behind does not vote': RETURNED,
  'a member that is behind serves no records': RETURNED,
  'peers refuse the records of a marked member': RETURNED,
  'all collectors store the exclusion before one collects': RETURNED,
  'rounds need a returning member': RETURNED,
  'the source has the configuration of the return': RETURNED,
  'an exclusion from an earlier absence is ignored': LOST,
  'the source vouches for its listing': STUCK,
  'an older tombstone does not save a record': STUCK,
  'a minority write that the source lacks is not kept': RETURNED,
  'a minority write is set aside before it is dropped': DROPPED,
  'the member fsyncs before it clears its mark': RETURNED,
  'a second excusal voids the resync': RETURNED,
  'the member keeps a slot that all others have lost': STUCK,
};
export type AbsenceRule = keyof typeof ABSENCE_RULES;

/** Records are their versions: 1 and 3 are values. */
const [NOTHING, TOMBSTONE] = [0, 2];
const isValue = (record: number) => record % 2 === 1;
const ABSENT = 2;
const ALL = [0, 1, 2];
const PAIRS = [
  [0, 1],
  [0, 2],
  [1, 2],
];

interface Replica {
  readonly epoch: number;
  readonly record: number;
  /** It refuses a value up to this version while it has no record. */
  readonly collected: number;
  /** The last round without the absent member. */
  readonly exclusion: readonly [epoch: number, horizon: number];
  readonly isLost: boolean;
}

interface State {
  /** The mark of each configuration: none, Excused or Returning. */
  readonly marks: string;
  readonly replicas: readonly Replica[];
  readonly issued: number;
  readonly committed: number;
  /** The last version that only the absent member acknowledged, until it is set aside or superseded. */
  readonly minority: number;
  readonly round: {
    readonly epoch: number;
    readonly horizon: number;
    readonly record: number;
    readonly stored: number;
  } | null;
  /** The source has reported, and once `isCopied`, its records have arrived. */
  readonly resync: {
    readonly epoch: number;
    readonly source: number;
    readonly deadUpTo: number;
    readonly isCopied: boolean;
  } | null;
  /** The absent member's record on disk, if its resync is not. */
  readonly unsynced: number | null;
  readonly faultsLeft: number;
  /** Two disks are lost at once, so only progress is promised. */
  readonly isBeyondTolerance: boolean;
}

type Step = readonly [string, Partial<State>];

const EMPTY = { record: NOTHING, collected: 0, exclusion: [0, 0] } as const;

export interface AbsenceBounds {
  readonly absences: number;
  readonly faults: number;
  /** The first and the last version to write, of 1 to 3. All replicas start with the one before. */
  readonly writes: readonly [number, number];
}

export function absenceModel(
  { absences, faults, writes: [firstWrite, lastWrite] }: AbsenceBounds,
  broken?: AbsenceRule,
): Model<State> {
  const holds = (rule: AbsenceRule) => broken !== rule;
  const change = (state: State, i: number, fields: Partial<Replica>) => ({
    replicas: state.replicas.with(i, { ...state.replicas[i]!, ...fields }),
  });
  const markAt = ({ marks, replicas }: State, i: number) => marks[replicas[i]!.epoch];
  const isBehind = (state: State, i: number) => i === ABSENT && markAt(state, i) !== '-';
  const votes = (state: State, i: number) =>
    !state.replicas[i]!.isLost && !(isBehind(state, i) && holds('a member that is behind does not vote'));
  const fenceOf = ({ marks, replicas }: State, i: number) =>
    holds('excusing a member fences its requests') ? marks.lastIndexOf('E', replicas[i]!.epoch) : 0;
  const quorums = (state: State) =>
    PAIRS.filter(
      ([i, j]) => votes(state, i!) && votes(state, j!) && fenceOf(state, i!) === fenceOf(state, j!),
    );
  const accepts = ({ record, collected }: Replica, sent: number) =>
    sent > record && !(record === NOTHING && isValue(sent) && sent <= collected);
  const serves = (state: State, from: number, to: number) =>
    state.replicas[from]!.epoch >= state.replicas[to]!.epoch &&
    !(isBehind(state, from) && holds('a member that is behind serves no records'));

  function* requests(state: State): Iterable<Step> {
    const issued = state.issued + 1;
    for (const pair of quorums(state)) {
      const [first, second] = pair.map((i) => state.replicas[i]!.record);
      if (first === second && first! > state.committed) yield [`read ${pair}`, { committed: first! }];
      if (issued > lastWrite) continue;
      const replicas = state.replicas.map((each, i) =>
        pair.includes(i) ? { ...each, record: issued } : each,
      );
      yield [
        `write ${issued} to ${pair}`,
        { replicas, issued, committed: issued, minority: 0, unsynced: null },
      ];
    }
    if (issued <= lastWrite && isValue(issued) && votes(state, ABSENT))
      yield [
        `write ${issued} with W=1`,
        { ...change(state, ABSENT, { record: issued }), issued, minority: issued, unsynced: null },
      ];
  }

  /** Rounds of all three replicas are left out: they leave nothing for the absent member to miss. */
  function* rounds(state: State): Iterable<Step> {
    const { round, replicas, issued } = state;
    const [a, b] = replicas as [Replica, Replica];
    const mark = markAt(state, 0);
    const isExcused = mark === 'E' || (mark === 'R' && !holds('rounds need a returning member'));
    if (isExcused && a.epoch === b.epoch && a.record === b.record && !a.isLost && !b.isLost && issued > 0)
      yield ['promise', { round: { epoch: a.epoch, horizon: issued, record: a.record, stored: 0 } }];
    for (const i of [0, 1]) {
      const self = replicas[i]!;
      if (round?.epoch !== self.epoch || self.isLost) continue;
      const stored = round.stored | (1 << i);
      const exclusion = [round.epoch, round.horizon] as const;
      if (stored !== round.stored)
        yield [`exclude at ${i}`, { ...change(state, i, { exclusion }), round: { ...round, stored } }];
      else if (stored === 3 || !holds('all collectors store the exclusion before one collects')) {
        const record = self.record === TOMBSTONE && round.record === TOMBSTONE ? NOTHING : self.record;
        yield [`collect at ${i}`, change(state, i, { record, collected: round.horizon })];
      }
    }
  }

  function* failures(state: State): Iterable<Step> {
    const { marks, replicas, unsynced } = state;
    if (marks.at(-1) !== 'E' && marks.split('E').length <= absences) yield ['excuse', { marks: `${marks}E` }];
    if (state.faultsLeft === 0) return;
    const faultsLeft = state.faultsLeft - 1;
    // The power outage rule of recovery lets both continue, but resets their collected times.
    const reopened = replicas.map((each, i) => (i === ABSENT ? each : { ...each, collected: 0 }));
    yield ['cut the power of 0,1', { replicas: reopened, round: null, faultsLeft }];
    if (unsynced !== null)
      yield [
        'cut the power of 2',
        { ...change(state, ABSENT, { record: unsynced }), unsynced: null, resync: null, faultsLeft },
      ];
    for (const i of [0, 1]) {
      const isBeyondTolerance = replicas[1 - i]!.isLost;
      yield [`wipe ${i}`, { ...change(state, i, { ...EMPTY, isLost: true }), faultsLeft, isBeyondTolerance }];
    }
  }

  function* repairs(state: State, i: number): Iterable<Step> {
    const { marks, replicas, round } = state;
    const self = replicas[i]!;
    const peers = ALL.filter((j) => j !== i);
    const epoch = marks.length - 1;
    if (self.epoch < epoch) {
      const isRoundOver = i !== ABSENT && replicas[1 - i]!.epoch !== round?.epoch;
      yield [`${i} learns`, { ...change(state, i, { epoch }), round: isRoundOver ? null : round }];
    }
    for (const j of peers) {
      const { record, epoch } = replicas[j]!;
      const isRefused =
        j === ABSENT && markAt(state, i) !== '-' && holds('peers refuse the records of a marked member');
      const isPushed = epoch <= self.epoch && !isRefused;
      if ((isPushed || serves(state, j, i)) && accepts(self, record))
        yield [`${j} repairs ${i}`, change(state, i, { record })];
    }
    if (!self.isLost || !peers.every((j) => serves(state, j, i))) return;
    const highest = (field: 'record' | 'collected') => Math.max(...replicas.map((each) => each[field]));
    const record = highest('record');
    yield [`recover ${i}`, change(state, i, { record, collected: highest('collected'), isLost: false })];
  }

  function* returns(state: State): Iterable<Step> {
    const { marks, replicas, resync } = state;
    const { epoch } = replicas[ABSENT]!;
    const propose = (mark: string) => ({
      ...change(state, ABSENT, { epoch: marks.length }),
      marks: marks + mark,
      resync: null,
    });
    if (marks.at(-1) === 'E') yield ['return', propose('R')];
    if (
      resync?.isCopied &&
      (resync.epoch === marks.length - 1 || !holds('a second excusal voids the resync'))
    )
      yield ['clear the mark', propose('-')];
    if (resync?.isCopied === false) yield copy(state, resync);
    if (resync !== null || marks[epoch] !== 'R') return;
    const since = holds('an exclusion from an earlier absence is ignored') ? marks.lastIndexOf('-') + 1 : 0;
    const sources = [0, 1].filter(
      (i) => replicas[i]!.epoch >= epoch || !holds('the source has the configuration of the return'),
    );
    for (const source of sources.filter((i) => !replicas[i]!.isLost)) {
      const [excludedAt, horizon] = replicas[source]!.exclusion;
      const deadUpTo = excludedAt >= since ? horizon : 0;
      yield [`${source} reports`, { resync: { epoch, source, deadUpTo, isCopied: false } }];
    }
    if (
      sources.filter((i) => replicas[i]!.isLost).length === 2 &&
      holds('the member keeps a slot that all others have lost')
    )
      yield ['keep the slot', { resync: { epoch, source: 0, deadUpTo: 0, isCopied: true } }];
  }

  function copy(state: State, resync: NonNullable<State['resync']>): Step {
    const [self, source] = [state.replicas[ABSENT]!, state.replicas[resync.source]!];
    if (source.isLost && holds('the source vouches for its listing')) return ['start over', { resync: null }];
    const isGone =
      source.record === NOTHING ||
      (source.record === TOMBSTONE && holds('an older tombstone does not save a record'));
    const isSpared = self.record === 1 && !holds('a minority write that the source lacks is not kept');
    const isDropped = isGone && !isSpared && self.record > source.record && self.record <= resync.deadUpTo;
    const copied = resync.deadUpTo === 0 ? self : source;
    const record = isDropped ? source.record : Math.max(self.record, copied.record);
    return [
      'copy',
      {
        ...change(state, ABSENT, { record, collected: Math.max(self.collected, copied.collected) }),
        resync: { ...resync, source: 0, deadUpTo: 0, isCopied: true },
        minority:
          isDropped && holds('a minority write is set aside before it is dropped') ? 0 : state.minority,
        unsynced: holds('the member fsyncs before it clears its mark') ? null : self.record,
      },
    ];
  }

  function* healing(state: State): Iterable<Step> {
    for (const i of ALL) yield* repairs(state, i);
    yield* returns(state);
  }

  function violation(state: State): string | undefined {
    const { replicas, committed, minority, marks } = state;
    for (const pair of state.isBeyondTolerance ? [] : quorums(state)) {
      const found = Math.max(...pair.map((i) => replicas[i]!.record));
      if (found < committed && isValue(committed)) return LOST;
      if (found < committed && isValue(found)) return RETURNED;
    }
    if (replicas.every(({ record }) => record < minority)) return DROPPED;
    const isHealthy =
      marks.at(-1) === '-' && replicas.every((each) => !each.isLost && each.record === replicas[0]!.record);
    return isHealthy || !healing(state)[Symbol.iterator]().next().done ? undefined : STUCK;
  }

  return {
    initial: {
      marks: '-',
      replicas: ALL.map(() => ({ epoch: 0, ...EMPTY, record: firstWrite - 1, isLost: false })),
      issued: firstWrite - 1,
      committed: firstWrite - 1,
      minority: 0,
      round: null,
      resync: null,
      unsynced: null,
      faultsLeft: faults,
      isBeyondTolerance: false,
    },
    *steps(state) {
      yield* requests(state);
      yield* rounds(state);
      yield* failures(state);
      yield* healing(state);
    },
    violation,
  };
}
