/**
 * Transactions that take no lock on a key that they only read (`src/docs/transactions.md`), on two linearizable registers. Transaction
 * `i` reads key `i` and writes the other. If it finds the value {@link CONSUMED}, it writes both. `absent-reads.ts` models the replicas.
 *
 * The state lists every serial history that explains the replies so far, so a violation is one of strict serializability itself.
 */
import { type Model, replaced } from './search.ts';

const SERIAL = 'some serial order explains all replies';
const FLUSHED = 'a transaction that begins after a fence sees no flushed value';

/** For each rule, the scenario and the invariant that fail without it. */
export const UNLOCKED_RULES = {
  'the first read asks a majority': ['plain writes', SERIAL],
  'the key is read again': ['plain writes', SERIAL],
  'the second read begins after all locks': ['plain writes', SERIAL],
  'no lock is validated before the first read has ended': ['plain writes', SERIAL],
  'an absent key has the same GC watermark': ['plain writes', SERIAL],
  'a run that writes the key does not count': ['plain writes', SERIAL],
  'the first read finds no intent': ['two transactions', SERIAL],
  'the second read finds no intent': ['two transactions', SERIAL],
  'an expiry counts as a write': ['expiry', SERIAL],
  'the record is the same, and not only its kept version': ['expiry', SERIAL],
  'a running flush does not delete the record': ['flush', FLUSHED],
} as const;

type Rule = keyof typeof UNLOCKED_RULES;
type Action = 'set' | 'delete' | 'collect' | 'expire' | 'renew' | 'fence';

/** Values. All but those that are named here stay until they are overwritten. */
const [ABSENT, CONSUMED, LEASED, RENEWED, OLD, FIRST_WRITTEN] = [0, 1, 2, 3, 4, 5];
const mayVanish = (value: number) => value >= LEASED && value <= OLD;

interface Scenario {
  readonly transactions: number;
  /** Of key 0. */
  readonly value: number;
  readonly actions: readonly Action[];
  /** How many sets, deletes and renewals there are. */
  readonly writes: number;
}

export const UNLOCKED_SCENARIOS = {
  'plain writes': { transactions: 1, value: ABSENT, actions: ['set', 'delete', 'collect'], writes: 4 },
  'two transactions': { transactions: 2, value: ABSENT, actions: ['set'], writes: 1 },
  expiry: { transactions: 1, value: LEASED, actions: ['set', 'expire', 'renew', 'collect'], writes: 2 },
  flush: { transactions: 1, value: OLD, actions: ['set', 'fence', 'expire'], writes: 2 },
} as const satisfies Record<string, Scenario>;

interface Cell {
  /** Under an intent, the previous value. */
  readonly value: number;
  /** 0 for no record. */
  readonly version: number;
  readonly keptVersion: number;
  readonly holder: number;
  /** The highest version that the key has had, and the highest that has been collected. */
  readonly highest: number;
  readonly watermark: number;
}

interface Transaction {
  readonly phase: 'new' | 'running' | 'committed' | 'aborted' | 'ended';
  readonly isAfterFence?: boolean;
  /** The results of the first read and of the lock. */
  readonly read?: Cell | undefined;
  readonly locked?: number | undefined;
  /** What the run saw in the unlocked key. */
  readonly seen?: number | undefined;
  readonly isReadValid?: boolean;
  readonly isLockValid?: boolean;
}

/** The value of each key. Then, for each transaction that has taken effect and not replied, the two values that it saw. */
type History = readonly (number | null)[];

interface State {
  readonly cells: readonly Cell[];
  readonly transactions: readonly Transaction[];
  readonly histories: readonly History[];
  readonly writes: number;
  readonly hasFence: boolean;
  readonly hasSeenFlushed: boolean;
}

type Step = readonly [string, Partial<State>];

const FREE = -1;
const KEYS = [0, 1];
/** With all fields, so that equal states have equal JSON. */
const RUNNING: Transaction = {
  phase: 'running',
  read: undefined,
  locked: undefined,
  seen: undefined,
  isReadValid: false,
  isLockValid: false,
};
const resultOf = (i: number) => FIRST_WRITTEN + i;

