/**
 * Inquiries about forwarded requests (`src/docs/atomic-operations.md`). A sender forwards three requests, which arrive in any order or
 * never. The target may drop any outcome, and restart once. The sender runs a request again if it is told "never".
 */
import type { Model } from './search.ts';

const RAN_TWICE = 'a request that was reported as "never" has no effect';

/** For each rule, the invariant that fails without it. */
export const INQUIRY_RULES = {
  'an indeterminate error is not "never"': RAN_TWICE,
  'a dropped outcome is not "never"': RAN_TWICE,
  'a request that was reported as not arrived is refused': RAN_TWICE,
  'a request below one that has arrived is refused': RAN_TWICE,
  'only the current session is answered': RAN_TWICE,
  'only the current session runs': RAN_TWICE,
};

interface Request {
  readonly session: number;
  readonly number: number;
  readonly hasArrived: boolean;
  readonly hasEffect: boolean;
  readonly isDenied: boolean;
}

type Outcome = 'replied' | 'never' | 'unknown';

interface State {
  readonly requests: readonly Request[];
  /** The session that the sender uses. */
  readonly senderSession: number;
  /** The rest is the target's memory. */
  readonly session: number;
  readonly highestArrived: number;
  readonly highestFenced: number;
  /** By number. */
  readonly outcomes: Readonly<Record<number, Outcome | undefined>>;
}

type Step = readonly [string, Partial<State>];

const REQUESTS = 3;
const EMPTY_LOG = { highestArrived: 0, highestFenced: 0, outcomes: {} };

export function inquiryModel(broken?: keyof typeof INQUIRY_RULES): Model<State> {
  const holds = (rule: keyof typeof INQUIRY_RULES) => broken !== rule;
  const changed = ({ requests }: State, i: number, change: Partial<Request>) => ({
    requests: requests.map((each, j) => (j === i ? { ...each, ...change } : each)),
  });

  function* arrivals(state: State, i: number): Iterable<Step> {
    const { session, number } = state.requests[i]!;
    if (session !== state.session && holds('only the current session runs')) return;
    if (number <= state.highestArrived && holds('a request below one that has arrived is refused')) return;
    const end = (outcome: Outcome, hasEffect: boolean) => ({
      ...changed(state, i, { hasArrived: true, hasEffect }),
      highestArrived: number,
      outcomes: { ...state.outcomes, [number]: outcome },
    });
    yield [`${i} fails definitely`, end('never', false)];
    if (number <= state.highestFenced && holds('a request that was reported as not arrived is refused'))
      return;
    yield [`${i} succeeds`, end('replied', true)];
    yield [`${i} times out`, end(holds('an indeterminate error is not "never"') ? 'unknown' : 'never', true)];
  }

  function* inquiries(state: State, i: number): Iterable<Step> {
    const { session, number } = state.requests[i]!;
    if (session !== state.session && holds('only the current session is answered')) return;
    const denied = changed(state, i, { isDenied: true });
    const dropped = holds('a dropped outcome is not "never"') ? 'unknown' : 'never';
    if (number > state.highestArrived)
      yield [`${i} is fenced`, { ...denied, highestFenced: Math.max(state.highestFenced, number) }];
    else if ((state.outcomes[number] ?? dropped) === 'never') yield [`${i} is reported as "never"`, denied];
  }

  return {
    initial: { requests: [], senderSession: 0, session: 0, ...EMPTY_LOG },
    *steps(state) {
      const { requests, senderSession: session, outcomes } = state;
      if (requests.length < REQUESTS) {
        const number = requests.filter((each) => each.session === session).length + 1;
        const request = { session, number, hasArrived: false, hasEffect: false, isDenied: false };
        yield [`${requests.length} is sent`, { requests: [...requests, request] }];
      }
      if (state.session === 0) yield ['the target restarts', { session: 1, ...EMPTY_LOG }];
      if (session !== state.session) yield ['the sender opens a session', { senderSession: state.session }];
      for (const [i, { number, hasArrived }] of requests.entries()) {
        if (!hasArrived) yield* arrivals(state, i);
        yield* inquiries(state, i);
        if (outcomes[number] !== undefined)
          yield [`outcome ${number} is dropped`, { outcomes: { ...outcomes, [number]: undefined } }];
      }
    },
    violation: ({ requests }) =>
      requests.some(({ isDenied, hasEffect }) => isDenied && hasEffect) ? RAN_TWICE : undefined,
  };
}
