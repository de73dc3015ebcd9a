/**
 * A model of the order within one group (`src/docs/groups.md`). Node 0 coordinates `SET data`, followed by a SET or a GET of `ready`. An
 * observer first gets behind the second command, by reading its value or by overwriting the value that it has read. From then on, no
 * majority may show the old `data`.
 *
 * Any wait may time out, and any node may restart with nothing but its log. Each of these events is blamed on a node, which has then *failed*.
 * With one failed node the order must always hold, and with more of them it must hold if the group is acknowledged.
 */
import { includes, type Model, replaced } from './search.ts';

const UNACKNOWLEDGED = 'one failure leaves the second command without the first';
const ACKNOWLEDGED = 'acknowledged commands change places';
const TWICE = 'a write that will run again has been stored';

export const ONE_FAILURE_RULES = {
  'reads wait for an exclusive hold': UNACKNOWLEDGED,
  'hold one replica more than a majority': UNACKNOWLEDGED,
  'commit on the own replica only after a receipt': UNACKNOWLEDGED,
  'ask the other participants before dropping a group': UNACKNOWLEDGED,
  'take no COMMIT after answering an inquiry': TWICE,
  'take no STAGE after answering an inquiry': UNACKNOWLEDGED,
} as const;

export const TWO_FAILURE_RULES = {
  'acknowledge only what a majority has held without a break': ACKNOWLEDGED,
  'a participant that does not know the group cannot vouch for its abort': TWICE,
} as const;

export const READ_RULES = {
  'writes wait for a shared hold': ACKNOWLEDGED,
  'no holder of a read has a newer version': ACKNOWLEDGED,
} as const;

type Rule = keyof typeof ONE_FAILURE_RULES | keyof typeof TWO_FAILURE_RULES | keyof typeof READ_RULES;

export interface GroupSetup {
  /** The replicas of `data` and of `ready`, three each, as sets of nodes. */
  readonly owners: readonly [number, number];
  readonly second: 'SET' | 'GET';
  readonly failuresMax: number;
}

/** `fenced` still has its holds. `queued` has dropped them, but its records are not in the log yet. `forgot` has restarted, or will refuse the STAGE. */
type Phase = 'new' | 'held' | 'fenced' | 'queued' | 'logged' | 'aborted' | 'dropped' | 'forgot';

interface State {
  readonly coordinator: 'staging' | 'committing' | 'acknowledged' | 'not taken' | 'unknown';
  readonly phases: readonly Phase[];
  /** For each node, the participants from which its inquiry expects no more. */
  readonly asked: readonly number[];
  /** This and the following are sets of nodes. The nodes whose inquiry has a gap. */
  readonly unsure: number;
  readonly granted: number;
  /** The grants on which the coordinator has decided. */
  readonly counted: number;
  /** The grants that have reported the observer's write. */
  readonly newer: number;
  readonly logged: number;
  readonly declined: number;
  readonly failed: number;
  /** The replicas with the observer's write of `ready`. */
  readonly overwritten: number;
  /** The replicas that have shown the old `data` since the observer got behind the second command. */
  readonly old: number;
  readonly hasReceipt: boolean;
  readonly hasAbort: boolean;
  readonly isBehind: boolean;
}

type Step = readonly [string, Partial<State>];

const MAJORITY = 2;
const bit = (node: number) => 1 << node;
const membersOf = (set: number) => [0, 1, 2, 3, 4].filter((node) => includes(set, bit(node)));
const sizeOf = (set: number) => membersOf(set).length;

