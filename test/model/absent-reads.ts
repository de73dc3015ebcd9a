/**
 * Two quorum reads that find a key absent prove that it was absent between them (`src/docs/transactions.md`). Three replicas hold the
 * key. Meanwhile it may be set, deleted or expired, and its tombstones collected or brought back. No step takes any particular time.
 */
import type { Model } from './search.ts';

export const WAS_ABSENT = 'the key was absent between two reads that agree';

/** For each rule, the scenario that fails without it. */
export const ABSENCE_RULES = {
  'both reads have the same watermark': 'a delete',
  'a tombstone needs the watermark too': 'an old tombstone',
  'the watermark is the collected time, and not the proposed one': 'an expiry',
  'all replies to a read have the same watermark': 'an expiry',
} as const;

type Rule = keyof typeof ABSENCE_RULES;

/** The key's records, in the order of their versions. An expired form has the time of its value. */
const [NONE, OLD_TOMBSTONE, VALUE, EXPIRED, DELETED] = [0, 1, 2, 3, 4];
const TIMES = [0, 1, 2, 2, 3];
const REPLICAS = [0, 1, 2];

/** The records that may be written. */
export const ABSENCE_SCENARIOS = {
  'a delete': [VALUE, DELETED],
  'an expiry': [VALUE, EXPIRED],
  'an old tombstone': [OLD_TOMBSTONE, VALUE, EXPIRED],
};

interface Replica {
  readonly record: number;
  readonly collected: number;
  /** To the read in flight. */
  readonly hasReplied: boolean;
  /** The horizon of a round on which all replicas have agreed, and the tombstone that it listed. */
  readonly round?: readonly [horizon: number, listed: number] | undefined;
}

/** What the replies to a read have in common. */
interface Reading {
  readonly record: number;
  readonly watermark: number;
}

interface State {
  readonly replicas: readonly Replica[];
  readonly proposed: number;
  /** The newest record that a majority has held, and so the key's state. */
  readonly committed: number;
  /** The read in flight, after its first reply. */
  readonly partial: Reading | undefined;
  readonly first: Reading | undefined;
  /** Whether the key had its value at the serialization point; undefined before that. */
  readonly wasPresent: boolean | undefined;
  readonly isValidated: boolean;
}

type Step = readonly [string, Partial<State>];

/** The replicas are interchangeable. */
function sorted(replicas: Replica[]): Replica[] {
  const rank = ({ record, collected, hasReplied, round = [0, 0] }: Replica) =>
    [record, collected, Number(hasReplied), ...round].reduce((sum, digit) => 5 * sum + digit);
  return replicas.sort((a, b) => rank(a) - rank(b));
}

export function absenceModel(records: readonly number[], broken?: Rule): Model<State> {
  const holds = (rule: Rule) => broken !== rule;

  function changed(state: State, i: number, change: Partial<Replica>): Partial<State> {
    const replicas = sorted(state.replicas.map((each, j) => (j === i ? { ...each, ...change } : each)));
    const median = replicas[1]!.record;
    return { replicas, committed: Math.max(state.committed, median) };
  }

  function* replicaSteps(state: State, i: number): Iterable<Step> {
    const { record, collected, round } = state.replicas[i]!;
    const store = (next: number) => changed(state, i, { record: next });
    for (const next of records.filter((each) => each > record)) {
      const isWrite = next !== EXPIRED && TIMES[next]! > state.proposed;
      const isRepair = next === OLD_TOMBSTONE || state.replicas.some((each) => each.record === next);
      const mayResurrect = next === VALUE && TIMES[VALUE]! <= collected;
      if (isWrite || (isRepair && !mayResurrect)) yield [`${i} stores ${next}`, store(next)];
    }
    if (record === VALUE && records.includes(EXPIRED)) yield [`${i} expires the value`, store(EXPIRED)];
    if (round === undefined) return;
    const [horizon, listed] = round;
    const after = { record: record === listed ? NONE : record, collected: Math.max(collected, horizon) };
    yield [`${i} collects up to ${horizon}`, changed(state, i, { ...after, round: undefined })];
  }

  function* roundSteps({ replicas, proposed }: State): Iterable<Step> {
    const next = records.map((record) => TIMES[record]!).find((time) => time > proposed);
    if (next !== undefined) yield [`${next} is proposed`, { proposed: next }];
    const digests = replicas.map(({ record }) => (TIMES[record]! <= proposed ? record : NONE));
    if (proposed === 0 || digests.some((each) => each !== digests[0])) return;
    const round = [proposed, digests[0] === VALUE ? NONE : digests[0]!] as const;
    yield ['the digests agree', { replicas: replicas.map((each) => ({ ...each, round })) }];
  }

  /** A read whose replies differ writes the newest back, and so ends like one that began later. */
  function* readSteps(state: State, i: number): Iterable<Step> {
    const { partial, first, wasPresent } = state;
    const { record, collected, hasReplied } = state.replicas[i]!;
    // The two replies that count are slow, and a later one comes from a replica that then fails.
    if (
      first !== undefined &&
      wasPresent === undefined &&
      !holds('all replies to a read have the same watermark')
    )
      yield [
        `${i} raises the watermark`,
        { first: { ...first, watermark: Math.max(first.watermark, collected) } },
      ];
    if (hasReplied || (first !== undefined && wasPresent === undefined)) return;
    const watermark = holds('the watermark is the collected time, and not the proposed one')
      ? collected
      : state.proposed;
    if (partial === undefined) {
      if (record !== VALUE)
        yield [
          `${i} replies`,
          { ...changed(state, i, { hasReplied: true }), partial: { record, watermark } },
        ];
      return;
    }
    if (record !== partial.record || watermark !== partial.watermark) return;
    if (first === undefined) {
      const replicas = sorted(state.replicas.map((each) => ({ ...each, hasReplied: false })));
      yield [`${i} ends the first read`, { replicas, partial: undefined, first: { record, watermark } }];
      return;
    }
    const isExempt =
      !holds('both reads have the same watermark') ||
      (record !== NONE && !holds('a tombstone needs the watermark too'));
    if (record === first.record && (watermark === first.watermark || isExempt))
      yield [`${i} ends the second read`, { isValidated: true }];
  }

  return {
    initial: {
      replicas: REPLICAS.map(() => ({ record: NONE, collected: 0, hasReplied: false, round: undefined })),
      proposed: 0,
      committed: NONE,
      partial: undefined,
      first: undefined,
      wasPresent: undefined,
      isValidated: false,
    },
    *steps(state) {
      // Only a serialization point at which the key has its value can lead to a violation.
      if (state.isValidated || (state.committed > VALUE && !state.wasPresent)) return;
      if (state.first !== undefined && state.committed === VALUE) yield ['the run', { wasPresent: true }];
      yield* roundSteps(state);
      for (const i of REPLICAS) {
        yield* replicaSteps(state, i);
        yield* readSteps(state, i);
      }
    },
    violation: ({ isValidated, wasPresent }) => (isValidated && wasPresent ? WAS_ABSENT : undefined),
  };
}
