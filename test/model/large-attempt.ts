/**
 * The rounds of a large attempt (`src/docs/large-transactions.md`), on two linearizable registers. The transaction reads key 0 and writes
 * key 1. If it finds the value {@link CONSUMED}, it writes both. It may observe key 0 in any round, lock it later, and lock it again after
 * a plain write. Claims are advisory, so the model has none. A run may find that the attempt has dropped the values, and read them again.
 *
 * As in `unlocked-reads.ts`, the state lists every serial history that explains the replies so far. In those, a value expires on time,
 * with one exception: it may outlive its expiry while an old request has it locked.
 */
import { type Model, replaced } from './search.ts';

const SERIAL = 'some serial order explains all replies';
const KEPT = 'a value that an old request has acquired does not expire before its run';

/** For each rule, the scenario and the invariant that fail without it. */
export const LARGE_RULES = {
  'all keys are validated again after a new lock': ['plain writes', SERIAL],
  'a run counts only if later locks find the states that it saw': ['plain writes', SERIAL],
  'a dropped value is compared by its version': ['plain writes', SERIAL],
  'a run that writes an observed key does not count': ['plain writes', SERIAL],
  'an absent key whose watermark has moved gets a lock': ['plain writes', SERIAL],
  'a young request evaluates expiry after each new key': ['expiry', SERIAL],
  'an old request evaluates expiry as of the moment when it became old': ['expiry', SERIAL],
  'only a locked value outlives its expiry': ['expiry', SERIAL],
  'an expiring key gets a lock': ['expiry', KEPT],
  'an old request evaluates no later expiry': ['expiry', KEPT],
} as const;

type Rule = keyof typeof LARGE_RULES;

const [ABSENT, CONSUMED, LEASED, RESULT, FIRST_WRITTEN] = [0, 1, 2, 3, 4];

export const LARGE_SCENARIOS = {
  'plain writes': { value: ABSENT, writes: 4 },
  expiry: { value: LEASED, writes: 2 },
} as const;

interface Cell {
  /** Under an intent, the previous value. */
  readonly value: number;
  /** Counts the plain writes, which make it 0 again if they are collected. */
  readonly version: number;
  readonly watermark: number;
  readonly hasIntent: boolean;
}

/** The two values, and then the two that the transaction saw, if it has taken effect. */
type History = readonly number[];

interface State {
  readonly cells: readonly Cell[];
  /** What the attempt has found. With an intent, the key was locked. */
  readonly held: readonly (Cell | null)[];
  readonly seen: readonly number[] | null;
  /** If the run has read its values again: what the attempt kept of them. */
  readonly kept: readonly number[] | null;
  /** The run saw the value that expires, and has needed no further lock. It then counts, even if that value is due by now. */
  readonly isFinal: boolean;
  /** Null outside validation. */
  readonly valid: readonly boolean[] | null;
  /** The keys that a broken attempt does not validate again. */
  readonly trusted: readonly boolean[];
  readonly histories: readonly History[];
  readonly writes: number;
  readonly isOld: boolean;
  /** Whether the expiry time has passed, and how old the request was then. */
  readonly due: 'no' | 'young' | 'old';
  /** The value of key 0 was acquired, was live when the request was old, and has not been overwritten. */
  readonly isOwed: boolean;
  readonly isCommitted: boolean;
}

type Step = readonly [string, Partial<State>];

const KEYS = [0, 1];
const NONE = [false, false];
const withoutLease = (history: History) => (history[0] === LEASED ? replaced(history, 0, ABSENT) : history);

/** Adds the histories in which the transaction takes effect now, or an overdue value expires. */
function extended({ histories, due, cells }: State): History[] {
  const all = new Map(histories.map((history) => [history.join(), history]));
  for (const history of all.values()) {
    const [x, y] = history as [number, number];
    const next = history.length === 2 ? [[x === CONSUMED ? RESULT : x, RESULT, x, y]] : [];
    for (const each of due === 'no' ? next : [...next, withoutLease(history)]) all.set(each.join(), each);
  }
  const mayOutlive = due === 'no' || (due === 'old' && cells[0]!.hasIntent);
  return [...all.keys()]
    .sort()
    .map((name) => all.get(name)!)
    .filter((history) => mayOutlive || history[0] !== LEASED);
}

