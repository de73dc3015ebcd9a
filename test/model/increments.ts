/**
 * The increments of a continuous backup (`src/docs/backup.md`), for one key on three replicas.
 *
 * The key's versions are, in order: a value, a tombstone, and the intent of a transaction that writes another value. Each reaches any
 * replicas in any order. Between a cut and its release, the replicas go on changing, and the follower may fail to save the increment.
 */
import { includes, type Model, replaced } from './search.ts';

export const WRONG_STATE = 'a saved moment is not the state of a majority of its views';

export const INCREMENT_RULES = {
  'a restart puts a replica out of step': WRONG_STATE,
  'removing a value puts a replica out of step': WRONG_STATE,
  'a replica that misses a release is out of step': WRONG_STATE,
  'a release clears only the notes from before the cut': WRONG_STATE,
  'a key on which the views differ stays noted': WRONG_STATE,
  'a key with an intent stays noted': WRONG_STATE,
  'an increment needs a view that is in step': WRONG_STATE,
  'a view that is out of step is compared': WRONG_STATE,
  'only the views that were read are in step afterwards': WRONG_STATE,
  'an idle poll needs a majority that is in step': WRONG_STATE,
} as const;

type Rule = keyof typeof INCREMENT_RULES;

const [NOTHING, VALUE, TOMBSTONE, INTENT] = [0, 1, 2, 3];
const REPLICAS = [0, 1, 2];
const ALL = 0b111;
const MAJORITIES = [0b011, 0b101, 0b110, ALL];

interface State {
  readonly held: readonly number[];
  /** The replicas have agreed to collect the tombstone, and accept neither it nor the value again. */
  readonly isCollected: boolean;
  readonly isCommitted: boolean;
  /** Sets of replicas. `noted` has the changes up to the open cut, and `notedSince` the later ones. */
  readonly inStep: number;
  readonly noted: number;
  readonly notedSince: number;
  /** What the follower's files say. */
  readonly saved: string;
  /** `steps` are the replicas that the release can put in step. */
  readonly cut: { readonly result: string; readonly steps: number } | undefined;
  readonly isWrong: boolean;
}

const membersOf = (set: number) => REPLICAS.filter((replica) => includes(set, 1 << replica));

export function incrementModel(without?: Rule): Model<State> {
  const follows = (rule: Rule) => rule !== without;

  function stateOf({ held, isCommitted }: State, views: number): string {
    const newest = Math.max(...membersOf(views).map((replica) => held[replica]!));
    return newest === VALUE ? 'old' : newest === INTENT && isCommitted ? 'new' : 'absent';
  }

  function store(state: State, replica: number, version: number): Partial<State> {
    const field = state.cut === undefined ? 'noted' : 'notedSince';
    return { held: replaced(state.held, replica, version), [field]: state[field] | (1 << replica) };
  }

  function outOfStep({ inStep, cut }: State, replica: number): Partial<State> {
    const others = ALL & ~(1 << replica);
    return { inStep: inStep & others, cut: cut && { ...cut, steps: cut.steps & others } };
  }

  function* replicaSteps(state: State, replica: number): Iterable<[string, Partial<State>]> {
    const { held, isCollected, noted, notedSince } = state;
    const others = ALL & ~(1 << replica);
    for (const version of isCollected ? [INTENT] : [VALUE, TOMBSTONE, INTENT])
      if (version > held[replica]!) yield [`r${replica} stores ${version}`, store(state, replica, version)];
    if (isCollected && held[replica] === TOMBSTONE)
      yield [`r${replica} collects`, { held: replaced(held, replica, NOTHING) }];
    const forgotten = { noted: noted & others, notedSince: notedSince & others };
    const restarts = follows('a restart puts a replica out of step');
    yield [`r${replica} restarts`, { ...forgotten, ...(restarts && outOfStep(state, replica)) }];
    // It has missed the delete, as during a long absence or while the slot was elsewhere.
    if (held[replica] === VALUE && membersOf(others).every((other) => held[other] === TOMBSTONE)) {
      const removal = follows('removing a value puts a replica out of step') && outOfStep(state, replica);
      yield [`r${replica} purges`, { held: replaced(held, replica, NOTHING), ...removal }];
    }
  }

  /** @param read the views that the initiator reads, which are a majority among those that it has `counted`. */
  function cutOf(state: State, counted: number, read: number, isFull: boolean): Partial<State> | undefined {
    const { held, inStep, noted, saved } = state;
    const [reference] = membersOf(isFull ? read : read & inStep);
    if (reference === undefined && follows('an increment needs a view that is in step')) return undefined;
    const differs = (views: number) =>
      membersOf(views).some((replica) => held[replica] !== held[reference ?? membersOf(read)[0]!]);
    const isCompared = follows('a view that is out of step is compared');
    const isRead = isFull || (noted & read & inStep) !== 0 || (isCompared && differs(read & ~inStep));
    const hasIntent = membersOf(read).some((replica) => held[replica] === INTENT);
    const staysNoted =
      (follows('a key on which the views differ stays noted') && differs(read)) ||
      (follows('a key with an intent stays noted') && hasIntent);
    const result = isRead ? stateOf(state, read) : saved;
    return {
      cut: {
        result,
        steps: follows('only the views that were read are in step afterwards') ? read : counted,
      },
      notedSince: isRead && staysNoted ? read : 0,
      isWrong: result !== stateOf(state, read),
    };
  }

  function* followerSteps(state: State): Iterable<[string, Partial<State>]> {
    const { cut, inStep, noted, notedSince } = state;
    if (cut === undefined) {
      for (const counted of MAJORITIES) {
        const needed = follows('an idle poll needs a majority that is in step')
          ? counted
          : counted & -counted;
        if (includes(inStep, needed) && (noted & counted) === 0)
          yield [`poll of ${counted}`, { isWrong: state.saved !== stateOf(state, counted) }];
        for (const read of MAJORITIES.filter((each) => includes(counted, each)))
          for (const isFull of [false, true]) {
            const change = cutOf(state, counted, read, isFull);
            if (change !== undefined) yield [`${isFull ? 'full' : 'cut'} of ${read} in ${counted}`, change];
          }
      }
      return;
    }
    yield ['abandon', { cut: undefined, noted: noted | notedSince, notedSince: 0 }];
    for (let released = 0; released <= ALL; released++) {
      const kept = follows('a release clears only the notes from before the cut') ? notedSince : 0;
      const missed = follows('a replica that misses a release is out of step') ? 0 : inStep & ~released;
      yield [
        `save, and release ${released}`,
        {
          cut: undefined,
          saved: cut.result,
          inStep: (cut.steps & released) | missed,
          noted: (kept & released) | ((noted | notedSince) & ~released),
          notedSince: 0,
        },
      ];
    }
  }

  return {
    initial: {
      held: [NOTHING, NOTHING, NOTHING],
      isCollected: false,
      isCommitted: false,
      inStep: 0,
      noted: 0,
      notedSince: 0,
      saved: 'absent',
      cut: undefined,
      isWrong: false,
    },
    *steps(state) {
      const holding = (version: number) => state.held.filter((held) => held === version).length;
      if (holding(TOMBSTONE) > 0 && holding(VALUE) === 0) yield ['agree to collect', { isCollected: true }];
      if (holding(INTENT) >= 2) yield ['commit', { isCommitted: true }];
      for (const replica of REPLICAS) yield* replicaSteps(state, replica);
      yield* followerSteps(state);
    },
    violation: ({ isWrong }) => (isWrong ? WRONG_STATE : undefined),
  };
}
