/**
 * A flush of one key (`src/docs/eviction.md`). Nodes 0 to 2 are its replicas, and node 3 coordinates one more write, plain or atomic.
 * No clock moves by itself, and the flush may leave out any minority at each step. A write is one step on a majority.
 * The writer may lose its hold or its fence at any time.
 *
 * That model leaves open what a writer does if it never hears of the flush. The second one, {@link rewriteModel}, covers that writer.
 */
import { includes, type Model, replaced } from './search.ts';

const OLD_REMAINS = 'the old value is gone';
const LATER_LOST = 'a later write survives';

/** Each rule, and the invariant that breaks without it. */
export const FLUSH_RULES = {
  'take the bound from a majority': OLD_REMAINS,
  'hold atomic operations until the fence is known': OLD_REMAINS,
  'start again if a live member took no hold': OLD_REMAINS,
  'start again if a hold has lapsed': OLD_REMAINS,
  'start again if a member has restarted': OLD_REMAINS,
  'fail if an operation has passed a lapsed fence': OLD_REMAINS,
  'an atomic operation finds an old key absent': OLD_REMAINS,
  'list uncommitted tombstones': OLD_REMAINS,
  'list keys whose newest version is above the fence': OLD_REMAINS,
  'store the tombstone on a majority': OLD_REMAINS,
  'fence a majority': LATER_LOST,
  'disconnect a peer that does not confirm': LATER_LOST,
  'store the clock': LATER_LOST,
  'the tombstone has the version of the fence': LATER_LOST,
} as const;

/** How a live writer can be without its hold, and the rule for that case. */
const UNHELD = {
  late: 'start again if a live member took no hold',
  lapsed: 'start again if a hold has lapsed',
  restarted: 'start again if a member has restarted',
} as const;

type Content = 'none' | 'old' | 'new';
/** The versions of the flush are odd, so that they sort after the writes of their time. */
type Held = readonly [version: number, content: Content];

interface State {
  readonly held: readonly Held[];
  readonly clocks: readonly number[];
  readonly phase: 'old' | 'start' | 'confirm' | 'fence' | 'list' | 'delete' | 'done';
  readonly fence: number;
  /** Sets of replicas. */
  readonly fenced: number;
  readonly linked: number;
  /** What the writer knows of the flush. `missed` if it is not live, and `unfenced` if its fence has lapsed. */
  readonly writer: 'idle' | 'missed' | 'holding' | 'aware' | 'unfenced' | keyof typeof UNHELD;
  readonly isBreached: boolean;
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

type Steps<Of = State> = Iterable<readonly [string, Partial<Of>]>;

export function flushModel(without?: keyof typeof FLUSH_RULES): Model<State> {
  const has = (rule: keyof typeof FLUSH_RULES) => rule !== without;

  function* flushSteps(state: State): Steps {
    const { phase, fence, clocks } = state;
    if (phase === 'start')
      for (const set of has('take the bound from a majority') ? MAJORITIES : SINGLES) {
        const bound = newestOf(state, set)[0];
        const held = { fence: Math.max(bound, clocks[WRITER]!), writer: 'holding' } as const;
        yield [`bound from ${set}`, { phase: 'fence', fence: bound, writer: 'missed' }];
        yield [`bound from ${set}, before the writer's`, { phase: 'confirm', fence: bound, writer: 'late' }];
        yield [`bound from ${set} and the writer`, { phase: 'confirm', ...held }];
      }
    if (phase === 'confirm') yield* confirmSteps(state);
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

  function* confirmSteps({ writer, clocks, fence }: State): Steps {
    if (writer === 'holding') {
      yield ['the hold lapses', { writer: 'lapsed' }];
      yield ['the writer restarts', { writer: 'restarted' }];
    }
    if (writer === 'holding' || !has(UNHELD[writer as keyof typeof UNHELD]))
      yield ['confirmed', { phase: 'fence', writer: 'aware', clocks: raised(clocks, 1 << WRITER, fence) }];
    else yield ['start again', { phase: 'start', writer: 'idle', fence: 0 }];
  }

  function* fenceSteps(state: State): Steps {
    const { fence, clocks, fenced, linked } = state;
    for (const i of membersOf(0b111 & ~fenced)) {
      const own = { fenced: fenced | (1 << i), clocks: raised(clocks, 1 << i, fence) };
      yield [`fence ${i} and the writer`, { ...own, clocks: raised(own.clocks, 1 << WRITER, fence) }];
      const left = has('disconnect a peer that does not confirm') ? linked & ~(1 << i) : linked;
      yield [`fence ${i} alone`, { ...own, linked: left }];
    }
    if ((has('fence a majority') ? MAJORITIES : SINGLES).some((set) => includes(fenced, set)))
      yield ['fenced', { phase: 'list' }];
  }

  function* writeSteps(state: State): Steps {
    const { clocks, fence, phase, writer } = state;
    const version = clocks[WRITER]! + 2;
    const write = ['start', 'confirm', 'fence'].includes(phase) ? 'overlapping' : 'later';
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
      // Only the replicas can stop a node that the flush cannot reach; see `rewriteModel`.
      const isExcepted = writer === 'missed' && result === 'old';
      const held = stored(state, set, [version, result]);
      const isBreached = writer === 'unfenced' && phase !== 'done' && content !== 'none' && base <= fence;
      yield [`append on ${set}`, { ...next, held, isBreached, write: isExcepted ? 'excepted' : write }];
    }
  }

  function* faultSteps(state: State): Steps {
    const { clocks, linked, phase } = state;
    if (state.writer === 'aware' && state.write === 'none')
      yield ['the fence lapses', { writer: 'unfenced' }];
    if (state.writer === 'unfenced') yield ['the fence is renewed', { writer: 'aware' }];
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
      isBreached: false,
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
      const hasFailed = state.isBreached && has('fail if an operation has passed a lapsed fence');
      if (!hasFailed && reads.some(([, content]) => content === 'old')) return OLD_REMAINS;
      // The unfinished delete may take effect at any time.
      const isLost = ([version, content]: Held) => content === 'none' && version !== OLD_VERSION + 4;
      return state.write === 'later' && reads.some(isLost) ? LATER_LOST : undefined;
    },
  };
}