export function groupModel({ owners, second, failuresMax }: GroupSetup, without?: Rule): Model<State> {
  const [data, ready] = owners;
  const participants = data | ready;
  const remote = participants & ~bit(0);
  const isHolding = (phase: Phase) => phase === 'held' || phase === 'fenced';
  const enter = (state: State, node: number, phase: Phase): Partial<State> => ({
    phases: replaced(state.phases, node, phase),
    asked: replaced(state.asked, node, 0),
    unsure: state.unsure & ~bit(node),
  });

  /** The step, once for each of the nodes that can be blamed for it. */
  function* blamed(state: State, suspects: readonly number[], [name, change]: Step): Iterable<Step> {
    const isKnown = suspects.some((node) => includes(state.failed, bit(node)));
    if (isKnown) yield [name, change];
    else if (sizeOf(state.failed) < failuresMax)
      for (const node of suspects)
        yield [`${name} (n${node} has failed)`, { ...change, failed: state.failed | bit(node) }];
  }

  function* coordinatorSteps(state: State): Iterable<Step> {
    const { coordinator, granted, counted, logged, phases } = state;
    const hasMajorities = (set: number) => owners.every((each) => sizeOf(each & set) >= MAJORITY);
    const dropOwn = isHolding(phases[0]!) ? enter(state, 0, 'dropped') : {};
    const isAgreed =
      state.newer === 0 ||
      (without === 'no holder of a read has a newer version' &&
        sizeOf(ready & granted & ~state.newer) >= MAJORITY);
    if (coordinator === 'staging' && hasMajorities(granted) && isAgreed) {
      const commit: Step = ['n0 sends COMMIT', { coordinator: 'committing', counted: granted }];
      const late = membersOf(participants & ~granted);
      if (late.length === 0 || without === 'hold one replica more than a majority') yield commit;
      else if (late.length === 1) yield* blamed(state, late, commit);
    }
    if (coordinator !== 'committing') return;
    const needsHolds = without !== 'acknowledge only what a majority has held without a break';
    if (hasMajorities(logged & (needsHolds ? counted : participants)))
      yield ['n0 acknowledges', { coordinator: 'acknowledged' }];
    const isOwnStored = phases[0] === 'queued' || phases[0] === 'logged';
    if (!isOwnStored && (state.hasAbort || includes(state.declined, counted & remote)))
      yield ['n0 takes nothing', { ...dropOwn, coordinator: 'not taken' }];
    yield* blamed(state, [0], ['n0 gives up', { ...dropOwn, coordinator: 'unknown' }]);
  }

  function* holderSteps(state: State, node: number): Iterable<Step> {
    const phase = state.phases[node]!;
    const self = bit(node);
    if (phase === 'new') {
      const grant = { granted: state.granted | self, newer: state.newer | (state.overwritten & self) };
      yield [`n${node} holds`, { ...enter(state, node, 'held'), ...grant }];
    }
    const isFirst = node !== 0 || without === 'commit on the own replica only after a receipt';
    const hasCommit = state.hasReceipt || (isFirst && includes(state.counted, self));
    const takesCommit =
      phase === 'held' || (phase === 'fenced' && without === 'take no COMMIT after answering an inquiry');
    const commit = { ...enter(state, node, 'queued'), hasReceipt: state.hasReceipt || node !== 0 };
    if (hasCommit && takesCommit) yield [`n${node} commits`, commit];
    if (phase === 'queued')
      yield [`n${node} logs`, { ...enter(state, node, 'logged'), logged: state.logged | self }];
    if (node === 0) return;
    if (phase === 'held')
      yield* blamed(state, [0, node], [`n${node} suspects n0`, enter(state, node, 'fenced')]);
    if (phase === 'fenced') yield* inquirySteps(state, node, commit);
  }

  function* inquirySteps(state: State, node: number, commit: Partial<State>): Iterable<Step> {
    const self = bit(node);
    const asks = without !== 'ask the other participants before dropping a group';
    const left = asks ? remote & ~self & ~state.asked[node]! : 0;
    if (left === 0) {
      const isSure = asks && !includes(state.unsure, self);
      const end = enter(state, node, isSure ? 'aborted' : 'dropped');
      yield [
        `n${node} drops the group`,
        { ...end, declined: state.declined | self, hasAbort: state.hasAbort || isSure },
      ];
    }
    for (const other of membersOf(left)) {
      const asked = replaced(state.asked, node, state.asked[node]! | bit(other));
      const gap = { asked, unsure: state.unsure | self };
      const [phase, name] = [state.phases[other]!, `n${node} asks n${other}`];
      if (phase === 'queued' || phase === 'logged') yield [`${name}, and commits`, commit];
      else {
        const isUnknown = phase === 'new' || phase === 'forgot';
        const vouches =
          !isUnknown || without === 'a participant that does not know the group cannot vouch for its abort';
        const refusesStage = phase === 'new' && without !== 'take no STAGE after answering an inquiry';
        const next = phase === 'held' ? 'fenced' : refusesStage ? 'forgot' : phase;
        yield [name, { ...(vouches ? { asked } : gap), phases: replaced(state.phases, other, next) }];
      }
      yield* blamed(state, [node, other], [`${name} in vain`, gap]);
    }
  }

  function* restartSteps(state: State, node: number): Iterable<Step> {
    if (state.phases[node] === 'forgot') return;
    const isRunning = node === 0 && (state.coordinator === 'staging' || state.coordinator === 'committing');
    const change = { ...enter(state, node, 'forgot'), ...(isRunning && { coordinator: 'unknown' as const }) };
    yield* blamed(state, [node], [`n${node} restarts`, change]);
  }

  function* observerSteps(state: State): Iterable<Step> {
    const answering = (set: number, waits: boolean) =>
      membersOf(set)
        .filter((node) => state.phases[node] !== 'queued' && !(waits && isHolding(state.phases[node]!)))
        .reduce((all, node) => all | bit(node), 0);
    const readsWait = without !== 'reads wait for an exclusive hold';
    if (state.isBehind) {
      const old = state.old | (answering(data, readsWait) & ~state.logged);
      if (old !== state.old) yield ['the observer reads data', { old }];
    } else if (second === 'SET') {
      const readable = answering(ready, readsWait);
      if (sizeOf(readable) >= MAJORITY && (readable & state.logged) !== 0)
        yield ['the observer reads the new ready', { isBehind: true }];
    } else
      for (const node of membersOf(
        answering(ready & ~state.overwritten, without !== 'writes wait for a shared hold'),
      )) {
        const overwritten = state.overwritten | bit(node);
        yield [
          `the observer overwrites ready on n${node}`,
          { overwritten, isBehind: sizeOf(overwritten) >= MAJORITY },
        ];
      }
  }

  const nodes = membersOf(participants | bit(0));
  return {
    initial: {
      coordinator: 'staging',
      phases: nodes.map(() => 'new'),
      asked: nodes.map(() => 0),
      ...{
        unsure: 0,
        granted: 0,
        counted: 0,
        newer: 0,
        logged: 0,
        declined: 0,
        failed: 0,
        overwritten: 0,
        old: 0,
      },
      ...{ hasReceipt: false, hasAbort: false, isBehind: false },
    },
    *steps(state) {
      yield* coordinatorSteps(state);
      for (const node of membersOf(participants)) yield* holderSteps(state, node);
      for (const node of nodes) yield* restartSteps(state, node);
      yield* observerSteps(state);
    },
    violation({ coordinator, logged, failed, old }) {
      if (coordinator === 'not taken' && logged !== 0) return TWICE;
      if (sizeOf(old) < MAJORITY) return undefined;
      if (coordinator === 'acknowledged') return ACKNOWLEDGED;
      // A GET without a reply has no result that could be out of order.
      return second === 'SET' && sizeOf(failed) <= 1 ? UNACKNOWLEDGED : undefined;
    },
  };
}
