/**
 * A flush of one key (`src/docs/flush.md`). Nodes 0 to 2 are its replicas, and node 3 coordinates one more write, plain or atomic.
 * No clock moves by itself, and the flush may leave out any minority at each step. A write is one step on a majority.
 */
import { includes, type Model } from './search.js';

const OLD_REMAINS = 'the old value is gone';
const LATER_LOST = 'a later write survives';

/** Each rule, and the invariant that breaks without it. */
export const FLUSH_RULES = {
  'take the bound from a majority': OLD_REMAINS,
  'hold atomic operations until the fence is known': OLD_REMAINS,
  'an atomic operation finds an old key absent': OLD_REMAINS,
  'list uncommitted tombstones': OLD_REMAINS,
  'list keys whose newest version is above the fence': OLD_REMAINS,
  'store the tombstone on a majority': OLD_REMAINS,
  'fence a majority': LATER_LOST,
  'disconnect a peer that does not confirm': LATER_LOST,
  'store the clock': LATER_LOST,
  'the tombstone has the version of the fence': LATER_LOST,
} as const;

type Content = 'none' | 'old' | 'new';
/** The versions of the flush are odd, so that they sort after the writes of their time. */
type Held = readonly [version: number, content: Content];

interface State {
  readonly held: readonly Held[];
  readonly clocks: readonly number[];
  readonly phase: 'old' | 'start' | 'fence' | 'list' | 'delete' | 'done';
  readonly fence: number;
  /** Sets of replicas. */
  readonly fenced: number;
  readonly linked: number;
  /** What the writer has heard of the flush. `missed` if it got no hold. */
  readonly writer: 'idle' | 'missed' | 'holding' | 'aware';
  readonly write: 'none' | 'overlapping' | 'later' | 'excepted';
  readonly hasStray: boolean;
  readonly hasRestarted: boolean;
}

const REPLICAS = [0, 1, 2];
const WRITER = 3;
const MAJORITIES = [0b011, 0b101, 0b110];
const SINGLES = [0b001, 0b010, 0b100];
const OLD_VERSION = 10;

const membersOf = (set: number) => REPLICAS.filter((i) => includes(set, 1 << i));
const newestOf = ({ held }: State, set: number) =>
  membersOf(set)
    .map((i) => held[i]!)
    .reduce((a, b) => (b[0] > a[0] ? b : a));
const stored = ({ held }: State, set: number, record: Held) =>
  held.map((each, i) => (includes(set, 1 << i) && record[0] > each[0] ? record : each));
const raised = (clocks: readonly number[], set: number, time: number) =>
  clocks.map((each, i) => (includes(set, 1 << i) ? Math.max(each, time) : each));

type Steps = Iterable<readonly [string, Partial<State>]>;

