/**
 * A replica with an entry whose key it cannot read (`src/docs/repair.md`). Three replicas hold one key, which is set, deleted and
 * set again. Replica 2 can be excused. At any step, a replica's entry can be damaged, or the replica can lose its power or its disk.
 * `absence.ts` has the steps of an excusal, which are atomic here.
 */
import type { Model } from './search.ts';

const RETURNED = 'a deleted key stays deleted';
const LOST = 'no committed write is lost silently';
const NEEDLESS = 'a write is given up only after a second fault';
const STUCK = 'the replicas can always vote and agree again';

/** For each rule, the invariant that fails first without it. */
export const UNREADABLE_RULES = {
  'a resync does not take an unreadable entry for a lack': LOST,
  'a recovery does not take an unreadable entry for a lack': LOST,
  'a round does not take an unreadable entry for a lack': LOST,
  'a member resolves its own entry before it completes a resync': RETURNED,
  'an entry is removed only after all other owners lack its key': LOST,
  'the removal is reported unless those owners are intact': LOST,
  'an entry that no other owner has is removed': STUCK,
  'a copy replaces an entry without a quorum only if it is the same': RETURNED,
  'a member that is behind offers its copy': STUCK,
  'the operator can release the slot': STUCK,
};
export type UnreadableRule = keyof typeof UNREADABLE_RULES;

/** Records are their versions: 1 and 3 are values. */
const [NOTHING, TOMBSTONE] = [0, 2];
const isValue = (record: number) => record % 2 === 1;
const ABSENT = 2;
const ALL = [0, 1, 2];
const peersOf = (i: number) => ALL.filter((j) => j !== i);

interface Replica {
  readonly record: number;
  /** After a `flipped` bit, the remains identify the record, and it may become readable again. */
  readonly damage: 'none' | 'flipped' | 'zeroed';
  /** It refuses a value up to this version while it has no record. */
  readonly collected: number;
  readonly loss: 'none' | 'tail' | 'disk';
  /** The peers that have shown no record since the damage, and whether one of them was not intact. */
  readonly compared: number;
  readonly isUnsure: boolean;
}

interface State {
  readonly replicas: readonly Replica[];
  readonly issued: number;
  readonly committed: number;
  readonly isBehind: boolean;
  readonly wasExcused: boolean;
  /** The horizon of the last round without the absent member. */
  readonly exclusion: number;
  readonly faults: number;
  /** The log has reported a possible loss, or the operator has accepted one. */
  readonly isReported: boolean;
}

type Step = readonly [string, Partial<State>];

const READABLE = { damage: 'none', compared: 0, isUnsure: false } as const;

