/**
 * Transactions that list a range of two keys (`src/docs/transactions.md`). A pass reads the keys one at a time, in any order, while others
 * create, delete and collect them. Transaction `i` either only lists, or creates key `i` if it finds no key.
 *
 * The state lists every serial history that explains the replies so far, so a violation is one of strict serializability itself.
 */
import { type Model, replaced } from './search.ts';

export const SERIAL = 'some serial order explains all replies';

/** For each rule, the scenario that fails without it. */
export const RANGE_RULES = {
  'the range is listed again': 'two scripts',
  'the second pass begins after the locks': 'two scripts',
  'an intent of another transaction is a difference': 'two scripts',
  'the state of a locked key overrides the listing': 'a script beside plain writes',
  'a value must have the same version': 'two keys that take turns',
  'a tombstone must have the same version': 'keys that come and go',
  'no tombstone is collected between the passes': 'keys that come and go',
  'the run omits the keys that have expired by its time': 'expiry',
  'a value may give way to its expired form only after its deadline': 'eviction',
  'a renewed value must not have been omitted': 'renewal',
} as const;

type Rule = keyof typeof RANGE_RULES;

const [ABSENT, LASTING, TIMED] = [0, 1, 2];
const FREE = -1;
const KEYS = [0, 1];

interface Scenario {
  readonly transactions: number;
  readonly creates: boolean;
  /** Of key 0. */
  readonly value: number;
  /** How many plain writes there are. */
  readonly writes: number;
  readonly collects: boolean;
  /** How a timed value ends. Eviction replaces no value that is about to expire (`src/docs/expiry.md`), so no scenario has both. */
  readonly end?: 'deadline' | 'eviction';
  /** The timed value may be renewed, which keeps its version. That is possible until its deadline. */
  readonly renews?: true;
}

export const RANGE_SCENARIOS = {
  'two scripts': { transactions: 2, creates: true, value: ABSENT, writes: 0, collects: false },
  'two scripts beside a delete': {
    transactions: 2,
    creates: true,
    value: LASTING,
    writes: 1,
    collects: true,
  },
  'a script beside plain writes': {
    transactions: 1,
    creates: true,
    value: LASTING,
    writes: 4,
    collects: true,
  },
  'keys that come and go': { transactions: 1, creates: false, value: LASTING, writes: 4, collects: true },
  'two keys that take turns': { transactions: 1, creates: false, value: LASTING, writes: 4, collects: false },
  expiry: { transactions: 1, creates: false, value: TIMED, writes: 2, collects: true, end: 'deadline' },
  eviction: { transactions: 1, creates: false, value: TIMED, writes: 2, collects: true, end: 'eviction' },
  renewal: {
    transactions: 1,
    creates: false,
    value: TIMED,
    writes: 2,
    collects: true,
    end: 'deadline',
    renews: true,
  },
} as const satisfies Record<string, Scenario>;

interface Cell {
  /** Under an intent, the previous value. */
  readonly value: number;
  /** 0 for no record. An expired form has the version of its value. */
  readonly version: number;
  readonly holder: number;
  /** The highest version that the key has had. */
  readonly highest: number;
}

interface Transaction {
  readonly phase: 'new' | 'running' | 'committed' | 'aborted' | 'ended';
  /** What the first pass has read of each key. */
  readonly first?: readonly (Cell | null)[];
  /** The count of collections at its first read. */
  readonly collections?: number | undefined;
  readonly locked?: number | undefined;
  /** The keys that the run has listed, as a bit mask. */
  readonly seen?: number | undefined;
  /** For each key, whether the second pass has agreed, or has found the lock. */
  readonly valid?: readonly boolean[];
}

/** The value of each key. Then, for each transaction that has taken effect and not replied, the keys that it listed. */
type History = readonly (number | null)[];

interface State {
  readonly cells: readonly Cell[];
  readonly transactions: readonly Transaction[];
  readonly histories: readonly History[];
  readonly writes: number;
  readonly collections: number;
  /** The deadline of the timed value has passed. */
  readonly isLate: boolean;
}

type Step = readonly [string, Partial<State>];