function written(cell: Cell, value: number): Cell {
  const version = cell.highest + 1;
  return { ...cell, value, version, keptVersion: version, highest: version, holder: FREE };
}

const rewritten = (cell: Cell, value: number): Cell => ({
  ...written(cell, value),
  keptVersion: cell.keptVersion,
});

/** Adds the histories in which running transactions take effect now, or a value expires. Clocks differ, so that can be at any time. */
function extended(histories: readonly History[], transactions: readonly Transaction[]): History[] {
  const all = new Map(histories.map((history) => [history.join(), history]));
  for (const history of all.values()) {
    const next = mayVanish(history[0]!) ? [replaced(history, 0, ABSENT)] : [];
    for (const [i, { phase }] of transactions.entries()) {
      if (phase !== 'running' || history[2 + 2 * i] !== null) continue;
      const after = [...history];
      after.splice(2 + 2 * i, 2, history[i]!, history[1 - i]!);
      after[1 - i] = resultOf(i);
      if (history[i] === CONSUMED) after[i] = resultOf(i);
      next.push(after);
    }
    for (const each of next) if (!all.has(each.join())) all.set(each.join(), each);
  }
  return [...all.keys()].sort().map((name) => all.get(name)!);
}

export function unlockedModel(scenario: Scenario, broken?: Rule): Model<State> {
  const holds = (rule: Rule) => broken !== rule;
  const isFlushed = (state: State, { value }: Cell) => state.hasFence && value === OLD;
  const nextValue = ({ highest }: Cell) => (highest === 1 ? CONSUMED : FIRST_WRITTEN + 2 + highest);

  function* plainSteps(state: State, key: number): Iterable<Step> {
    const { cells, histories, writes } = state;
    const cell = cells[key]!;
    const put = (next: Cell) => ({ cells: replaced(cells, key, next) });
    const write = (next: Cell, before = histories) => ({
      ...put(next),
      histories: before.map((history) => replaced(history, key, next.value)),
      writes: writes + 1,
    });
    const may = (action: Action) => scenario.actions.includes(action);
    const isOpen = state.transactions.some(({ phase }) => phase === 'new' || phase === 'running');
    const mayWrite = (action: Action) => may(action) && writes < scenario.writes && isOpen;
    if (mayWrite('set')) yield [`set ${key}`, write(written(cell, nextValue(cell)))];
    if (mayWrite('delete') && key === 0) yield [`delete ${key}`, write(written(cell, ABSENT))];
    // Any other request waits for an intent, or aborts its transaction.
    if (cell.holder !== FREE) return;
    const agreeing = histories.filter((history) => history[key] === cell.value);
    if (agreeing.length < histories.length) yield [`get ${key}`, { histories: agreeing }];
    if (mayWrite('renew') && cell.value === LEASED)
      yield ['renew', write(rewritten(cell, RENEWED), agreeing)];
    if (may('expire') && mayVanish(cell.value)) yield ['expire', put(written(cell, ABSENT))];
    if (may('collect') && key === 0 && cell.value === ABSENT && cell.version > 0)
      yield [`collect ${key}`, put({ ...cell, version: 0, keptVersion: 0, watermark: cell.version })];
  }

  function isSame(state: State, first: Cell, second: Cell): boolean {
    if (isFlushed(state, second) && holds('a running flush does not delete the record')) return false;
    if (second.holder !== FREE && !holds('the second read finds no intent'))
      return first.keptVersion === second.keptVersion;
    const isSameRecord = holds('the record is the same, and not only its kept version')
      ? first.version === second.version && first.value === second.value
      : first.keptVersion === second.keptVersion;
    if (!isSameRecord || first.holder !== second.holder) return false;
    return (
      first.value !== ABSENT ||
      first.watermark === second.watermark ||
      !holds('an absent key has the same GC watermark')
    );
  }

  /** Whether the transaction continues with locks or fails, this run has no effect. So a step that fails is left out. */
  function* runningSteps(state: State, i: number): Iterable<Step> {
    const { cells, transactions } = state;
    const own = transactions[i]!;
    const { read, locked, seen } = own;
    const [source, target] = [cells[i]!, cells[1 - i]!];
    const set = (change: Partial<Transaction>) => ({
      transactions: replaced(transactions, i, { ...own, ...change }),
    });
    if (read === undefined) {
      if (source.holder === FREE || !holds('the first read finds no intent'))
        yield [`${i} reads`, set({ read: source })];
      if (!holds('the first read asks a majority'))
        yield [`${i} reads a write in flight`, set({ read: written(source, nextValue(source)) })];
    }
    if (locked === undefined && target.holder === FREE) {
      const intent = { ...rewritten(target, target.value), holder: i };
      yield [`${i} locks`, { ...set({ locked: target.value }), cells: replaced(cells, 1 - i, intent) }];
    }
    if (read !== undefined && locked !== undefined && seen === undefined) {
      if (read.value !== CONSUMED || !holds('a run that writes the key does not count'))
        yield [`${i} runs`, set({ seen: read.value })];
      if (mayVanish(read.value) && !holds('an expiry counts as a write'))
        yield [`${i} runs after the expiry`, set({ seen: ABSENT })];
    }
    const hasRun = seen !== undefined;
    const mayReread =
      read !== undefined && !own.isReadValid && (hasRun || !holds('the second read begins after all locks'));
    if (mayReread && (isSame(state, read, source) || !holds('the key is read again')))
      yield [`${i} reads again`, set({ isReadValid: true })];
    if (
      target.holder === i &&
      !own.isLockValid &&
      (hasRun || !holds('no lock is validated before the first read has ended'))
    )
      yield [`${i} validates its lock`, set({ isLockValid: true })];
    const reply = (phase: Transaction['phase'], saw: History) => ({
      transactions: replaced(transactions, i, { phase }),
      histories: state.histories
        .filter((history) => saw.every((value, at) => history[2 + 2 * i + at] === value))
        .map((history) => history.map((value, at) => (at >> 1 === i + 1 ? null : value))),
    });
    if (transactions.length > 1 && locked !== undefined)
      yield [`${i} aborts`, reply('aborted', [null, null])];
    if (hasRun && own.isReadValid && own.isLockValid) {
      const hasSeenFlushed = own.isAfterFence === true && seen === OLD;
      yield [`${i} commits`, { ...reply('committed', [seen, locked!]), hasSeenFlushed }];
    }
  }

  function* transactionSteps(state: State, i: number): Iterable<Step> {
    const { cells, transactions, hasFence } = state;
    const { phase } = transactions[i]!;
    const become = (next: Transaction) => ({ transactions: replaced(transactions, i, next) });
    if (phase === 'new') yield [`${i} begins`, become({ ...RUNNING, isAfterFence: hasFence })];
    else if (phase === 'running') yield* runningSteps(state, i);
    else if (phase !== 'ended') {
      const target = cells[1 - i]!;
      const final = phase === 'committed' ? written(target, resultOf(i)) : rewritten(target, target.value);
      const released = target.holder === i ? replaced(cells, 1 - i, final) : cells;
      yield [`${i} releases`, { ...become({ phase: 'ended' }), cells: released }];
    }
  }

  function* allSteps(state: State): Iterable<Step> {
    if (scenario.actions.includes('fence')) yield ['fence', { hasFence: true }];
    for (const key of KEYS) yield* plainSteps(state, key);
    for (const i of state.transactions.keys()) yield* transactionSteps(state, i);
  }

  const empty: Cell = { value: ABSENT, version: 0, keptVersion: 0, holder: FREE, highest: 0, watermark: 0 };
  return {
    initial: {
      cells: [scenario.value === ABSENT ? empty : written(empty, scenario.value), empty],
      transactions: Array.from({ length: scenario.transactions }, () => ({ phase: 'new' })),
      histories: extended([[scenario.value, ABSENT, null, null, null, null]], []),
      writes: 0,
      hasFence: false,
      hasSeenFlushed: false,
    },
    *steps(state) {
      for (const [name, change] of allSteps(state)) {
        const { histories = state.histories, transactions = state.transactions } = change;
        const isSame = histories === state.histories && !name.endsWith('begins');
        yield [name, isSame ? change : { ...change, histories: extended(histories, transactions) }];
      }
    },
    violation: ({ histories, hasSeenFlushed }) =>
      histories.length === 0 ? SERIAL : hasSeenFlushed ? FLUSHED : undefined,
  };
}