export function largeModel(scenario: { value: number; writes: number }, broken?: Rule): Model<State> {
  const holds = (rule: Rule) => broken !== rule;
  /** What a single-key step finds. An intent never expires. */
  const found = ({ cells, due }: State, key: number): Cell => {
    const cell = cells[key]!;
    return cell.value === LEASED && due !== 'no' && !cell.hasIntent ? { ...cell, value: ABSENT } : cell;
  };
  const readAgain = (state: State, key: number): Cell =>
    holds('only a locked value outlives its expiry') ? found(state, key) : state.cells[key]!;

  function* otherSteps(state: State, key: number): Iterable<Step> {
    const { cells, histories, writes } = state;
    const cell = cells[key]!;
    const write = (value: number) => ({
      cells: replaced(cells, key, { ...cell, value, version: writes + 1, hasIntent: false }),
      histories: histories.map((history) => replaced(history, key, value)),
      writes: writes + 1,
      isOwed: state.isOwed && key !== 0,
    });
    if (writes < scenario.writes) {
      if (key === 1 || cell.version === 0)
        yield [`set ${key}`, write(key === 0 ? CONSUMED : FIRST_WRITTEN + writes)];
      if (key === 0 && cell.value !== ABSENT) yield [`delete ${key}`, write(ABSENT)];
    }
    if (cell.hasIntent) return;
    const { value } = found(state, key);
    yield [`get ${key}`, { histories: histories.filter((history) => history[key] === value) }];
    if (cell.value === ABSENT && cell.version > 0)
      yield [
        `collect ${key}`,
        { cells: replaced(cells, key, { ...cell, version: 0, watermark: cell.version }) },
      ];
  }

  function* acquiringSteps(state: State, key: number): Iterable<Step> {
    const cell = found(state, key);
    const held = state.held[key]!;
    const mayObserve =
      cell.value !== LEASED ||
      !holds('an expiring key gets a lock') ||
      !holds('only a locked value outlives its expiry');
    if (key === 0 && held === null && mayObserve)
      yield [`observe ${key}`, { held: replaced(state.held, key, cell) }];
    if (cell.hasIntent || held?.hasIntent) return;
    const intent = { ...cell, hasIntent: true };
    yield [
      `lock ${key}`,
      { held: replaced(state.held, key, intent), cells: replaced(state.cells, key, intent), isFinal: false },
    ];
  }

  /** The states at the start of a round. */
  function statesOf({ held, due, isOld }: State): number[] {
    let isExpired = due === 'young' || (due === 'old' && !holds('an old request evaluates no later expiry'));
    if (!isOld && !holds('a young request evaluates expiry after each new key')) isExpired = false;
    if (isOld && !holds('an old request evaluates expiry as of the moment when it became old'))
      isExpired = false;
    return held.map((cell) => (cell!.value === LEASED && isExpired ? ABSENT : cell!.value));
  }

  function* roundSteps(state: State): Iterable<Step> {
    const { held, seen, kept, trusted } = state;
    if (held.includes(null)) return;
    const states = statesOf(state);
    const versions = states.map((value, key) =>
      value === ABSENT ? -1 : holds('a dropped value is compared by its version') ? held[key]!.version : 0,
    );
    const reloaded = states.map((value, key) => (value === ABSENT ? value : readAgain(state, key).value));
    const isFinal = states[0] === LEASED && held[1]!.hasIntent;
    yield ['run', { seen: states, kept: null, isFinal }];
    yield ['run on reloaded values', { seen: reloaded, kept: versions, isFinal }];
    if (seen === null) return;
    const isSame = kept === null ? seen.join() === states.join() : kept.join() === versions.join();
    if (!isSame && !state.isFinal && holds('a run counts only if later locks find the states that it saw'))
      return;
    const isCovered = held[1]!.hasIntent && (seen[0] !== CONSUMED || held[0]!.hasIntent);
    if (isCovered || !holds('a run that writes an observed key does not count'))
      yield ['begin to validate', { valid: trusted }];
  }

  function isValid(state: State, key: number): boolean {
    const first = state.held[key]!;
    const second = readAgain(state, key);
    if (first.hasIntent) return second.hasIntent;
    const hasMoved = first.value === ABSENT && first.watermark !== second.watermark;
    if (hasMoved && holds('an absent key whose watermark has moved gets a lock')) return false;
    return first.value === second.value && first.version === second.version;
  }

  function* validationSteps(state: State, valid: readonly boolean[]): Iterable<Step> {
    const { held, seen, histories, cells } = state;
    const trusted = holds('all keys are validated again after a new lock') ? NONE : valid;
    for (const key of KEYS.filter((each) => !valid[each]))
      yield isValid(state, key)
        ? [`validate ${key}`, { valid: replaced(valid, key, true) }]
        : [`lose ${key}`, { valid: null, isFinal: false, trusted, held: replaced(held, key, null) }];
    if (valid.includes(false)) return;
    // A release needs an intent. Where a plain write has replaced that, the histories have its value already.
    const written = seen![0] === CONSUMED ? KEYS : [1];
    const isLost = written.some((key) => !held[key]!.hasIntent && cells[key]!.value === seen![key]);
    const explaining = histories.filter((history) => history.slice(2).join() === seen!.join());
    yield ['commit', { isCommitted: true, histories: isLost ? [] : explaining }];
  }

  function* allSteps(state: State): Iterable<Step> {
    const { isOld, due, valid } = state;
    if (scenario.value === LEASED && !isOld) yield ['the request becomes old', { isOld: true }];
    if (scenario.value === LEASED && due === 'no') {
      const isOwed = isOld && state.held[0]?.value === LEASED && state.cells[0]!.value === LEASED;
      const histories =
        isOld && state.cells[0]!.hasIntent ? state.histories : state.histories.map(withoutLease);
      yield ['the expiry time passes', { due: isOld ? 'old' : 'young', isOwed, histories }];
    }
    for (const key of KEYS) yield* otherSteps(state, key);
    if (valid !== null) return yield* validationSteps(state, valid);
    for (const key of KEYS) yield* acquiringSteps(state, key);
    yield* roundSteps(state);
  }

  const empty: Cell = { value: ABSENT, version: 0, watermark: 0, hasIntent: false };
  const initial: State = {
    cells: [{ ...empty, value: scenario.value }, empty],
    held: [null, null],
    seen: null,
    kept: null,
    isFinal: false,
    valid: null,
    trusted: NONE,
    histories: [[scenario.value, ABSENT]],
    writes: 0,
    isOld: false,
    due: 'no',
    isOwed: false,
    isCommitted: false,
  };
  return {
    initial: { ...initial, histories: extended(initial) },
    *steps(state) {
      if (state.isCommitted) return;
      for (const [name, change] of allSteps(state))
        yield [name, change.histories ? { ...change, histories: extended({ ...state, ...change }) } : change];
    },
    violation({ histories, isOwed, isCommitted, seen }) {
      if (histories.length === 0) return SERIAL;
      return isCommitted && isOwed && seen![0] !== LEASED ? KEPT : undefined;
    },
  };
}
