/**
 * A model of `--follow` (`src/docs/migration.md`). One name exists in two databases of a source and a target. Until the operator asks to
 * finish, the application changes the source, another client changes the target, and connections break. Notifications may be in flight
 * for any time.
 */
import { type Model, replaced } from './search.ts';

const DIFFERENT = 'the run succeeds although the sides differ';
const FOREIGN_DELETE = "the run deletes another client's value";
const FALSE_ALARM = 'the run lists a key that no other client has written';

/** Each rule, with the violation that follows without it. */
export const FOLLOW_RULES = {
  'begin the last round after the request': DIFFERENT,
  "wait for the source's notifications": DIFFERENT,
  "wait for the target's notifications": DIFFERENT,
  'reread a name in every database': DIFFERENT,
  'compare everything after a gap': DIFFERENT,
  'compare everything after SWAPDB': DIFFERENT,
  'compare the groups of streams': DIFFERENT,
  'delete only own values': FOREIGN_DELETE,
  'delete atomically with the check': FOREIGN_DELETE,
  'own the value of an indeterminate write': FALSE_ALARM,
  'revoke an indeterminate write': DIFFERENT,
};

/** The application writes 1 and 2. */
const [ABSENT, FOREIGN] = [0, 3];
const DATABASES = [0, 1];
const EVENTS_MAX = 3;

type Phase = 'start' | 'copy' | 'confirm' | 'done';

interface State {
  readonly source: readonly number[];
  readonly target: readonly number[];
  /** The value that the follower wrote last, and those that it may have written since, as a set. */
  readonly written: readonly number[];
  readonly doubts: readonly number[];
  /** Sets of databases. */
  readonly sourceNotices: number;
  readonly targetNotices: number;
  readonly changed: number;
  readonly unverified: number;
  readonly uncompared: number;
  readonly problems: number;
  readonly hasGap: boolean;
  readonly hasSwap: boolean;
  readonly phase: Phase;
  /** A write that has been decided: its database and value. */
  readonly step: readonly [number, number] | null;
  /** A write without a reply, which can take effect at any time, even after the run. */
  readonly late: State['step'];
  readonly events: number;
  readonly isRequested: boolean;
  readonly isLastRound: boolean;
  readonly hadForeignWrite: boolean;
  readonly hasDeletedForeign: boolean;
}

type Step = readonly [string, Partial<State>];

