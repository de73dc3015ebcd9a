/**
 * When a replica may vote (`src/docs/repair.md`). Three replicas hold one key, a majority acknowledges a write, and then any two
 * losses strike, so more than the cluster tolerates. A read must find the write or fail, unless a stated exception applies.
 * A partitioned replica behaves like one that is down.
 */
import type { Model } from './search.ts';

const LOST_WRITE = 'a read finds the acknowledged write';

/** For each rule, the invariant that fails without it. */
export const VOTING_RULES = {
  'damage is a full loss': LOST_WRITE,
  'a restarted replica waits for its reachable peers': LOST_WRITE,
  'peers store the positions that they witness': LOST_WRITE,
  'the machine is a witness too': LOST_WRITE,
  'a replica reports its position only after it has stored its loss': LOST_WRITE,
  'a corrupt record is not restored from a peer that lost data': LOST_WRITE,
  'a full loss needs the reports of all peers': LOST_WRITE,
};

const [NONE, TAIL, FULL] = [0, 1, 2];

interface Replica {
  /** On disk. `new` is the acknowledged write. */
  readonly record: 'old' | 'new' | 'corrupt';
  /** Its stored history lacks the position that followed the write. */
  readonly isBehind: boolean;
  readonly storedLoss: number;
  /** The peers whose position after the write it remembers, and those that it should. Bit masks, like `greeted`. */
  readonly witnessed: number;
  readonly evidence: number;
  readonly phase: 'down' | 'unconfirmed' | 'confirmed';
  /** In memory. */
  readonly loss: number;
  readonly greeted: number;
}

interface State {
  readonly replicas: readonly Replica[];
  readonly isSynced: boolean;
  readonly lossesLeft: number;
  /** A stated exception has applied. */
  readonly isExcused: boolean;
}

type Step = readonly [string, Partial<State>];

const ALL = [0, 1, 2];
const peersOf = (i: number) => ALL.filter((j) => j !== i);
const DOWN = { phase: 'down', loss: NONE, greeted: 0 } as const;
const votes = ({ phase, loss, record }: Replica) =>
  phase === 'confirmed' && loss === NONE && record !== 'corrupt';

