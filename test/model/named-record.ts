/**
 * A prepare request that names the proposer's cached record (`src/docs/atomic-operations.md`). The cache may hold any version, such as a
 * value that the other replicas have deleted and collected. A replica's record and the cache may change at any time, and a request
 * may wait for a rival. The round must learn exactly what it would learn if every replica sent its record.
 */
import { type Model, replaced } from './search.ts';

const FALSE_HOLDER = 'a promise counts only for the version that its replica held';
const WRONG_RECORD = 'the proposer has the record of its base';

/** For each rule, the invariant that fails without it. */
export const NAMED_RECORD_RULES = {
  'a replica without a record does not reply "same"': FALSE_HOLDER,
  'a request that waits keeps the named version': FALSE_HOLDER,
  'a replica with an older record sends it': WRONG_RECORD,
  'the proposer copies the record that it names': WRONG_RECORD,
};

/** A record is represented by its version. */
const NONE = 0;
const VERSIONS = [NONE, 1, 2];

interface Replica {
  readonly held: number;
  readonly hasWaited: boolean;
  /** What it held when it promised, and what the proposer made of its reply. */
  readonly promise?: { readonly held: number; readonly counted: number };
}

interface State {
  /** The majority that replies. */
  readonly replicas: readonly Replica[];
  readonly cached: number;
  /** Undefined until the round begins. */
  readonly named: number | undefined;
  readonly base: number;
  readonly baseRecord: number;
}

type Reply = 'same' | 'version' | 'record';

export function namedRecordModel(broken?: keyof typeof NAMED_RECORD_RULES): Model<State> {
  const holds = (rule: keyof typeof NAMED_RECORD_RULES) => broken !== rule;

  function replyOf({ held, hasWaited }: Replica, named: number): Reply {
    const have = hasWaited && !holds('a request that waits keeps the named version') ? NONE : named;
    if (held === have) return 'same';
    if (held === NONE) return holds('a replica without a record does not reply "same"') ? 'version' : 'same';
    return held < have && !holds('a replica with an older record sends it') ? 'version' : 'record';
  }

  function promised(state: State, i: number, named: number): Partial<State> {
    const replica = state.replicas[i]!;
    const { held } = replica;
    const reply = replyOf(replica, named);
    const counted = reply === 'same' ? named : held;
    const replicas = replaced(state.replicas, i, { ...replica, promise: { held, counted } });
    if (counted <= state.base) return { replicas };
    const own = holds('the proposer copies the record that it names') ? named : state.cached;
    return {
      replicas,
      base: counted,
      baseRecord: { same: own, version: state.baseRecord, record: held }[reply],
    };
  }

  const empty = { held: NONE, hasWaited: false };
  return {
    initial: { replicas: [empty, empty], cached: NONE, named: undefined, base: NONE, baseRecord: NONE },
    *steps(state) {
      const { replicas, named } = state;
      for (const cached of VERSIONS) yield [`the cache gets ${cached}`, { cached }];
      if (named === undefined) yield [`the proposer names ${state.cached}`, { named: state.cached }];
      for (const [i, replica] of replicas.entries()) {
        if (replica.promise !== undefined) continue;
        const changed = (change: Partial<Replica>) => ({
          replicas: replaced(replicas, i, { ...replica, ...change }),
        });
        for (const held of VERSIONS) yield [`${i} gets ${held}`, changed({ held })];
        if (named === undefined) continue;
        yield [`${i} waits for a rival`, changed({ hasWaited: true })];
        yield [`${i} promises`, promised(state, i, named)];
      }
    },
    violation({ replicas, base, baseRecord }) {
      if (replicas.some(({ promise }) => promise?.counted !== promise?.held)) return FALSE_HOLDER;
      return base === baseRecord ? undefined : WRONG_RECORD;
    },
  };
}
