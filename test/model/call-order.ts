/**
 * A model of three atomic operations that one client pipelines on a key (`src/docs/atomic-operations.md`). Each evaluation may change the
 * key or leave it as it is. A round's attempts run in order on one node, even long after the client has left that node. A fault is a
 * transient or indeterminate error, a wait for a transaction, a lost reply, a timeout, or a node that forgets a round. One of the calls may be
 * a read, whose result may be too long for a receipt. It is then sent again without an id.
 */
import { includes, type Model, replaced } from './search.ts';

const ORDER = 'two calls take effect out of order';
const RESULT = 'a call has another effect than its result says';
const OVERTAKEN = 'a call fails because a later one has overtaken it';

export const CALL_ORDER_RULES = {
  'begin a round only when no attempt is in flight': ORDER,
  'resend in the order of the calls': OVERTAKEN,
  'leave a node with all later attempts': OVERTAKEN,
  'fail a call that was overtaken': ORDER,
  'skip the attempts behind a failed one': OVERTAKEN,
  'skip the attempts behind one that waits for a transaction': ORDER,
  'keep a round while an attempt waits for a transaction': ORDER,
  'write only if the previous attempt has a receipt': ORDER,
  'leave no receipt either without that one': ORDER,
  'leave a receipt for a retry that changes nothing': RESULT,
} as const;

export const WITHOUT_ID_RULES = {
  'begin a round for a call without an id': ORDER,
  'end the round after it': ORDER,
} as const;

export const READ_RULES = {
  'answer the retry of a read from its receipt': ORDER,
  'leave a receipt for a retry that gives up': ORDER,
  'write nothing behind that receipt': ORDER,
  'let a read in doubt start over only if no later write was sent': ORDER,
  'end the round after it': ORDER,
} as const;

type Rule = keyof typeof CALL_ORDER_RULES | keyof typeof WITHOUT_ID_RULES | keyof typeof READ_RULES;

const NONE = -1;
/** The receipt of a read that has given up. */
const GAVE_UP = -1;

/** A number is the set of the changes that the key has after the evaluation. */
type Reply = number | 'not run' | 'indeterminate' | 'too long' | 'refused';

interface Call {
  readonly phase: 'waiting' | 'sent' | 'done' | 'failed' | 'unknown';
  readonly isInDoubt: boolean;
  /** On its way while the call is `sent`, and its result once it is `done`. */
  readonly reply: Reply | null;
}

interface Attempt {
  readonly call: number;
  readonly hasId: boolean;
  readonly isRetry: boolean;
  /** The call before it in its round. */
  readonly previous: number;
  /** The client still waits for its reply. */
  readonly isAwaited: boolean;
  readonly isDisplaced: boolean;
}

interface Round {
  readonly attempts: readonly Attempt[];
  /** As far as the node remembers: the lowest call that has failed, and the set of those that wait for a transaction. */
  readonly failedAt: number | null;
  readonly displaced: number;
}

interface State {
  readonly calls: readonly Call[];
  readonly rounds: readonly Round[];
  /** The latest call of the last round, while more may join that round. */
  readonly joinsBehind: number | null;
  readonly lastSucceeded: number;
  readonly lastSent: number;
  /** The call that has no request id, and so no place in a round. */
  readonly withoutId: number;
  readonly changes: number;
  readonly receipts: readonly (number | null)[];
  readonly faultsLeft: number;
  /** A node has forgotten a round, or a reply was lost after a later one had arrived. An overtaken call must then fail. */
  readonly mayOvertake: boolean;
  readonly broken: string | null;
}

const WAITING: Call = { phase: 'waiting', isInDoubt: false, reply: null };
const IN_DOUBT: Call = { phase: 'waiting', isInDoubt: true, reply: null };

type Steps = ReturnType<Model<State>['steps']>;

export interface CallOrderOptions {
  readonly faults: number;
  readonly withoutId?: number;
  /** The call that is a read. */
  readonly read?: number;
}

