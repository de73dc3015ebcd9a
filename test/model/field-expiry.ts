/**
 * The expiry of one field on three replicas (`src/docs/collections.md`). Two proposers, whose clocks may disagree, each run an expiry, a
 * renewal or a failing command. The first may take the fast path. Any proposal may stop at a minority, and repairs copy records.
 */
import { includes, type Model, replaced } from './search.ts';

const RETURNED = 'a field can be read after it was reported absent';
const RENEWAL_LOST = 'an acknowledged renewal is lost';
const WRONG_EVENTS = 'the events differ from the committed expiries';

/** Each rule, with the violation that follows without it. */
export const FIELD_EXPIRY_RULES = {
  'never filter by the clock': RETURNED,
  'reply after the commit': RETURNED,
  'commit the expiry although the command fails': RETURNED,
  'expire the base, not the record that was found due': RENEWAL_LOST,
  'publish after the commit': WRONG_EVENTS,
};

type Field = 'timed' | 'hidden' | 'renewed';
const COMMANDS = ['expire', 'renew', 'fail'] as const;
const REPLICAS = [0, 1, 2];
const MAJORITIES = [
  [0, 1],
  [0, 2],
  [1, 2],
];
/** Versions. The fast path's follows the first immediately, and excludes the lower ballot, which is the same proposer's. */
const [FIRST, FAST, LOW_BALLOT, HIGH_BALLOT] = [0, 1, 2, 3];

interface Proposal {
  readonly field: Field;
  readonly repliesAbsent: boolean;
  readonly hasEvent: boolean;
}

interface State {
  /** By replica. */
  readonly held: readonly number[];
  readonly promised: readonly number[];
  /** By version: its contents, and the replicas that have ever stored it. */
  readonly proposals: readonly (Proposal | undefined)[];
  readonly stored: readonly number[];
}

const isCommitted = ({ stored }: State, version: number) =>
  REPLICAS.filter((at) => includes(stored[version]!, 1 << at)).length > 1;

function store(state: State, replicas: readonly number[], version: number): Partial<State> {
  return {
    held: state.held.map((held, at) => (replicas.includes(at) ? version : held)),
    stored: replaced(
      state.stored,
      version,
      replicas.reduce((set, at) => set | (1 << at), state.stored[version]!),
    ),
  };
}

export function fieldExpiryModel(without?: keyof typeof FIELD_EXPIRY_RULES): Model<State> {
  const has = (rule: keyof typeof FIELD_EXPIRY_RULES) => rule !== without;

  function run(command: (typeof COMMANDS)[number], base: Field, isLate: boolean): Proposal {
    const isBlind = command === 'expire' && !has('expire the base, not the record that was found due');
    const expires = isLate && (base === 'timed' || (isBlind && base === 'renewed'));
    const repliesAbsent = expires || base === 'hidden';
    if (command === 'fail' && !has('commit the expiry although the command fails'))
      return { field: base, repliesAbsent, hasEvent: false };
    const kept = command === 'renew' ? 'renewed' : base;
    return { field: repliesAbsent ? 'hidden' : kept, repliesAbsent, hasEvent: expires };
  }

  function* propose(
    { proposals }: State,
    version: number,
    base: number,
    prepared: Partial<State>,
  ): Iterable<[string, Partial<State>]> {
    for (const command of COMMANDS)
      for (const isLate of [false, true])
        yield [
          `${version} on ${base}: ${command} ${isLate ? 'after' : 'before'} the deadline`,
          {
            ...prepared,
            proposals: replaced(proposals, version, run(command, proposals[base]!.field, isLate)),
          },
        ];
  }

  return {
    initial: {
      held: [FIRST, FIRST, FIRST],
      promised: [FIRST, FIRST, FIRST],
      proposals: [{ field: 'timed', repliesAbsent: false, hasEvent: false }, undefined, undefined, undefined],
      stored: [7, 0, 0, 0],
    },
    *steps(state) {
      const { held, promised, proposals } = state;
      const isFirstIdle = (proposals[FAST] ?? proposals[LOW_BALLOT]) === undefined;
      if (isFirstIdle) yield* propose(state, FAST, FIRST, {});
      for (const ballot of isFirstIdle ? [LOW_BALLOT, HIGH_BALLOT] : [HIGH_BALLOT])
        for (const quorum of MAJORITIES) {
          if (quorum.some((at) => Math.max(held[at]!, promised[at]!) >= ballot)) continue;
          const base = Math.max(...quorum.map((at) => held[at]!));
          yield* propose(state, ballot, base, {
            ...store(state, quorum, base),
            promised: promised.map((old, at) => (quorum.includes(at) ? ballot : old)),
          });
        }
      for (const [version, proposal] of proposals.entries())
        for (const at of REPLICAS)
          if (proposal !== undefined && version > held[at]! && version >= promised[at]!)
            yield [`${at} stores ${version}`, store(state, [at], version)];
    },
    violation(state) {
      const made = state.proposals.filter((each) => each !== undefined);
      const committed = made.filter((each) => isCommitted(state, state.proposals.indexOf(each)));
      // A read returns a version once a majority holds it.
      const readable = MAJORITIES.flatMap(([a, b]) =>
        state.held[a!] === state.held[b!] ? [state.proposals[state.held[a!]!]!.field] : [],
      );
      const isReportedAbsent =
        (has('reply after the commit') ? committed : made).some(({ repliesAbsent }) => repliesAbsent) ||
        (!has('never filter by the clock') && readable.includes('timed'));
      if (isReportedAbsent && readable.some((field) => field !== 'hidden')) return RETURNED;
      const ever = (wanted: Field) => committed.some(({ field }) => field === wanted);
      if (ever('renewed') && readable.some((field) => field !== 'renewed')) return RENEWAL_LOST;
      const events = (has('publish after the commit') ? committed : made).filter(({ hasEvent }) => hasEvent);
      return events.length === Number(ever('hidden')) ? undefined : WRONG_EVENTS;
    },
  };
}