/** With all fields, so that equal states have equal JSON. */
const RUNNING: Transaction = {
  phase: 'running',
  first: [null, null],
  collections: undefined,
  locked: undefined,
  seen: undefined,
  valid: [false, false],
};

const maskOf = (values: History) => Number(values[0] !== ABSENT) + 2 * Number(values[1] !== ABSENT);

function written({ highest }: Cell, value: number): Cell {
  return { value, version: highest + 1, holder: FREE, highest: highest + 1 };
}

export function rangeModel(scenario: Scenario, broken?: Rule): Model<State> {
  const holds = (rule: Rule) => broken !== rule;

  /** Adds the histories in which running transactions take effect now. */
  function extended(histories: readonly History[], transactions: readonly Transaction[]): History[] {
    const all = new Map(histories.map((history) => [history.join(), history]));
    for (const history of all.values())
      for (const [i, { phase }] of transactions.entries()) {
        if (phase !== 'running' || history[2 + i] !== null) continue;
        const after = replaced(history, 2 + i, maskOf(history));
        if (scenario.creates && maskOf(history) === 0) after[i] = LASTING;
        if (!all.has(after.join())) all.set(after.join(), after);
      }
    return [...all.keys()].sort().map((name) => all.get(name)!);
  }

  function* plainSteps(state: State, key: number): Iterable<Step> {
    const { cells, histories, writes, collections, isLate } = state;
    const cell = cells[key]!;
    const put = (next: Cell) => ({
      cells: replaced(cells, key, next),
      histories: histories.map((history) => replaced(history, key, next.value)),
    });
    if (writes < scenario.writes) {
      const next = written(cell, cell.value === ABSENT ? LASTING : ABSENT);
      yield [`${next.value === ABSENT ? 'delete' : 'set'} ${key}`, { ...put(next), writes: writes + 1 }];
    }
    if (cell.holder !== FREE) return;
    if (scenario.renews && cell.value === TIMED) {
      const unseen = histories.filter((history) => history[key] === TIMED);
      if (unseen.length > 0)
        yield [
          'the value is renewed',
          {
            cells: replaced(cells, key, { ...cell, value: LASTING }),
            histories: unseen.map((history) => replaced(history, key, LASTING)),
          },
        ];
    }
    const agreeing = histories.filter((history) => history[key] === cell.value);
    if (cell.value === TIMED && (isLate || scenario.end === 'eviction'))
      yield ['the value ends', put({ ...cell, value: ABSENT })];
    else if (agreeing.length < histories.length) yield [`get ${key}`, { histories: agreeing }];
    if (scenario.collects && cell.value === ABSENT && cell.version > 0)
      yield [
        `collect ${key}`,
        { cells: replaced(cells, key, { ...cell, version: 0 }), collections: collections + 1 },
      ];
  }

  function agrees({ isLate }: State, first: Cell, second: Cell, wasShown: boolean): boolean {
    if (second.holder !== FREE)
      return !holds('an intent of another transaction is a difference') && first.value === second.value;
    if (first.value === TIMED && second.value === LASTING && first.version === second.version)
      return wasShown || !holds('a renewed value must not have been omitted');
    if (second.value !== ABSENT)
      return (
        first.value === second.value &&
        (first.version === second.version || !holds('a value must have the same version'))
      );
    const isKnown = second.version === 0 || second.version === first.version;
    if (!isKnown && holds('a tombstone must have the same version')) return false;
    if (first.value !== TIMED) return first.value === ABSENT;
    return isLate || !holds('a value may give way to its expired form only after its deadline');
  }

  /** Whether the transaction lists again or fails, this run has no effect. So a step that fails is left out. */
  function* runningSteps(state: State, i: number): Iterable<Step> {
    const { cells, transactions, collections, isLate } = state;
    const own = transactions[i]!;
    const { locked, seen } = own;
    const [first, valid] = [own.first!, own.valid!];
    const set = (change: Partial<Transaction>) => ({
      transactions: replaced(transactions, i, { ...own, ...change }),
    });
    const isOwn = (key: number) => scenario.creates && key === i;
    const mayRead =
      (own.collections ?? collections) === collections ||
      !holds('no tombstone is collected between the passes');
    // A read commits an expiry that is due.
    const isSettled = ({ value }: Cell) => !(isLate && value === TIMED);
    for (const [key, cell] of cells.entries())
      if (first[key] === null && cell.holder === FREE && isSettled(cell) && mayRead)
        yield [
          `${i} lists ${key}`,
          set({ first: replaced(first, key, { ...cell, highest: 0 }), collections }),
        ];
    if (first.includes(null)) return;
    if (scenario.creates && locked === undefined && cells[i]!.holder === FREE) {
      const intent = { ...written(cells[i]!, cells[i]!.value), holder: i };
      yield [`${i} locks`, { ...set({ locked: intent.value }), cells: replaced(cells, i, intent) }];
    }
    if (seen === undefined && (locked !== undefined || !scenario.creates)) {
      const values = first.map((cell, key) => {
        if (isOwn(key) && holds('the state of a locked key overrides the listing')) return locked!;
        return isSettled(cell!) || !holds('the run omits the keys that have expired by its time')
          ? cell!.value
          : ABSENT;
      });
      yield [`${i} runs`, set({ seen: maskOf(values) })];
    }
    for (const [key, cell] of cells.entries()) {
      const mayValidate =
        seen !== undefined || (!isOwn(key) && !holds('the second pass begins after the locks'));
      if (valid[key] || !mayValidate) continue;
      const isValid = isOwn(key)
        ? cell.holder === i
        : !holds('the range is listed again') ||
          (mayRead && isSettled(cell) && agrees(state, first[key]!, cell, ((seen ?? 0) & (1 << key)) !== 0));
      if (isValid) yield [`${i} validates ${key}`, set({ valid: replaced(valid, key, true) })];
    }
    const reply = (phase: Transaction['phase'], saw: number | null) => ({
      transactions: replaced(transactions, i, { phase }),
      histories: state.histories
        .filter((history) => history[2 + i] === saw)
        .map((history) => replaced(history, 2 + i, null)),
    });
    if (transactions.length > 1 && locked !== undefined) yield [`${i} aborts`, reply('aborted', null)];
    if (seen !== undefined && !valid.includes(false))
      yield [`${i} replies ${seen}`, reply(seen === 0 ? 'committed' : 'aborted', seen)];
  }

  function* transactionSteps(state: State, i: number): Iterable<Step> {
    const { cells, transactions } = state;
    const { phase } = transactions[i]!;
    const become = (next: Transaction) => ({ transactions: replaced(transactions, i, next) });
    if (phase === 'new') yield [`${i} begins`, become(RUNNING)];
    else if (phase === 'running') yield* runningSteps(state, i);
    else if (phase !== 'ended') {
      const cell = cells[i]!;
      const final = written(cell, phase === 'committed' ? LASTING : cell.value);
      yield [
        `${i} releases`,
        { ...become({ phase: 'ended' }), cells: cell.holder === i ? replaced(cells, i, final) : cells },
      ];
    }
  }

  function* allSteps(state: State): Iterable<Step> {
    if (scenario.end === 'deadline' && !state.isLate) {
      const histories = state.histories.map((each) => (each[0] === TIMED ? replaced(each, 0, ABSENT) : each));
      yield ['the deadline passes', { isLate: true, histories }];
    }
    for (const key of KEYS) yield* plainSteps(state, key);
    for (const i of state.transactions.keys()) yield* transactionSteps(state, i);
  }

  const empty: Cell = { value: ABSENT, version: 0, holder: FREE, highest: 0 };
  return {
    initial: {
      cells: [scenario.value === ABSENT ? empty : written(empty, scenario.value), empty],
      transactions: Array.from({ length: scenario.transactions }, () => ({ phase: 'new' })),
      histories: [[scenario.value, ABSENT, null, null]],
      writes: 0,
      collections: 0,
      isLate: false,
    },
    *steps(state) {
      for (const [name, change] of allSteps(state)) {
        const { histories = state.histories, transactions = state.transactions } = change;
        const isSame = histories === state.histories && !name.endsWith('begins');
        yield [name, isSame ? change : { ...change, histories: extended(histories, transactions) }];
      }
    },
    violation: ({ histories }) => (histories.length === 0 ? SERIAL : undefined),
  };
}