export function callOrderModel(options: CallOrderOptions, without?: Rule): Model<State> {
  const { faults, read } = options;

  function* send(state: State, id: number): Steps {
    const { calls, rounds, joinsBehind } = state;
    const call = calls[id]!;
    const isNext = calls.findIndex(({ phase }) => phase === 'waiting') === id;
    if (!isNext && without !== 'resend in the order of the calls') return;
    const isAlone = id === state.withoutId;
    const joins = joinsBehind !== null && (!isAlone || without === 'begin a round for a call without an id');
    const isIdle = calls.every(({ phase }) => phase !== 'sent');
    if (!joins && !isIdle && without !== 'begin a round only when no attempt is in flight') return;
    if (id < state.lastSucceeded && without !== 'fail a call that was overtaken') {
      const broken = state.mayOvertake ? null : OVERTAKEN;
      return yield [`${id} is overtaken`, { calls: replaced(calls, id, givenUp(call)), broken }];
    }
    const isFirst = !joins || isIdle;
    const previous = isFirst ? NONE : joinsBehind;
    const attempt = {
      call: id,
      hasId: !isAlone,
      isRetry: call.isInDoubt,
      previous,
      isAwaited: true,
      isDisplaced: false,
    };
    const unfinished = rounds.filter(({ attempts }) => attempts.length > 0);
    const last = rounds.at(-1)!;
    const sent = {
      calls: replaced<Call>(calls, id, { ...call, phase: 'sent' }),
      rounds: isFirst
        ? [...unfinished, { attempts: [attempt], failedAt: null, displaced: 0 }]
        : rounds.with(-1, { ...last, attempts: [...last.attempts, attempt] }),
      lastSent: Math.max(state.lastSent, id),
      joinsBehind: !isAlone ? id : without === 'end the round after it' ? previous : null,
    };
    yield [`send ${id}`, sent];
  }

  function* receive(state: State, id: number): Steps {
    const { calls, rounds, lastSucceeded, faultsLeft, mayOvertake } = state;
    const call = calls[id]!;
    const inDoubt = (other: number): Call =>
      other !== state.withoutId ? IN_DOUBT : other === read ? WAITING : givenUp(IN_DOUBT);
    const mayStartOver =
      state.lastSent === id || without === 'let a read in doubt start over only if no later write was sent';
    const to = (next: Call) => ({ calls: replaced(calls, id, next) });
    if (call.reply === 'not run')
      yield [`${id} must repeat`, { ...to({ ...call, phase: 'waiting', reply: null }), joinsBehind: null }];
    else if (call.reply === 'too long' || (call.reply === 'refused' && mayStartOver))
      yield [`${id} drops its id`, { ...to(WAITING), joinsBehind: null, withoutId: id }];
    else if (call.reply === 'refused')
      yield [`${id} has no receipt`, { ...to(givenUp(WAITING)), joinsBehind: null }];
    else if (call.reply === 'indeterminate')
      yield [`${id} is in doubt`, { ...to(inDoubt(id)), joinsBehind: null }];
    else if (call.reply !== null) {
      const succeeded = call.isInDoubt ? lastSucceeded : Math.max(lastSucceeded, id);
      yield [`${id} succeeds`, { ...to({ ...call, phase: 'done' }), lastSucceeded: succeeded }];
    }
    if (faultsLeft === 0) return;
    const abandon = (isLeft: (call: number) => boolean, next: (call: number) => Call) => ({
      calls: calls.map((each, i) => (each.phase === 'sent' && isLeft(i) ? next(i) : each)),
      rounds: rounds.map((round) => ({
        ...round,
        attempts: round.attempts.map((each) => (isLeft(each.call) ? { ...each, isAwaited: false } : each)),
      })),
      faultsLeft: faultsLeft - 1,
    });
    const isOwn = (other: number) => other === id;
    yield [`${id} times out`, abandon(isOwn, () => givenUp(IN_DOUBT))];
    const isLost =
      without === 'leave a node with all later attempts' ? isOwn : (other: number) => other >= id;
    const lost = { joinsBehind: null, mayOvertake: mayOvertake || id < lastSucceeded };
    yield [`${id} loses its reply`, { ...abandon(isLost, inDoubt), ...lost }];
  }

  function* evaluate(state: State, at: number, attempt: Attempt): Steps {
    const { calls, rounds, changes, receipts, faultsLeft } = state;
    const { call: id, hasId, isRetry, previous } = attempt;
    const [round, bit] = [rounds[at]!, 1 << id];
    const attempts = round.attempts.filter((each) => each !== attempt);
    const answer = (reply: Reply): Partial<State> => ({
      calls: attempt.isAwaited ? replaced(calls, id, { ...calls[id]!, reply }) : calls,
      rounds: replaced(rounds, at, {
        attempts,
        failedAt: typeof reply === 'string' && hasId ? Math.min(round.failedAt ?? id, id) : round.failedAt,
        displaced: round.displaced & ~bit,
      }),
    });
    const recorded = (result: number) => ({
      ...answer(result),
      receipts: hasId ? replaced(receipts, id, result) : receipts,
    });

    if (faultsLeft > 0) {
      const fault = { faultsLeft: faultsLeft - 1 };
      yield [`${id} fails`, { ...answer('not run'), ...fault }];
      if (id === read && isRetry) yield [`${id} is refused`, { ...answer('refused'), ...fault }];
      const displaced = {
        ...round,
        attempts: round.attempts.map((each) => (each === attempt ? { ...each, isDisplaced: true } : each)),
        displaced: round.displaced | (hasId ? bit : 0),
      };
      if (!attempt.isDisplaced)
        yield [`${id} meets an intent`, { rounds: replaced(rounds, at, displaced), ...fault }];
    }
    const ignoresReceipt =
      !hasId || (id === read && without === 'answer the retry of a read from its receipt');
    const receipt = ignoresReceipt ? null : receipts[id]!;
    if (receipt !== null)
      return yield [`${id} finds its receipt`, answer(receipt === GAVE_UP ? 'too long' : receipt)];
    const isBehindFailed = (round.failedAt ?? id) < id && without !== 'skip the attempts behind a failed one';
    const isBehindDisplaced =
      round.displaced % bit > 0 && without !== 'skip the attempts behind one that waits for a transaction';
    if (hasId && (isBehindFailed || isBehindDisplaced)) return yield [`${id} is skipped`, answer('not run')];

    const isBehindGaveUp = receipts[previous] === GAVE_UP && without !== 'write nothing behind that receipt';
    const followsReceipt = previous === NONE || !hasId || (receipts[previous] !== null && !isBehindGaveUp);
    const mayWrite = followsReceipt || without === 'write only if the previous attempt has a receipt';
    const changed = { changes: changes | bit, broken: includes(changes, bit) ? RESULT : null };
    const written = id === read ? recorded(changes) : { ...recorded(changes | bit), ...changed };
    if (mayWrite) yield [`${id} writes the record`, written];
    else yield [`${id} would write, and is skipped`, answer('not run')];
    if (mayWrite && faultsLeft > 0) {
      const unconfirmed = { ...answer('indeterminate'), faultsLeft: faultsLeft - 1 };
      yield [`${id} writes the record unconfirmed`, { ...written, ...unconfirmed }];
    }
    if (id === read && hasId) {
      const isRecorded = isRetry && without !== 'leave a receipt for a retry that gives up';
      const gaveUp = { ...(isRecorded && recorded(GAVE_UP)), ...answer('too long') };
      if (mayWrite || !isRecorded) yield [`${id} gives up`, gaveUp];
    }
    if (!isRetry || without === 'leave a receipt for a retry that changes nothing')
      yield [`${id} changes nothing`, answer(changes)];
    // A first attempt's receipt is stored only if another operation of its batch writes.
    if (mayWrite || (!isRetry && without === 'leave no receipt either without that one'))
      yield [`${id} changes nothing, with a receipt`, recorded(changes)];
  }

  function* steps(state: State): Steps {
    const { calls, rounds, faultsLeft } = state;
    for (const [id, { phase }] of calls.entries()) {
      if (phase === 'waiting') yield* send(state, id);
      if (phase === 'sent') yield* receive(state, id);
    }
    for (const [at, round] of rounds.entries()) {
      const head = round.attempts.find(({ isDisplaced }) => !isDisplaced);
      for (const attempt of round.attempts)
        if (attempt === head || attempt.isDisplaced) yield* evaluate(state, at, attempt);
      const isKept =
        round.displaced > 0 && without !== 'keep a round while an attempt waits for a transaction';
      if (faultsLeft === 0 || isKept || (round.failedAt === null && round.displaced === 0)) continue;
      const forgotten = replaced(rounds, at, { ...round, failedAt: null, displaced: 0 });
      yield ['a node forgets a round', { rounds: forgotten, mayOvertake: true, faultsLeft: faultsLeft - 1 }];
    }
  }

  return {
    initial: {
      calls: Array(3).fill(WAITING),
      rounds: [],
      joinsBehind: null,
      lastSucceeded: NONE,
      lastSent: NONE,
      withoutId: options.withoutId ?? NONE,
      changes: 0,
      receipts: [null, null, null],
      faultsLeft: faults,
      mayOvertake: false,
      broken: null,
    },
    steps,
    violation,
  };
}

function givenUp({ isInDoubt }: Call): Call {
  return { phase: isInDoubt ? 'unknown' : 'failed', isInDoubt, reply: null };
}

/** A call whose outcome is unknown may take effect after later calls, but not before earlier ones that succeed. */
function violation({ calls, changes, broken }: State): string | undefined {
  let earlierChanges = 0;
  for (const [id, { phase, reply }] of calls.entries()) {
    const bit = 1 << id;
    if (phase === 'failed' && includes(changes, bit)) return RESULT;
    if (phase !== 'done') continue;
    const seen = reply as number;
    if ((seen & bit) !== (changes & bit)) return RESULT;
    if (seen >= 2 * bit || !includes(seen, earlierChanges)) return ORDER;
    earlierChanges |= seen & bit;
  }
  return broken ?? undefined;
}
