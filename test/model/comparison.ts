/**
 * The keys that one comparison confirms have had their states at one instant (`src/docs/quorums.md`). Three replicas hold two keys. The
 * first may be set, deleted or expired, and its tombstones collected or brought back. The second is only overwritten. A key's state is the
 * newest record that a majority has reached. No step takes any particular time.
 */
import { type Model, replaced } from './search.ts';

export const ONE_INSTANT = 'the keys had the returned states at one instant';

/** For each rule, the scenario that fails without it. */
export const COMPARISON_RULES = {
  'the coordinator checks a value again': 'an overwrite',
  'the coordinator checks an absent key again': 'a delete',
  'the watermark of a missing record is unchanged': 'a delete',
  'the watermark of a tombstone is unchanged': 'an old tombstone',
  'the value has not reached its deadline': 'a deadline',
  'the peer confirms all keys in one step': 'an overwrite',
} as const;

type Rule = keyof typeof COMPARISON_RULES;

/** The first key's records, in the order of their versions. An expired form has the time of its value. */
const [NONE, OLD_TOMBSTONE, VALUE, EXPIRED, NEW_VALUE, DELETED] = [0, 1, 2, 3, 4, 5];
const TIMES = [0, 1, 2, 2, 3, 4];
/** The second key has the versions from 0 to this. */
const LAST = 2;
const [COORDINATOR, PEER] = [0, 1];
const REPLICAS = [COORDINATOR, PEER, 2];

interface Scenario {
  /** The first key's records that may be written. */
  readonly records: readonly number[];
  /** All clocks agree on the value's deadline. Otherwise a fast clock or an eviction may expire it at any time. */
  readonly hasDeadline?: boolean;
}

export const COMPARISON_SCENARIOS = {
  'an overwrite': { records: [VALUE, NEW_VALUE] },
  'a delete': { records: [VALUE, DELETED] },
  'an early expiry': { records: [VALUE, EXPIRED] },
  'a deadline': { records: [VALUE, EXPIRED], hasDeadline: true },
  'an old tombstone': { records: [OLD_TOMBSTONE, VALUE, EXPIRED] },
} satisfies Record<string, Scenario>;

/** What a replica holds, or the coordinator has listed. */
interface Held {
  readonly first: number;
  readonly second: number;
  readonly watermark: number;
}

interface State {
  readonly replicas: readonly Held[];
  /** The tombstone that all replicas have agreed to collect. Each does so when it likes. */
  readonly collectable: number;
  /** The first key's state. */
  readonly committed: number;
  readonly isDue: boolean;
  readonly listed: Held | undefined;
  readonly stage: 'idle' | 'sent' | 'half confirmed' | 'confirmed' | 'returned';
}

type Step = readonly [string, Partial<State>];

const isValue = (record: number) => record === VALUE || record === NEW_VALUE;
const medianOf = (versions: number[]) => versions.toSorted((a, b) => a - b)[1]!;

export function comparisonModel({ records, hasDeadline }: Scenario, broken?: Rule): Model<State> {
  const holds = (rule: Rule) => broken !== rule;

  function changed(state: State, i: number, change: Partial<Held>): Partial<State> {
    const replicas = replaced(state.replicas, i, { ...state.replicas[i]!, ...change });
    return { replicas, committed: Math.max(state.committed, medianOf(replicas.map(({ first }) => first))) };
  }

  function* replicaSteps(state: State, i: number): Iterable<Step> {
    const { first, second, watermark } = state.replicas[i]!;
    const { collectable } = state;
    for (const next of records.filter((each) => each > first)) {
      const isWrite = next !== EXPIRED && TIMES[next]! > TIMES[collectable]!;
      const isRepair = next === OLD_TOMBSTONE || state.replicas.some((each) => each.first === next);
      const isExpiry = next === EXPIRED && first === VALUE && (state.isDue || !hasDeadline);
      const isLate = isValue(next) && TIMES[next]! <= watermark;
      if ((isWrite || isRepair || isExpiry) && !isLate)
        yield [`${i} stores ${next}`, changed(state, i, { first: next })];
    }
    if (first !== NONE && first === collectable)
      yield [`${i} collects ${first}`, changed(state, i, { first: NONE, watermark: TIMES[first]! })];
    for (let next = second + 1; next <= LAST; next++)
      yield [`${i} stores ${next} in the second key`, changed(state, i, { second: next })];
  }

  function isStillHeld({ replicas, listed, isDue }: State): boolean {
    const { first, second, watermark } = replicas[COORDINATOR]!;
    if (holds('the coordinator checks a value again') && second !== listed!.second) return false;
    if (isValue(listed!.first))
      return (
        (first === listed!.first || !holds('the coordinator checks a value again')) &&
        (!isDue || !holds('the value has not reached its deadline'))
      );
    const isMissing = listed!.first === NONE;
    return (
      (first === listed!.first || !holds('the coordinator checks an absent key again')) &&
      (watermark === listed!.watermark ||
        !holds(`the watermark of a ${isMissing ? 'missing record' : 'tombstone'} is unchanged`))
    );
  }

  function* readSteps(state: State): Iterable<Step> {
    const { stage, listed, replicas } = state;
    if (listed === undefined) return yield ['listed', { stage: 'sent', listed: replicas[COORDINATOR] }];
    const { first, second, watermark } = replicas[PEER]!;
    const hasFirst = first === listed.first && (isValue(first) || watermark === listed.watermark);
    const hasSecond = second === listed.second;
    if (stage === 'sent' && hasFirst && !holds('the peer confirms all keys in one step'))
      yield ['half confirmed', { stage: 'half confirmed' }];
    if (hasSecond && (stage === 'half confirmed' || (stage === 'sent' && hasFirst)))
      yield ['confirmed', { stage: 'confirmed' }];
    if (stage === 'confirmed' && isStillHeld(state)) yield ['returned', { stage: 'returned' }];
  }

  function isListedState({ listed, committed, isDue, replicas }: State): boolean {
    if (listed?.second !== medianOf(replicas.map(({ second }) => second))) return false;
    const exists = isValue(committed) && !isDue;
    return isValue(listed.first) ? exists && committed === listed.first : !exists;
  }

  return {
    initial: {
      replicas: REPLICAS.map(() => ({ first: NONE, second: 0, watermark: 0 })),
      collectable: NONE,
      committed: NONE,
      isDue: false,
      listed: undefined,
      stage: 'idle',
    },
    *steps(state) {
      // The read has its instant, so no further step can make it wrong.
      if (isListedState(state)) return;
      const { first } = state.replicas[COORDINATOR]!;
      if (
        first > state.collectable &&
        !isValue(first) &&
        state.replicas.every((each) => each.first === first)
      )
        yield ['the digests agree', { collectable: first }];
      if (hasDeadline && !state.isDue) yield ['the deadline passes', { isDue: true }];
      for (const i of REPLICAS) yield* replicaSteps(state, i);
      yield* readSteps(state);
    },
    violation: ({ stage }) => (stage === 'returned' ? ONE_INSTANT : undefined),
  };
}
