/**
 * The gate through which a replica begins voting (`src/docs/repair.md`). Three replicas hold one key. An atomic operation does not see a plain
 * write with a lower version, so that write must never commit while the proposal can still win. Then all replicas fail at once, and recover
 * under the rule for power outages, although their logs are whole. Any of them can restart at any time, and lose its unsynced writes.
 */
import type { Model } from './search.ts';

const OVERWRITTEN = 'no committed write is replaced by a proposal that did not see it';

/** For each rule, the invariant that fails without it. */
export const GATE_RULES = {
  'a replica that begins voting withholds its promised keys': OVERWRITTEN,
  'a start without the full-vote marker withholds them too': OVERWRITTEN,
  'the marker is deleted before a copy': OVERWRITTEN,
  'the marker is stored only while no slot is withheld': OVERWRITTEN,
  'the marker is stored only while no key is withheld': OVERWRITTEN,
};

/** Records are their versions. The proposal's is also the ballot. */
const [BASE, WRITE, PROPOSAL] = [0, 1, 2];
const ALL = [0, 1, 2];
const QUORUMS = ALL.map((i) => ALL.filter((j) => j !== i));

interface Log {
  readonly record: number;
  /** Its promise is outstanding. */
  readonly hasPromise: boolean;
  readonly isLost: boolean;
  readonly hasMarker: boolean;
}

interface Replica extends Log {
  /** The log before its last write, which is not fsynced. */
  readonly disk: Log | null;
  readonly isKeyWithheld: boolean;
}

interface State {
  readonly replicas: readonly Replica[];
  readonly proposer: 'idle' | 'prepared' | 'ended';
  /** A client has seen the write. */
  readonly isSeen: boolean;
}

type Step = readonly [string, Partial<State>];

export function gateModel(broken?: keyof typeof GATE_RULES): Model<State> {
  const holds = (rule: keyof typeof GATE_RULES) => broken !== rule;
  const changed = ({ replicas }: State, set: readonly number[], fields: Partial<Replica>) => ({
    replicas: replicas.map((each, i) => (set.includes(i) ? { ...each, disk: null, ...fields } : each)),
  });
  const voting = ({ replicas }: State) =>
    QUORUMS.filter((quorum) => quorum.every((i) => !replicas[i]!.isLost && !replicas[i]!.isKeyWithheld));

  /** An operation that resolves a withheld key ends the conflict, because its version is above the proposal. So it is no step. */
  function* requests(state: State): Iterable<Step> {
    const { replicas, proposer } = state;
    const allHold = (quorum: readonly number[], record: number) =>
      quorum.every((i) => replicas[i]!.record === record);
    for (const quorum of proposer === 'idle' ? QUORUMS : [])
      yield [
        `prepare on ${quorum}`,
        { ...changed(state, quorum, { hasPromise: true }), proposer: 'prepared' },
      ];
    if (proposer === 'idle') return;
    const isSent = proposer === 'prepared' || replicas.some(({ record }) => record === PROPOSAL);
    for (const [i, { record, hasPromise }] of replicas.entries()) {
      if (record < WRITE && !hasPromise)
        yield [`${i} stores the write`, changed(state, [i], { record: WRITE })];
      const ended = { record: PROPOSAL, hasPromise: false, isKeyWithheld: false };
      if (record < PROPOSAL && isSent) yield [`${i} stores the proposal`, changed(state, [i], ended)];
    }
    if (voting(state).some((quorum) => allHold(quorum, WRITE)))
      yield ['a client sees the write', { isSeen: true }];
    const lost = { isLost: true, hasMarker: !holds('the marker is deleted before a copy') };
    if (proposer === 'prepared') yield ['all fail', { ...changed(state, ALL, lost), proposer: 'ended' }];
  }

  function* gate(state: State, i: number): Iterable<Step> {
    const { disk, isKeyWithheld, ...log } = state.replicas[i]!;
    for (const j of log.isLost ? QUORUMS[i]! : []) {
      const record = Math.max(log.record, state.replicas[j]!.record);
      const hasPromise = log.hasPromise && record < PROPOSAL;
      const isWithheld = hasPromise && holds('a replica that begins voting withholds its promised keys');
      const recovered = { record, hasPromise, isLost: false, isKeyWithheld: isWithheld };
      yield [`${i} recovers from ${j}`, changed(state, [i], recovered)];
    }
    const isBusy =
      (log.isLost && holds('the marker is stored only while no slot is withheld')) ||
      (isKeyWithheld && holds('the marker is stored only while no key is withheld'));
    if (!log.hasMarker && !isBusy)
      yield [`${i} stores the marker`, changed(state, [i], { hasMarker: true, disk: log })];
    for (const kept of disk === null ? [log] : [log, disk]) {
      const isWithheld =
        kept.hasPromise &&
        !kept.hasMarker &&
        holds('a start without the full-vote marker withholds them too');
      yield [`${i} restarts`, changed(state, [i], { ...kept, isKeyWithheld: isWithheld })];
    }
  }

  const replica = { record: BASE, hasPromise: false, isLost: false, hasMarker: true };
  return {
    initial: {
      replicas: ALL.map(() => ({ ...replica, disk: null, isKeyWithheld: false })),
      proposer: 'idle',
      isSeen: false,
    },
    *steps(state) {
      yield* requests(state);
      for (const i of ALL) yield* gate(state, i);
    },
    violation: ({ replicas, isSeen }) =>
      isSeen && replicas.some(({ record }) => record === PROPOSAL) ? OVERWRITTEN : undefined,
  };
}
