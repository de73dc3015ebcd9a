/** Models of `expired` events (`src/docs/expiry.md`), for one value and one node with a subscriber. Sets of replicas are bit masks. */
import { includes, type Model, replaced } from './search.ts';

const FALSE_EVENT = 'a renewed key is reported as expired';
const LOST = 'an expiry has no event';
const REPEATED = 'one expiry has two events';
const OVERTAKEN = 'the event of a write comes before the expiry that it followed';

/** Each rule, with the violation that follows without it. */
export const EXPIRY_RULES = {
  'wait for a majority': FALSE_EVENT,
  'report after the commit': FALSE_EVENT,
  'report only with a vote': FALSE_EVENT,
  'report a late plain write': LOST,
  'do not report a late proposal': FALSE_EVENT,
  'hold the reply until the event is published': OVERTAKEN,
};

/** `promised` blocks the expired form. A `restored` replica has an old copy of the value, and no vote. */
type Held = 'value' | 'promised' | 'queued' | 'expired' | 'restored' | 'renewed' | 'written';

interface State {
  readonly isLate: boolean;
  readonly held: readonly Held[];
  /** The replicas that have promised the renewal with the value as its base. With a majority, it can commit. */
  readonly promises: number;
  /** The replicas that stored the plain write before the deadline. */
  readonly inTime: number;
  readonly reported: number;
  readonly counted: number;
  /** The plain write has published its own event, and no `expired` came before. */
  readonly isWriteFirst: boolean;
}

const isMajority = (set: number) => (set & (set - 1)) !== 0;
const setOf = <T>(items: readonly T[], test: (item: T) => boolean) =>
  items.reduce((set, item, i) => (test(item) ? set | (1 << i) : set), 0);

/**
 * Three replicas hold the value. Each may replace it with its expired form. Meanwhile an atomic operation renews it by a clock that may be
 * slow, a plain write replaces it, and a replica may lose its log's tail or its disk.
 */
export function expiryModel(without?: keyof typeof EXPIRY_RULES): Model<State> {
  const hasEvent = ({ counted }: State) =>
    without === 'wait for a majority' ? counted !== 0 : isMajority(counted);

  function* stepsOf(i: number, state: State): ReturnType<Model<State>['steps']> {
    const { isLate, held, promises, inTime, reported, counted } = state;
    const bit = 1 << i;
    const become = (to: Held, reports: boolean, more?: Partial<State>) =>
      [
        `${i}: ${to}`,
        { held: replaced(held, i, to), reported: reports ? reported | bit : reported, ...more },
      ] as const;
    const now = held[i];
    const isOverdue = isLate && (now === 'value' || now === 'promised');
    if (includes(reported, bit)) yield [`${i} is counted`, { counted: counted | bit }];
    if (now === 'restored') return yield become(now, isLate && without === 'report only with a vote');
    if (now === 'queued') return yield* [become('expired', true), become('value', false)];
    if (now === 'written') return;
    if (now === 'value') yield become('promised', false, { promises: promises | bit });
    if (now === 'value' && isLate) yield become('queued', without === 'report after the commit');
    if (now === 'promised') yield become('restored', false);
    if (isMajority(promises))
      yield become('renewed', isOverdue && without === 'do not report a late proposal');
    yield become('written', isOverdue && without !== 'report a late plain write', {
      inTime: isLate ? inTime : inTime | bit,
    });
  }

  return {
    initial: {
      isLate: false,
      held: ['value', 'value', 'value'],
      promises: 0,
      inTime: 0,
      reported: 0,
      counted: 0,
      isWriteFirst: false,
    },
    *steps(state) {
      const { held, reported, counted } = state;
      yield ['the deadline passes', { isLate: true }];
      for (const i of held.keys()) yield* stepsOf(i, state);
      // It is not enough that a replica's own report has arrived.
      const holding =
        without === 'hold the reply until the event is published' ? reported & ~counted : reported;
      if (!hasEvent(state) && isMajority(setOf(held, (each) => each === 'written') & ~holding))
        yield ['the write commits', { isWriteFirst: true }];
    },
    violation(state) {
      const { held, promises, inTime, reported, counted, isWriteFirst } = state;
      const written = setOf(held, (each) => each === 'written');
      if (hasEvent(state)) {
        // A late plain write may still overtake a renewal that is not yet stored.
        if (isMajority(inTime) || (isMajority(promises) && written === 0)) return FALSE_EVENT;
        return isWriteFirst ? OVERTAKEN : undefined;
      }
      const isOver = written === 0b111 && counted === reported;
      return isOver && !isMajority(inTime) && !isMajority(promises) ? LOST : undefined;
    },
  };
}