/** @param isThirdWitness whether the replica that missed the write heard of the others' positions. */
export function votingModel(isThirdWitness: boolean, broken?: keyof typeof VOTING_RULES): Model<State> {
  const holds = (rule: keyof typeof VOTING_RULES) => broken !== rule;
  const start = (record: Replica['record'], witnessed: number): Replica => ({
    record,
    isBehind: false,
    storedLoss: NONE,
    witnessed,
    evidence: witnessed,
    ...DOWN,
  });
  const replicas = [start('new', 2), start('new', 1), start('old', isThirdWitness ? 3 : 0)];
  const change = (state: State, i: number, fields: Partial<Replica>) => ({
    replicas: state.replicas.with(i, { ...state.replicas[i]!, ...fields }),
  });

  function* losses(state: State, i: number): Iterable<Step> {
    const self = state.replicas[i]!;
    const lose = (name: string, fields: Partial<Replica>): Step => [
      `${name} ${i}`,
      { ...change(state, i, fields), lossesLeft: state.lossesLeft - 1 },
    ];
    const forgotten = { record: 'old', witnessed: 0, evidence: 0 } as const;
    const atLeast = (loss: number) => ({ storedLoss: Math.max(self.storedLoss, loss) });
    yield lose('cut the power of', { ...(!state.isSynced && forgotten), ...atLeast(TAIL) });
    yield lose('damage', { ...forgotten, ...atLeast(holds('damage is a full loss') ? FULL : TAIL) });
    yield lose('wipe', { ...forgotten, storedLoss: FULL });
    if (self.record === 'new') yield lose('corrupt the record of', { record: 'corrupt' });
    if (i === 2) return;
    yield lose('roll back and reboot', { ...forgotten, isBehind: true, storedLoss: NONE });
    const found = holds('the machine is a witness too') ? FULL : NONE;
    yield lose('roll back', { ...forgotten, isBehind: false, storedLoss: found });
  }

  function* restarts(state: State, i: number): Iterable<Step> {
    const self = state.replicas[i]!;
    if (self.phase === 'down') {
      yield [
        `start ${i}`,
        change(state, i, { phase: self.isBehind ? 'unconfirmed' : 'confirmed', loss: self.storedLoss }),
      ];
      return;
    }
    const memory = holds('peers store the positions that they witness') ? {} : { witnessed: 0 };
    yield [`kill ${i}`, change(state, i, { ...DOWN, ...memory })];
    if (self.isBehind && self.loss === FULL)
      yield [
        `store the loss of ${i}`,
        change(state, i, { storedLoss: FULL, isBehind: false, phase: 'confirmed', greeted: 0 }),
      ];
    const up = peersOf(i).filter((j) => state.replicas[j]!.phase !== 'down');
    // A handshake changes nothing for a replica whose history is whole.
    for (const j of self.isBehind ? up : []) {
      const peer = state.replicas[j]!;
      const isExposed = self.isBehind && (peer.witnessed & (1 << i)) !== 0;
      yield [
        `${j} greets ${i}`,
        change(state, i, { greeted: self.greeted | (1 << j), loss: isExposed ? FULL : self.loss }),
      ];
      const mayReport =
        self.loss !== FULL || !holds('a replica reports its position only after it has stored its loss');
      if (isExposed && (self.greeted & (1 << j)) !== 0 && mayReport)
        yield [`${i} reports to ${j}`, change(state, j, { witnessed: peer.witnessed & ~(1 << i) })];
    }
    const hasHeard = up.every((j) => (self.greeted & (1 << j)) !== 0);
    if (
      self.phase === 'unconfirmed' &&
      (hasHeard || !holds('a restarted replica waits for its reachable peers'))
    ) {
      const hasWitness = up.some((j) => (state.replicas[j]!.evidence & (1 << i)) !== 0);
      const isUnseen = self.isBehind && self.loss !== FULL && !hasWitness;
      yield [`confirm ${i}`, { ...change(state, i, { phase: 'confirmed' }), isExcused: isUnseen }];
    }
  }

  /** A copy is one step, which `voting-source.ts` takes apart. The fence on earlier requests is not modelled. */
  function* recoveries(state: State, i: number): Iterable<Step> {
    const self = state.replicas[i]!;
    const peers = peersOf(i)
      .map((j) => state.replicas[j]!)
      .filter(({ phase }) => phase === 'confirmed');
    if (self.phase !== 'confirmed' || peers.some(({ record }) => record === 'corrupt')) return;
    const record = [self, ...peers].some((each) => each.record === 'new') ? 'new' : 'old';
    if (self.record === 'corrupt') {
      const isTrusted =
        peers.every(({ loss }) => loss === NONE) ||
        !holds('a corrupt record is not restored from a peer that lost data');
      // The corrupt record is the write, so only that is provably the same record.
      if (peers.length === 2 && (isTrusted || record === 'new'))
        yield [`restore ${i}`, change(state, i, { record })];
      return;
    }
    if (self.loss === NONE || self.loss !== self.storedLoss) return;
    const recovered = change(state, i, { record, loss: NONE, storedLoss: NONE });
    // No replica holds the write any more.
    if (peers.length === 2) yield [`recover ${i} from all`, { ...recovered, isExcused: record === 'old' }];
    const isTail = self.loss === TAIL || !holds('a full loss needs the reports of all peers');
    if (peers.length === 1 && isTail && peers[0]!.loss === TAIL)
      yield [
        `recover ${i} after an outage`,
        { ...recovered, isExcused: record === 'old' && self.loss === TAIL && !state.isSynced },
      ];
  }

  return {
    initial: { replicas, isSynced: false, lossesLeft: 2, isExcused: false },
    *steps(state) {
      if (state.isExcused) return;
      if (state.lossesLeft === 2 && !state.isSynced) yield ['fsync', { isSynced: true }];
      for (const i of ALL) {
        if (state.lossesLeft > 0 && state.replicas[i]!.phase === 'down') yield* losses(state, i);
        yield* restarts(state, i);
        yield* recoveries(state, i);
      }
    },
    violation: ({ replicas, isExcused }) =>
      !isExcused && replicas.filter((each) => votes(each) && each.record === 'old').length >= 2
        ? LOST_WRITE
        : undefined,
  };
}
