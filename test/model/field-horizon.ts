/**
 * The horizon of a timed hash (`src/docs/collections.md`). Commands, expiries and purges run on three fields in any order, each by any
 * clock. The hash must always look like one whose fields are deleted when they expire.
 */
import { type Model, replaced } from './search.ts';

const RETURNED = 'an expired field is visible';
const LOST = 'a field that has not expired is missing';
const MISCOUNTED = 'the size differs from the visible fields';
const EMPTY = 'a hash exists without a visible field';

/** Each rule, with the violation that follows without it. */
export const HORIZON_RULES = {
  'never lower the horizon': RETURNED,
  'reset the horizon only with the last purge': RETURNED,
  'change the TTLs of visible fields only': RETURNED,
  'store a new deadline above the horizon': LOST,
  'purge by the current value': LOST,
  'purge a hidden field before writing it': MISCOUNTED,
  'delete the key with its last visible field': EMPTY,
};

const FIELDS = [0, 1, 2];
const TIMES = [1, 2, 3];
/** In the place of a deadline. */
const [ABSENT, NO_TTL] = [0, 9];

interface State {
  readonly deadlines: readonly number[];
  readonly horizon: number;
  readonly hiddenCount: number;
  /** The fields that clients must see. */
  readonly expected: readonly boolean[];
  /** The first field was hidden in some earlier value. */
  readonly wasHidden: boolean;
}

const NO_HASH = { deadlines: FIELDS.map(() => ABSENT), horizon: 0, hiddenCount: 0 };

const isVisible = ({ deadlines, horizon }: State, field: number) => deadlines[field]! > horizon;
const isHidden = (state: State, field: number) =>
  state.deadlines[field] !== ABSENT && !isVisible(state, field);
const sizeOf = ({ deadlines, hiddenCount }: State) =>
  deadlines.filter((each) => each !== ABSENT).length - hiddenCount;

export function horizonModel(without?: keyof typeof HORIZON_RULES): Model<State> {
  const has = (rule: keyof typeof HORIZON_RULES) => rule !== without;

  function expire(state: State, cutoff: number): State {
    const passed = state.deadlines.filter((deadline) => deadline !== ABSENT && deadline <= cutoff);
    const horizon = Math.max(0, ...passed);
    if (has('never lower the horizon') && horizon <= state.horizon) return state;
    const expected = state.expected.map((is, field) => is && state.deadlines[field]! > cutoff);
    return { ...state, horizon, hiddenCount: passed.length, expected };
  }

  function purge(state: State, field: number): State {
    const hiddenCount = state.hiddenCount - Number(isHidden(state, field));
    const horizon = hiddenCount > 0 && has('reset the horizon only with the last purge') ? state.horizon : 0;
    return { ...state, deadlines: replaced(state.deadlines, field, ABSENT), horizon, hiddenCount };
  }

  function write(found: State, field: number, deadline: number): State {
    const state =
      isHidden(found, field) && has('purge a hidden field before writing it') ? purge(found, field) : found;
    return {
      ...state,
      deadlines: replaced(state.deadlines, field, deadline),
      expected: replaced(state.expected, field, deadline !== ABSENT),
    };
  }

  function* edits(state: State): Iterable<[string, State]> {
    for (const cutoff of TIMES) yield [`expire until ${cutoff}`, expire(state, cutoff)];
    if (state.wasHidden) yield ['purge 0 from an old list', purge(state, 0)];
    for (const field of FIELDS) {
      yield [`set ${field}`, write(state, field, NO_TTL)];
      yield [`delete ${field}`, write(state, field, ABSENT)];
      if (isHidden(state, field)) yield [`purge ${field}`, purge(state, field)];
      if (state.deadlines[field] === ABSENT) continue;
      if (isHidden(state, field) && has('change the TTLs of visible fields only')) continue;
      const lowest = has('store a new deadline above the horizon') ? state.horizon + 1 : 0;
      for (const deadline of [...TIMES, NO_TTL])
        yield [
          `deadline ${deadline} for ${field}`,
          { ...state, deadlines: replaced(state.deadlines, field, Math.max(deadline, lowest)) },
        ];
    }
  }

  return {
    initial: { ...NO_HASH, expected: FIELDS.map(() => false), wasHidden: false },
    *steps(state) {
      const wasHidden = state.wasHidden || (!has('purge by the current value') && isHidden(state, 0));
      for (const [name, next] of edits(state)) {
        const isDeleted =
          has('delete the key with its last visible field') &&
          !FIELDS.some((field) => isVisible(next, field));
        yield [name, { ...next, ...(isDeleted && NO_HASH), wasHidden }];
      }
    },
    violation(state) {
      const wrong = FIELDS.find((field) => isVisible(state, field) !== state.expected[field]);
      if (wrong !== undefined) return state.expected[wrong] ? LOST : RETURNED;
      if (sizeOf(state) !== state.expected.filter(Boolean).length) return MISCOUNTED;
      return sizeOf(state) === 0 && state.hiddenCount > 0 ? EMPTY : undefined;
    },
  };
}