export const MOVE_RULES = {
  'ask the previous owners': LOST,
  'confirm only a deadline before the cutover': FALSE_EVENT,
  'count no report for an earlier replica set': FALSE_EVENT,
  'pause background expiry': LOST,
  'remember what was published': REPEATED,
};

/** In the order of their versions. `ended` is an expired form or a late write. */
const COPIES = ['none', 'value', 'ended', 'renewed'] as const;

interface Move {
  readonly isLate: boolean;
  readonly held: readonly (typeof COPIES)[number][];
  /** The previous owners that know of the cutover, and those that knew before the deadline. */
  readonly cut: number;
  readonly cutEarly: number;
  /** The reports under the previous and the new replica set. */
  readonly before: number;
  readonly after: number;
}

const PREVIOUS = 0b111;
const membersOf = (set: number) => [0, 1, 2, 3, 4].filter((i) => includes(set, 1 << i));
const pairsOf = (set: number) => membersOf(set).map((i) => set & ~(1 << i));

/** The slot moves from the nodes 0 to 2 to three `owners`, around the deadline. The clocks agree. */
export function moveModel(owners: number, without?: keyof typeof MOVE_RULES): Model<Move> {
  const staysMajority = isMajority(owners & PREVIOUS);

  function* previousOwnersSteps({
    isLate,
    held,
    cut,
    cutEarly,
    before,
  }: Move): ReturnType<Model<Move>['steps']> {
    const isAsked = (before & cut) !== 0 && without !== 'ask the previous owners';
    const refusing = without === 'confirm only a deadline before the cutover' ? 0 : cutEarly;
    for (const i of membersOf(PREVIOUS)) {
      const bit = 1 << i;
      if (!includes(cut, bit))
        yield [`${i} cuts over`, { cut: cut | bit, cutEarly: isLate ? cutEarly : cutEarly | bit }];
      if (!isLate || held[i] !== 'value') continue;
      if (!includes(cut, bit))
        yield [`${i} ends it`, { held: replaced(held, i, 'ended'), before: before | bit }];
      if (isAsked && !includes(refusing | before, bit)) yield [`${i} confirms`, { before: before | bit }];
    }
  }

  function* steps(state: Move): ReturnType<Model<Move>['steps']> {
    const { isLate, held, cut, after } = state;
    if (!isLate) yield ['the deadline passes', { isLate: true }];
    yield* previousOwnersSteps(state);
    const voting = setOf(held, (each) => each !== 'none') & owners & (cut | ~PREVIOUS);
    for (const pair of pairsOf(PREVIOUS).filter((each) => includes(cut, each))) {
      const newest = COPIES[Math.max(...membersOf(pair).map((i) => COPIES.indexOf(held[i]!)))]!;
      for (const i of membersOf(owners & ~PREVIOUS & ~voting))
        yield [`${i} catches up`, { held: replaced(held, i, newest) }];
    }
    // A request needs two votes. Background expiry works on each replica alone.
    const groups = pairsOf(owners).filter((pair) => includes(voting, pair));
    if (isLate && (staysMajority || voting === owners || without === 'pause background expiry'))
      groups.push(...membersOf(voting).map((i) => 1 << i));
    for (const group of groups) {
      const changed = group & setOf(held, (each) => each === 'value');
      const to = isLate ? 'ended' : 'renewed';
      const next = held.map((each, i) => (includes(changed, 1 << i) ? to : each));
      if (changed !== 0)
        yield [`${membersOf(changed)}: ${to}`, { held: next, after: isLate ? after | changed : after }];
    }
  }

  return {
    initial: {
      isLate: false,
      held: ['value', 'value', 'value', 'none', 'none'],
      cut: 0,
      cutEarly: 0,
      before: 0,
      after: 0,
    },
    steps,
    violation(state) {
      const { held, cutEarly, before, after } = state;
      const earlier =
        without === 'count no report for an earlier replica set' && before !== 0 ? before | after : before;
      const hasEvent =
        isMajority(earlier & PREVIOUS) || (after !== 0 && isMajority((before | after) & owners));
      if (held.includes('renewed')) return hasEvent ? FALSE_EVENT : undefined;
      if (without === 'remember what was published' && isMajority(before) && isMajority(after))
        return REPEATED;
      // The known limit: the value both lapses and ends while the news of the cutover spreads.
      const isExcused = !staysMajority && cutEarly !== 0 && before !== 0;
      return hasEvent || isExcused || [...steps(state)].length > 0 ? undefined : LOST;
    },
  };
}
