/**
 * A model of one key on which a group runs an increment (`src/docs/atomic-operations.md`), beside another proposer's increment. It has
 * no holds: a majority grants the item in one step, and may then forget it. The COMMIT can reach any replica at any time, or never,
 * and so can a repair. So the key's safety rests neither on holds nor on time.
 */
import { type Model, replaced } from './search.ts';

const LOST = 'a majority read contains every acknowledged increment';
const TWICE = 'an increment takes effect once';
const OUTDATED = "a result rests on the key's state at the group's instant";

/** For each rule, the invariant that fails without it. */
export const GROUP_PROPOSAL_RULES = {
  'a prepare round precedes any version that is not directly above its base': LOST,
  'a higher promise blocks the COMMIT': LOST,
  'only an acceptance counts': LOST,
  'the promises stay once COMMIT has the record': LOST,
  'the command runs again only if COMMIT lacks its record': TWICE,
  'a key that does not change is staged as a read of its base': OUTDATED,
};

type Rule = keyof typeof GROUP_PROPOSAL_RULES;

/** The versions. The first record has 0. */
const FAST = 1;
const BALLOT = 3;
const SECOND_BALLOT = 5;
const RIVAL_BALLOTS = [2, 4, 6];
const MAJORITIES = [
  [0, 1],
  [0, 2],
  [1, 2],
];

/** How often it contains each of the two increments. */
type Record = readonly [version: number, group: number, rival: number];

interface Proposer<Phase> {
  readonly phase: Phase | 'new' | 'done';
  readonly base: Record;
  readonly version: number;
  /** A bit for each replica. */
  readonly acceptedBy: number;
}

interface State {
  readonly records: readonly Record[];
  readonly promises: readonly number[];
  readonly group: Proposer<'prepared' | 'granted' | 'cut' | 'sent' | 'failed' | 'unchanged'>;
  readonly rival: Proposer<'sent'>;
  /** The group's record, once a COMMIT has it. */
  readonly sent: Record | null;
  readonly isOutdated: boolean;
}

type Step = readonly [string, Partial<State>];

export function groupProposalModel(broken?: Rule): Model<State> {
  const holds = (rule: Rule) => broken !== rule;

  function* groupSteps(state: State): Iterable<Step> {
    const { group, records } = state;
    const next = (change: Partial<State['group']>) => ({ group: { ...group, ...change } });
    if (group.phase === 'new') {
      yield ['the group takes the fast path', next({ phase: 'prepared', version: FAST })];
      for (const [name, base, change] of prepares(state, BALLOT)) {
        const promises = holds('a prepare round precedes any version that is not directly above its base')
          ? change.promises
          : state.promises;
        yield [name, { ...change, promises, ...next({ phase: 'prepared', base, version: BALLOT }) }];
      }
    }
    if (group.phase === 'prepared') yield* stages(state);
    if (group.phase === 'prepared' || group.phase === 'granted')
      yield ['the prefix ends before the item', next({ phase: 'cut' })];
    if (group.phase === 'granted')
      yield ['COMMIT is sent', { ...next({ phase: 'sent' }), sent: incremented(group, 1, 0) }];
    if (group.phase === 'sent') yield ['the group times out', next({ phase: 'failed' })];
    const hasFailed = group.phase === 'failed';
    const isCut = group.phase === 'cut' || group.phase === 'unchanged';
    if (isCut || (hasFailed && !holds('the promises stay once COMMIT has the record')))
      for (const [i, promise] of state.promises.entries())
        if (promise === BALLOT) yield [`${i} gets the release`, { promises: replaced(state.promises, i, 0) }];
    if (
      group.phase === 'cut' ||
      (hasFailed && !holds('the command runs again only if COMMIT lacks its record'))
    )
      for (const [name, base, { promises }, majority] of prepares(state, SECOND_BALLOT)) {
        const record = incremented({ base, version: SECOND_BALLOT }, 1, 0);
        const stored = records.map((each, i) => (majority.includes(i) ? record : each));
        yield [`${name} and accept`, { records: stored, promises, ...next({ phase: 'done' }) }];
      }
  }

  function* stages(state: State): Iterable<Step> {
    const { group, records, promises, rival } = state;
    const isOutdated = rival.phase === 'done' && group.base[2] === 0;
    for (const majority of MAJORITIES) {
      if (majority.every((i) => records[i]![0] < group.version && promises[i]! <= group.version)) {
        // Without a promise the result is outdated too, but the loss is the graver fault.
        const isChecked = holds('a prepare round precedes any version that is not directly above its base');
        const change = {
          group: { ...group, phase: 'granted' },
          isOutdated: isChecked && isOutdated,
        } as const;
        yield [`${majority} grant the proposal`, change];
      }
      const isRead = holds('a key that does not change is staged as a read of its base');
      if (!isRead || majority.every((i) => records[i]![0] === group.base[0]))
        yield [`${majority} grant the read`, { group: { ...group, phase: 'unchanged' }, isOutdated }];
    }
  }

  function* commits(state: State): Iterable<Step> {
    const { sent, group } = state;
    if (sent === null) return;
    for (const i of state.records.keys()) {
      const stored = accept(state, i, sent, holds('a higher promise blocks the COMMIT'));
      const counts =
        stored !== undefined || (state.records[i]![0] > sent[0] && !holds('only an acceptance counts'));
      const counted = counts && group.phase === 'sent' ? acknowledged(group, i) : group;
      yield [`${i} gets the COMMIT`, { ...stored, group: counted }];
    }
  }

  const idle = { phase: 'new', base: [0, 0, 0], version: 0, acceptedBy: 0 } as const;
  return {
    initial: {
      records: [idle.base, idle.base, idle.base],
      promises: [0, 0, 0],
      group: idle,
      rival: idle,
      sent: null,
      isOutdated: false,
    },
    *steps(state) {
      yield* groupSteps(state);
      yield* commits(state);
      yield* rivalSteps(state);
      for (const record of state.records)
        for (const i of state.records.keys())
          yield [`a repair brings ${record[0]} to ${i}`, accept(state, i, record) ?? {}];
    },
    violation({ records, group, rival, isOutdated }) {
      if (records.some(([, ofGroup]) => ofGroup > 1)) return TWICE;
      for (const [, ofGroup, ofRival] of MAJORITIES.map((majority) => newestOf(records, majority)))
        if ((group.phase === 'done' && ofGroup === 0) || (rival.phase === 'done' && ofRival === 0))
          return LOST;
      return isOutdated ? OUTDATED : undefined;
    },
  };
}