export function followModel(without?: keyof typeof FOLLOW_RULES): Model<State> {
  const owns = ({ written, doubts }: State, db: number, value: number) =>
    value === written[db] || (doubts[db]! & (1 << value)) !== 0;

  function* others(state: State): Generator<Step> {
    const { source, target, sourceNotices, targetNotices, isRequested } = state;
    if (isRequested) return;
    yield ['the operator asks to finish', { isRequested: true }];
    if (state.events === EVENTS_MAX) return;
    const events = state.events + 1;
    for (const db of DATABASES) {
      for (const value of [ABSENT, 1, 2].filter((each) => each !== source[db])) {
        const change = { events, source: replaced(source, db, value) };
        yield [`source ${db} = ${value}`, { ...change, sourceNotices: sourceNotices | (1 << db) }];
        if (value !== ABSENT && source[db] !== ABSENT) yield [`source ${db} silently = ${value}`, change];
      }
      const foreign = { events, target: replaced(target, db, FOREIGN), hadForeignWrite: true };
      yield [`target ${db} = foreign`, { ...foreign, targetNotices: targetNotices | (1 << db) }];
    }
    yield ['SWAPDB', { events, source: source.toReversed(), hasSwap: true }];
    const broken = {
      events,
      hasGap: true,
      sourceNotices: 0,
      targetNotices: 0,
      phase: 'start',
      step: null,
    } as const;
    yield ['the connections break', broken];
    if (state.step === null) return;
    const [db, value] = state.step;
    const doubt = without === 'own the value of an indeterminate write' ? 0 : 1 << value;
    const doubts = replaced(state.doubts, db, state.doubts[db]! | doubt);
    yield ['they break during a write', { ...broken, doubts, late: state.step }];
    yield ['they break after a write', { ...broken, doubts, target: replaced(target, db, value) }];
  }

  function begin(state: State): Step {
    const { source, written, isRequested, hasGap, hasSwap, sourceNotices } = state;
    const heard = without === "wait for the source's notifications" ? 0 : sourceNotices;
    let changed = state.changed | (heard && (without === 'reread a name in every database' ? 1 : 3));
    if (isRequested && without !== 'compare the groups of streams')
      for (const db of DATABASES)
        if (source[db] !== ABSENT && written[db] !== ABSENT && source[db] !== written[db]) changed |= 1 << db;
    const isReset =
      (hasGap && without !== 'compare everything after a gap') ||
      (hasSwap && without !== 'compare everything after SWAPDB');
    const cleared = { sourceNotices: sourceNotices & ~heard, hasGap: false, hasSwap: false };
    const uncompared = isReset ? 3 : state.uncompared;
    return ['a round begins', { ...cleared, changed, uncompared, phase: 'copy', isLastRound: isRequested }];
  }

  function reconcile(state: State, db: number): Partial<State> {
    const [value, copy, bit] = [state.source[db]!, state.target[db]!, 1 << db];
    const isOwn = owns(state, db, copy);
    if (value === copy && (isOwn || copy === ABSENT))
      return { problems: state.problems & ~bit, written: replaced(state.written, db, copy) };
    const isForeign = !isOwn && copy !== ABSENT;
    const isKept = value === ABSENT ? without !== 'delete only own values' : value === state.written[db];
    return isForeign && isKept ? { problems: state.problems | bit } : { step: [db, value] };
  }

  function write(state: State, [db, value]: readonly [number, number]): Step {
    const [copy, bit] = [state.target[db]!, 1 << db];
    const isGuarded = without !== 'delete atomically with the check' && without !== 'delete only own values';
    if (value === ABSENT && isGuarded && copy !== ABSENT && !owns(state, db, copy))
      return [`the delete in ${db} is refused`, { step: null, problems: state.problems | bit }];
    return [
      `write ${db} = ${value}`,
      {
        step: null,
        target: replaced(state.target, db, value),
        written: replaced(state.written, db, value),
        doubts: replaced(state.doubts, db, 0),
        problems: state.problems & ~bit,
        unverified: state.unverified | bit,
        hasDeletedForeign: value === ABSENT && copy === FOREIGN,
      },
    ];
  }

  function follower(state: State): Step {
    const { phase, step, changed, uncompared, unverified, source, target, written } = state;
    const first = (set: number) => (set & 1 ? 0 : 1);
    if (state.late !== null && without !== 'revoke an indeterminate write') return ['revoke', { late: null }];
    if (step !== null) return write(state, step);
    if (phase === 'start') return begin(state);
    if (phase === 'copy' && changed !== 0) {
      const db = first(changed);
      const next = source[db] === ABSENT ? reconcile(state, db) : { step: [db, source[db]!] as const };
      return [`copy ${db}`, { ...next, changed: changed & ~(1 << db) }];
    }
    if (phase === 'copy' && uncompared !== 0) {
      const db = first(uncompared);
      return [`compare ${db}`, { ...reconcile(state, db), uncompared: uncompared & ~(1 << db) }];
    }
    if (phase === 'copy') {
      const heard = without === "wait for the target's notifications" ? 0 : state.targetNotices;
      const targetNotices = state.targetNotices & ~heard;
      return ['hear the target', { phase: 'confirm', unverified: unverified | heard, targetNotices }];
    }
    if (unverified !== 0) {
      const db = first(unverified);
      const next = target[db] === written[db] && target[db] !== ABSENT ? {} : reconcile(state, db);
      return [`confirm ${db}`, { ...next, unverified: unverified & ~(1 << db) }];
    }
    const isLast =
      without === 'begin the last round after the request' ? state.isRequested : state.isLastRound;
    return ['the round ends', { phase: isLast ? 'done' : 'start' }];
  }

  return {
    initial: {
      source: [1, ABSENT],
      target: [ABSENT, ABSENT],
      written: [ABSENT, ABSENT],
      doubts: [0, 0],
      sourceNotices: 0,
      targetNotices: 0,
      changed: 0,
      unverified: 0,
      uncompared: 3,
      problems: 0,
      hasGap: false,
      hasSwap: false,
      phase: 'start',
      step: null,
      late: null,
      events: 0,
      isRequested: false,
      isLastRound: false,
      hadForeignWrite: false,
      hasDeletedForeign: false,
    },
    *steps(state) {
      if (state.phase !== 'done') yield* [follower(state), ...others(state)];
      if (state.late === null) return;
      const [db, value] = state.late;
      if (value === ABSENT && state.target[db] === FOREIGN) return;
      const [target, targetNotices] = [replaced(state.target, db, value), state.targetNotices | (1 << db)];
      yield ['the late write lands', { late: null, target, targetNotices }];
    },
    violation({ phase, source, target, problems, hadForeignWrite, hasDeletedForeign }) {
      if (hasDeletedForeign) return FOREIGN_DELETE;
      if (phase !== 'done') return undefined;
      if (problems !== 0) return hadForeignWrite ? undefined : FALSE_ALARM;
      return DATABASES.every((db) => source[db] === target[db]) ? undefined : DIFFERENT;
    },
  };
}