/** The rules by which the replicas stop a proposer that has not heard of the flush. */
export const REWRITE_RULES = {
  'a promise names the fence': OLD_REMAINS,
  'grant no promise during the hold': OLD_REMAINS,
  'fail unless a majority has guarded the fence': OLD_REMAINS,
  'a promise before the fence arrived ends the guard': OLD_REMAINS,
  'a promise during a lapse ends the guard': OLD_REMAINS,
  'a restart counts as a promise': OLD_REMAINS,
} as const;

interface Acceptor {
  readonly knows: 'nothing' | 'hold' | 'fence' | 'lapsed';
  readonly hasReported: boolean;
  readonly hasPromised: boolean;
  /** As far as it can tell, it has named the fence in every promise above it. */
  readonly hasGuarded: boolean;
}

interface RewriteState {
  /** Sorted, because the replicas are symmetric. */
  readonly acceptors: readonly Acceptor[];
  readonly phase: 'hold' | 'delete' | 'succeeded';
  /** A replica promised the ballot before its report, so the ballot is not above the fence. */
  readonly isBelowFence: boolean;
  readonly isFenceNamed: boolean;
}

/**
 * A background task rewrites the old value unchanged, on a node that never hears of the flush. Each promise is a step of its own, and
 * comes before the replica stores the tombstone, which would only help. Any replica may miss the hold, lose its hold or its fence,
 * restart, and get the fence from a renewal.
 */
export function rewriteModel(without?: keyof typeof REWRITE_RULES): Model<RewriteState> {
  const has = (rule: keyof typeof REWRITE_RULES) => rule !== without;
  const hasMajority = ({ acceptors }: RewriteState, field: Exclude<keyof Acceptor, 'knows'>) =>
    acceptors.filter((each) => each[field]).length >= 2;

  function* replicaSteps(state: RewriteState, acceptor: Acceptor, i: number): Steps<RewriteState> {
    const { knows, hasReported, hasPromised, hasGuarded } = acceptor;
    const change = (fields: Partial<Acceptor>) => ({
      acceptors: replaced(state.acceptors, i, { ...acceptor, ...fields }).sort((a, b) =>
        JSON.stringify(a) < JSON.stringify(b) ? -1 : 1,
      ),
    });
    if (state.phase === 'hold' && !hasReported) {
      const holding = change({ knows: 'hold', hasReported: true, hasGuarded: true });
      yield ['a replica holds', { ...holding, isBelowFence: state.isBelowFence || hasPromised }];
    }
    if (state.phase === 'delete') yield ['a replica gets the fence', change({ knows: 'fence' })];
    if (knows === 'hold') yield ['a hold lapses', change({ knows: 'nothing' })];
    if (knows === 'fence') yield ['a fence lapses', change({ knows: 'lapsed' })];
    yield ['a restart', change({ knows: 'nothing', hasGuarded: !has('a restart counts as a promise') })];
    if (hasPromised || hasMajority(state, 'hasPromised')) return;
    if (knows === 'hold' && has('grant no promise during the hold')) return;
    const endsGuard =
      (knows === 'nothing' && has('a promise before the fence arrived ends the guard')) ||
      (knows === 'lapsed' && has('a promise during a lapse ends the guard'));
    const isFenceNamed = state.isFenceNamed || (knows === 'fence' && has('a promise names the fence'));
    const promised = change({ hasPromised: true, hasGuarded: hasGuarded && !endsGuard });
    yield [`a promise from a replica that knows ${knows}`, { ...promised, isFenceNamed }];
  }

  return {
    initial: {
      acceptors: REPLICAS.map(() => ({
        knows: 'nothing',
        hasReported: false,
        hasPromised: false,
        hasGuarded: true,
      })),
      phase: 'hold',
      isBelowFence: false,
      isFenceNamed: false,
    },
    *steps(state) {
      if (state.phase === 'succeeded') return;
      if (state.phase === 'hold' && hasMajority(state, 'hasReported'))
        yield ['the fence is chosen', { phase: 'delete' }];
      const maySucceed =
        hasMajority(state, 'hasGuarded') || !has('fail unless a majority has guarded the fence');
      if (state.phase === 'delete' && maySucceed) yield ['the flush replies OK', { phase: 'succeeded' }];
      for (const [i, acceptor] of state.acceptors.entries()) yield* replicaSteps(state, acceptor, i);
    },
    violation(state) {
      const isCarried = hasMajority(state, 'hasPromised') && !state.isBelowFence && !state.isFenceNamed;
      return state.phase === 'succeeded' && isCarried ? OLD_REMAINS : undefined;
    },
  };
}
