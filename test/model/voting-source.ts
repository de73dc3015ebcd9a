/**
 * The copy that `voting.ts` takes as one step (`src/docs/repair.md`). A replica that recovers or takes over a slot gets a source's
 * report, its listing and then its record. Before each reply, the source may lose the slot in any way, and get it back.
 */
import type { Model } from './search.ts';

const REMOVED = 'the replica keeps the acknowledged write';
const OVERRATED = 'a source that counts as sure or weak has supplied what that promises';
const STUCK = 'a source answers the requests that its current report leads to';

/** For each rule, the invariant that fails without it. */
export const SOURCE_RULES = {
  'a listing vouches for the slot': OVERRATED,
  'a fetched record vouches for the slot': OVERRATED,
  'a source that was sure refuses once it is weak': OVERRATED,
  'a source refuses once its collected time has fallen': REMOVED,
  'a slot that was reported as lost is pulled without vouching': STUCK,
};

type Rule = keyof typeof SOURCE_RULES;

const [LOST, WEAK, SURE] = [0, 1, 2];
/** `NEW` is the acknowledged write. */
const [NONE, OLD, NEW] = [0, 1, 2];

interface Report {
  readonly kind: number;
  /** The collected time is above the write, so its lack proves a delete. */
  readonly hasCollected: boolean;
}

interface State {
  readonly phase: 'start' | 'idle' | 'reported' | 'listed' | 'copied' | 'counted' | 'refused';
  readonly own: number;
  readonly source: Report;
  readonly held: number;
  readonly isSynced: boolean;
  /** The operator has accepted the loss of the source's copy. */
  readonly isReleased: boolean;
  readonly lossesLeft: number;
  readonly report: Report;
  readonly listed: number;
  readonly hasRemoved: boolean;
}

type Step = readonly [string, Partial<State>];

const NOTHING: Report = { kind: LOST, hasCollected: false };

export function sourceModel(broken?: Rule): Model<State> {
  const holds = (rule: Rule) => broken !== rule;

  function isCurrent({ source, report }: State): boolean {
    const needed = holds('a source that was sure refuses once it is weak') ? report.kind : WEAK;
    const hasFallen = report.hasCollected && !source.hasCollected;
    return (
      source.kind >= Math.max(WEAK, needed) &&
      !(hasFallen && holds('a source refuses once its collected time has fallen'))
    );
  }

  function passes(state: State, check: Rule): boolean {
    const isExempt =
      state.report.kind === LOST && holds('a slot that was reported as lost is pulled without vouching');
    return isExempt || !holds(check) || isCurrent(state);
  }

  function* losses(state: State): Iterable<Step> {
    const lossesLeft = state.lossesLeft - 1;
    const { source, held, isSynced } = state;
    yield ['purge or wipe the source', { source: NOTHING, held: NONE, lossesLeft }];
    // The collected time is logged after the records that it covers, so it survives.
    const weak = { ...source, kind: Math.min(source.kind, WEAK) };
    yield ['cut its power', { source: weak, held: isSynced ? held : Math.min(held, OLD), lossesLeft }];
    const released = { ...source, hasCollected: false };
    yield ['release its slot', { source: released, held: NONE, isReleased: true, lossesLeft }];
  }

  function* copies(state: State): Iterable<Step> {
    const { phase, own, source, held, report, listed } = state;
    const refusal = {
      phase: JSON.stringify(report) === JSON.stringify(source) ? 'refused' : 'idle',
    } as const;
    const ask = (name: string, check: Rule, change: Partial<State>): Step =>
      passes(state, check) ? [name, change] : [`fail to ${name}`, refusal];
    if (phase === 'idle') yield ['report', { phase: 'reported', report: source }];
    if (phase === 'reported')
      yield ask('list', 'a listing vouches for the slot', { phase: 'listed', listed: held });
    if (phase === 'copied') yield ['count', { phase: 'counted' }];
    if (phase !== 'listed') return;
    if (listed === NONE && own !== NONE && report.hasCollected) {
      const removal = { phase: 'copied', own: NONE, hasRemoved: own === NEW } as const;
      yield ['remove', removal];
    } else if (listed <= own) yield ['fetch nothing', { phase: 'copied' }];
    else if (held === NONE) yield ['fetch an empty record', { phase: 'idle' }];
    else
      yield ask('fetch', 'a fetched record vouches for the slot', {
        phase: 'copied',
        own: Math.max(own, held),
      });
  }

  return {
    initial: {
      phase: 'start',
      own: NONE,
      source: { kind: SURE, hasCollected: false },
      held: NEW,
      isSynced: false,
      isReleased: false,
      lossesLeft: 2,
      report: NOTHING,
      listed: NONE,
      hasRemoved: false,
    },
    *steps(state) {
      const { phase, source } = state;
      if (phase === 'start') {
        yield ['fsync', { isSynced: true }];
        if (state.isSynced) yield ['collect a later delete', { source: { ...source, hasCollected: true } }];
        for (const own of [NONE, OLD, NEW]) yield [`begin with record ${own}`, { phase: 'idle', own }];
        return;
      }
      if (phase === 'counted') return;
      if (state.lossesLeft > 0) yield* losses(state);
      if (source.kind !== SURE)
        yield ['recover the source', { source: { kind: SURE, hasCollected: state.isSynced }, held: NEW }];
      yield* copies(state);
    },
    violation({ phase, own, report, isSynced, isReleased, hasRemoved }) {
      if (hasRemoved) return REMOVED;
      if (phase === 'refused') return STUCK;
      const isPromised = report.kind === SURE || (report.kind === WEAK && isSynced);
      return phase === 'counted' && isPromised && !isReleased && own !== NEW ? OVERRATED : undefined;
    },
  };
}