export function flushModel(without?: keyof typeof FLUSH_RULES): Model<State> {
  const has = (rule: keyof typeof FLUSH_RULES) => rule !== without;

  function* flushSteps(state: State): Steps {
    const { phase, fence, clocks } = state;
    if (phase === 'start')
      for (const set of has('take the bound from a majority') ? MAJORITIES : SINGLES) {
        const bound = newestOf(state, set)[0];
        const held = { fence: Math.max(bound, clocks[WRITER]!), writer: 'holding' } as const;
        yield [`bound from ${set}`, { phase: 'fence', fence: bound, writer: 'missed' }];
        yield [`bound from ${set} and the writer`, { phase: 'fence', ...held }];
      }
    if (phase === 'fence') yield* fenceSteps(state);
    if (phase === 'list')
      for (const set of MAJORITIES) {
        const [version, content] = newestOf(state, set);
        const isCommitted = membersOf(set).every((i) => state.held[i]![0] === version);
        const isSkipped =
          version > fence && !has('list keys whose newest version is above the fence')
            ? true
            : content === 'none' && (isCommitted || !has('list uncommitted tombstones'));
        yield [`list ${set}`, { phase: isSkipped ? 'done' : 'delete' }];
      }
    if (phase === 'delete')
      for (const set of has('store the tombstone on a majority') ? MAJORITIES : SINGLES) {
        const below = has('the tombstone has the version of the fence') ? fence : newestOf(state, set)[0];
        yield [`delete on ${set}`, { phase: 'done', held: stored(state, set, [below + 1, 'none']) }];
      }
  }

  function* fenceSteps(state: State): Steps {
    const { fence, clocks, fenced, linked } = state;
    for (const i of membersOf(0b111 & ~fenced)) {
      const own = { fenced: fenced | (1 << i), clocks: raised(clocks, 1 << i, fence) };
      const writer = state.writer === 'holding' ? 'aware' : state.writer;
      yield [`fence ${i} and the writer`, { ...own, writer, clocks: raised(own.clocks, 1 << WRITER, fence) }];
      const left = has('disconnect a peer that does not confirm') ? linked & ~(1 << i) : linked;
      yield [`fence ${i} alone`, { ...own, linked: left }];
    }
    if ((has('fence a majority') ? MAJORITIES : SINGLES).some((set) => includes(fenced, set)))
      yield ['fenced', { phase: 'list' }];
  }

  function* writeSteps(state: State): Steps {
    const { clocks, fence, phase, writer } = state;
    const version = clocks[WRITER]! + 2;
    const write = phase === 'start' || phase === 'fence' ? 'overlapping' : 'later';
    for (const set of MAJORITIES.filter((each) => includes(state.linked, each))) {
      const [base, content] = newestOf(state, set);
      if (base >= version) {
        yield [`STALE from ${set}`, { clocks: raised(clocks, 1 << WRITER, base + (base % 2)) }];
        continue;
      }
      const next = { write, clocks: raised(clocks, set | (1 << WRITER), version) } as const;
      yield [`set on ${set}`, { ...next, held: stored(state, set, [version, 'new']) }];
      if (writer === 'holding' && has('hold atomic operations until the fence is known')) continue;
      const isAbsent =
        writer === 'aware' && base <= fence && has('an atomic operation finds an old key absent');
      const result = content === 'old' && !isAbsent ? 'old' : 'new';
      // The documented exception: a node that the flush cannot reach builds on the old value.
      const isExcepted = writer === 'missed' && result === 'old';
      const held = stored(state, set, [version, result]);
      yield [`append on ${set}`, { ...next, held, write: isExcepted ? 'excepted' : write }];
    }
  }

  function* faultSteps(state: State): Steps {
    const { clocks, linked, phase } = state;
    for (const i of REPLICAS) {
      if (!state.hasStray && phase === 'start') {
        const held = stored(state, 1 << i, [OLD_VERSION + 4, 'none']);
        yield [`a delete reaches only ${i}`, { hasStray: true, held }];
      }
      if (!includes(linked, 1 << i))
        yield [
          `connect ${i}`,
          { linked: linked | (1 << i), clocks: raised(clocks, 1 << WRITER, clocks[i]!) },
        ];
    }
    if (state.hasRestarted || phase !== 'list' || state.write !== 'none') return;
    const kept = has('store the clock') ? clocks : clocks.map(() => 0).with(WRITER, clocks[WRITER]!);
    yield ['all replicas restart', { hasRestarted: true, linked: 0, clocks: kept }];
  }

  return {
    initial: {
      held: REPLICAS.map(() => [0, 'none']),
      clocks: [0, 0, 0, 0],
      phase: 'old',
      fence: 0,
      fenced: 0,
      linked: 0b111,
      writer: 'idle',
      write: 'none',
      hasStray: false,
      hasRestarted: false,
    },
    *steps(state) {
      if (state.phase === 'old') {
        // The replicas are symmetric.
        for (const set of [0b011, 0b111])
          yield [`old value on ${set}`, { phase: 'start', held: stored(state, set, [OLD_VERSION, 'old']) }];
        return;
      }
      yield* flushSteps(state);
      yield* faultSteps(state);
      if (state.write === 'none') yield* writeSteps(state);
    },
    violation(state) {
      if (state.phase !== 'done' || state.write === 'excepted') return undefined;
      const reads = MAJORITIES.map((set) => newestOf(state, set));
      if (reads.some(([, content]) => content === 'old')) return OLD_REMAINS;
      // The unfinished delete may take effect at any time.
      const isLost = ([version, content]: Held) => content === 'none' && version !== OLD_VERSION + 4;
      return state.write === 'later' && reads.some(isLost) ? LATER_LOST : undefined;
    },
  };
}