function* rivalSteps(state: State): Iterable<Step> {
  const { rival } = state;
  if (rival.phase === 'new')
    for (const version of RIVAL_BALLOTS)
      for (const [name, base, change] of prepares(state, version))
        yield [name, { ...change, rival: { ...rival, phase: 'sent', base, version } }];
  if (rival.phase !== 'sent') return;
  for (const i of state.records.keys()) {
    const stored = accept(state, i, incremented(rival, 0, 1));
    if (stored !== undefined) yield [`${i} accepts the rival`, { ...stored, rival: acknowledged(rival, i) }];
  }
}

/** A majority promises the ballot, and stores the base unless an earlier promise forbids that. */
function* prepares(state: State, ballot: number) {
  const { records, promises } = state;
  for (const majority of MAJORITIES) {
    if (majority.some((i) => records[i]![0] >= ballot || promises[i]! >= ballot)) continue;
    const base = newestOf(records, majority);
    const change = {
      records: records.map((each, i) => (majority.includes(i) && promises[i]! <= base[0] ? base : each)),
      promises: promises.map((each, i) => (majority.includes(i) ? ballot : each)),
    };
    yield [`${majority} promise ${ballot}`, base, change, majority] as const;
  }
}

/** The accept rule. */
function accept({ records, promises }: State, i: number, record: Record, heedsPromise = true) {
  if (record[0] === records[i]![0]) return { records };
  if (record[0] < records[i]![0] || (heedsPromise && record[0] < promises[i]!)) return undefined;
  return { records: replaced(records, i, record) };
}

function acknowledged<P extends Proposer<string>>(proposer: P, replica: number): P {
  const acceptedBy = proposer.acceptedBy | (1 << replica);
  const isCommitted = (acceptedBy & (acceptedBy - 1)) !== 0;
  return isCommitted ? { ...proposer, phase: 'done', acceptedBy: 0 } : { ...proposer, acceptedBy };
}

function incremented(
  { base, version }: { base: Record; version: number },
  group: number,
  rival: number,
): Record {
  return [version, base[1] + group, base[2] + rival];
}

function newestOf(records: readonly Record[], majority: readonly number[]): Record {
  return majority.map((i) => records[i]!).reduce((a, b) => (b[0] > a[0] ? b : a));
}