export function unreadableModel(faultsMax: number, broken?: UnreadableRule): Model<State> {
  const holds = (rule: UnreadableRule) => broken !== rule;
  const change = (state: State, i: number, fields: Partial<Replica>) => ({
    replicas: state.replicas.with(i, { ...state.replicas[i]!, ...fields }),
  });
  const isBehind = (state: State, i: number) => i === ABSENT && state.isBehind;
  const isReadable = ({ damage }: Replica) => damage === 'none';
  const listed = (replica: Replica) => (isReadable(replica) ? replica.record : NOTHING);
  const votes = (state: State, i: number) =>
    state.replicas[i]!.loss === 'none' && isReadable(state.replicas[i]!) && !isBehind(state, i);
  const quorums = (state: State) => ALL.map(peersOf).filter((pair) => pair.every((i) => votes(state, i)));

  function* requests(state: State): Iterable<Step> {
    const issued = state.issued + 1;
    for (const pair of issued > 3 ? [] : quorums(state)) {
      const replicas = state.replicas.map((each, i) =>
        pair.includes(i) ? { ...each, record: issued } : each,
      );
      yield [`write ${issued} to ${pair}`, { replicas, issued, committed: issued }];
    }
  }

  function* rounds(state: State): Iterable<Step> {
    const { replicas, issued } = state;
    const collectors = replicas.filter((_, i) => !isBehind(state, i));
    const takesPart = (each: Replica) =>
      each.loss === 'none' &&
      listed(each) === listed(collectors[0]!) &&
      (isReadable(each) || !holds('a round does not take an unreadable entry for a lack'));
    if (collectors.every(takesPart)) {
      const agreed = replicas.map((each, i) => (isBehind(state, i) ? each : { ...each, collected: issued }));
      yield ['agree', { replicas: agreed, exclusion: state.isBehind ? issued : 0 }];
    }
    for (const [i, each] of replicas.entries())
      if (listed(each) === TOMBSTONE && each.collected >= TOMBSTONE)
        yield [`collect at ${i}`, change(state, i, { record: NOTHING })];
  }

  function* failures(state: State): Iterable<Step> {
    const { replicas } = state;
    if (!state.wasExcused) yield ['excuse', { isBehind: true, wasExcused: true }];
    for (const [i, self] of replicas.entries()) {
      if (self.damage === 'flipped') yield [`${i} reads its entry again`, change(state, i, READABLE)];
      if (state.faults === faultsMax) continue;
      const faults = state.faults + 1;
      for (const damage of listed(self) === NOTHING ? [] : (['flipped', 'zeroed'] as const))
        yield [`${i} is ${damage}`, { ...change(state, i, { damage }), faults }];
      if (self.loss === 'none')
        yield [`cut the power of ${i}`, { ...change(state, i, { loss: 'tail', collected: 0 }), faults }];
      if (replicas.every(({ loss }) => loss !== 'disk') && !isBehind(state, i)) {
        const empty = { ...READABLE, record: NOTHING, collected: 0, loss: 'disk' } as const;
        yield [`wipe ${i}`, { ...change(state, i, empty), faults }];
      }
    }
  }

  function* repairs(state: State, i: number): Iterable<Step> {
    const self = state.replicas[i]!;
    const sources = peersOf(i).filter((j) => !isBehind(state, j));
    const peers = sources.map((j) => state.replicas[j]!);
    for (const record of isReadable(self) && !isBehind(state, i) ? peers.map(listed) : []) {
      const mayResurrect = self.record === NOTHING && isValue(record) && record <= self.collected;
      if (record > self.record && !mayResurrect) yield [`repair ${i}`, change(state, i, { record })];
    }
    if (self.loss === 'none' || !isReadable(self) || isBehind(state, i) || peers.length < 2) return;
    if (!peers.every(isReadable) && holds('a recovery does not take an unreadable entry for a lack')) return;
    const newest = Math.max(self.record, ...peers.map(listed));
    const isDead = peers.some((each) => listed(each) === NOTHING && newest <= each.collected);
    const collected = Math.max(...peers.map((each) => each.collected));
    yield [`recover ${i}`, change(state, i, { record: isDead ? NOTHING : newest, collected, loss: 'none' })];
  }

  function* resyncs(state: State): Iterable<Step> {
    const self = state.replicas[ABSENT]!;
    const { exclusion } = state;
    if (!state.isBehind) return;
    if (exclusion === 0) return yield ['return', { isBehind: false }];
    if (!isReadable(self) && holds('a member resolves its own entry before it completes a resync')) return;
    for (const [i, source] of state.replicas.slice(0, ABSENT).entries()) {
      if (source.loss === 'disk') continue;
      if (!isReadable(source) && holds('a resync does not take an unreadable entry for a lack')) continue;
      const isDead = listed(source) === NOTHING && self.record <= exclusion;
      const record = !isReadable(self)
        ? self.record
        : isDead
          ? NOTHING
          : Math.max(self.record, listed(source));
      const collected = source.collected === 0 ? 0 : Math.max(self.collected, source.collected);
      yield [`resync from ${i}`, { ...change(state, ABSENT, { record, collected }), isBehind: false }];
    }
  }

  function* doubts(state: State, i: number): Iterable<Step> {
    const self = state.replicas[i]!;
    if (isReadable(self)) return;
    const peers = peersOf(i);
    for (const j of peers) {
      const peer = state.replicas[j]!;
      const record = listed(peer);
      const isSame = self.damage === 'flipped' && record === self.record;
      if (
        record !== NOTHING &&
        (isSame || !holds('a copy replaces an entry without a quorum only if it is the same')) &&
        (!isBehind(state, j) || holds('a member that is behind offers its copy'))
      )
        yield [`${j} restores ${i}`, change(state, i, { ...READABLE, record })];
      if (record !== NOTHING || isBehind(state, j) || (self.compared & (1 << j)) !== 0) continue;
      const isUnsure = self.isUnsure || peer.loss !== 'none' || !isReadable(peer);
      yield [`${i} compares ${j}`, change(state, i, { compared: self.compared | (1 << j), isUnsure })];
    }
    const newest = Math.max(...peers.map((j) => listed(state.replicas[j]!)));
    // Corruption repair needs the key's name, which only a peer's record can give.
    if (newest !== NOTHING && peers.every((j) => votes(state, j)))
      yield [`${i} restores from a quorum`, change(state, i, { ...READABLE, record: newest })];
    const isCompared = holds('an entry is removed only after all other owners lack its key')
      ? (self.compared | (1 << i)) === 0b111
      : self.compared !== 0;
    if (!isCompared || !holds('an entry that no other owner has is removed')) return;
    const isReported =
      state.isReported || (self.isUnsure && holds('the removal is reported unless those owners are intact'));
    yield [`${i} removes its entry`, { ...change(state, i, { ...READABLE, record: NOTHING }), isReported }];
  }

  /** The operator is needed only after a second fault, and not while a peer has the very record that was damaged. */
  function* releases(state: State, i: number): Iterable<Step> {
    const self = state.replicas[i]!;
    const hasCopy =
      self.damage === 'flipped' && peersOf(i).some((j) => listed(state.replicas[j]!) === self.record);
    if (isReadable(self) || hasCopy || state.faults < 2 || !holds('the operator can release the slot'))
      return;
    const released = change(state, i, { ...READABLE, record: NOTHING, collected: 0 });
    yield [`release ${i}`, { ...released, isReported: true }];
  }

  function* healing(state: State): Iterable<Step> {
    yield* resyncs(state);
    for (const i of ALL) {
      yield* repairs(state, i);
      yield* doubts(state, i);
      yield* releases(state, i);
    }
  }

  function violation(state: State): string | undefined {
    const { replicas, committed, isReported } = state;
    if (isReported && state.faults < 2) return NEEDLESS;
    for (const pair of isReported ? [] : quorums(state)) {
      const found = Math.max(...pair.map((i) => replicas[i]!.record));
      if (found < committed && isValue(committed)) return LOST;
      if (found < committed && isValue(found)) return RETURNED;
    }
    // A later recovery would take this lack for a delete.
    const deniesValue = ({ record, collected }: Replica, i: number) =>
      votes(state, i) && record === NOTHING && isValue(committed) && committed <= collected;
    if (!isReported && replicas.some(deniesValue)) return LOST;
    const isHealthy = ALL.every((i) => votes(state, i));
    return isHealthy || !healing(state)[Symbol.iterator]().next().done ? undefined : STUCK;
  }

  return {
    initial: {
      replicas: ALL.map(() => ({ ...READABLE, record: NOTHING, collected: 0, loss: 'none' })),
      issued: 0,
      committed: 0,
      isBehind: false,
      wasExcused: false,
      exclusion: 0,
      faults: 0,
      isReported: false,
    },
    *steps(state) {
      yield* requests(state);
      yield* rounds(state);
      yield* failures(state);
      yield* healing(state);
    },
    violation,
  };
}
