/**
 * Schedules of the explorer for races on one key that random runs rarely reach. They hold links and let time pass instead of naming
 * single messages, so that they survive changes of the protocol. They expect nothing: the explorer's checkers judge the run.
 */
import { type GivenPlan, ORDER_ONLY, planOf, replay } from '../../explorer/exploration.ts';
import { type Finder, finder } from './finders.ts';

/** The replicas of the key are b, d and e. Nodes a and c only coordinate. */
const KEY = 'k4';
export const PLAN: GivenPlan = {
  nodes: 5,
  keys: [KEY],
  clients: 4,
  budgetMs: 10_000,
  fsync: 'always',
  graceMs: 60_000,
  isSettled: true,
  isAtomic: true,
  isLevelHeld: false,
  isChanging: false,
  strategy: 'chance',
  weights: ORDER_ONLY,
};

/** Everything that is not held ends, and the next version is higher. */
const SETTLE = 'pass 5';
/** A read has asked all three replicas. */
const HEDGE = 'pass 100';
/** An outstanding promise is no longer protected. */
const ABANDON = 'pass 400';

/** A link is two node names: `ab` is the direction from a to b. */
const hold = (...links: string[]) => links.map(([from, to]) => `hold ${from} ${to}`);
const release = (...links: string[]) => [...links.map(([from, to]) => `release ${from} ${to}`), SETTLE];
const request = (client: number, node: string, what: string) => `request ${client} ${node} ${KEY} ${what}`;
const ask = (client: number, node: string, what: string) => [request(client, node, what), SETTLE];

/** @param skewsMs how far the wall clocks are ahead, from node a on. */
function scheduled(
  steps: readonly (string | readonly string[])[],
  skewsMs = [0, 0, 0, 0, 0],
  given: GivenPlan = {},
): Finder {
  return finder('script', (seed) => {
    const plan = planOf(seed, { ...PLAN, ...given });
    const world = { ...plan.world, skewsMs };
    return replay({ ...plan, world }, ['pass 600', ...ask(1, 'c', 'set v0'), ...steps.flat()]);
  });
}

/** Client 1 writes v1 through a, and so far only e has it. */
const WRITE_AT_ONE = [...hold('ab', 'ad'), ...ask(1, 'a', 'set v1')];

/** Client 2 reads v1 through c. Its write-back to d is held, and so is its request to b. */
const WRITE_BACK_HELD = [
  ...WRITE_AT_ONE,
  ...hold('cb', 'dc'),
  ...ask(2, 'c', 'get'),
  HEDGE,
  ...hold('cd'),
  ...release('dc'),
];

/** A write is read and overwritten before it reaches b, which has never had it, and d, which got it from the read. */
export const writeArrivesAfterItsRead = scheduled([
  WRITE_BACK_HELD,
  release('cd'),
  ask(3, 'b', 'set v2'),
  ask(3, 'b', 'get'),
  release('ab'),
  release('ad'),
]);

/** Each replica in turn misses a write, which c then reads. One of them is the replica that c asks for the record. */
export const readBesideAStaleReplica = scheduled(
  ['b', 'd', 'e'].flatMap((stale) => [
    ...hold(`a${stale}`),
    ...ask(1, 'a', `set v${stale}`),
    ...ask(2, 'c', 'get'),
    ...release(`a${stale}`),
  ]),
);

/** Two replicas have restarted, and must read the old record before they store a write. Their logs then stand still. */
export const writeToColdReplicas = scheduled(
  [
    ['b', 'd'].flatMap((name) => [
      `crash ${name} stored`,
      `start ${name}`,
      `until serves:${name}`,
      'pass 2000',
    ]),
    request(1, 'a', 'set v1'),
    ['a b', 'a d', 'b a', 'd a'].flatMap((link) => Array(4).fill(`message ${link}`)),
  ],
  undefined,
  { isCold: true },
);

/** A newer write overtakes the write-back, so the older write is dead, and is sent again. */
export const writeBackOvertaken = scheduled([
  WRITE_BACK_HELD,
  ask(3, 'b', 'set v2'),
  release('cd'),
  ask(3, 'b', 'get'),
  release('ab', 'ad'),
]);

/** While the write-back is in flight, b reports a newer version that only it has. */
export const newerReportedDuringWriteBack = scheduled([
  WRITE_BACK_HELD,
  hold('bd', 'be', 'ce'),
  ask(3, 'b', 'set v2'),
  release('cb'),
  release('cd'),
]);

export const writeBackLost = scheduled([WRITE_BACK_HELD, 'crash d lost', HEDGE]);

const REPLICA_LINKS = ['e b', 'e d', 'b e', 'd e'];
/** Messages arrive, but no log is written. */
const EXCHANGE = [...REPLICA_LINKS, ...REPLICA_LINKS].map((link) => `message ${link}`);

/** A replica reads a write that all replicas have queued, and none has logged. */
export const readBeforeAnyLog = scheduled([
  request(1, 'e', 'set v1'),
  EXCHANGE,
  request(2, 'e', 'get'),
  EXCHANGE,
]);

/** Only the clock of a is past the expiry. */
const A_AHEAD_MS = [60_000, 0, 0, 0, 0];
const EXPIRING = ask(1, 'e', 'brief v1 30000');

export const expiredForOneReader = scheduled([EXPIRING, ask(2, 'a', 'get'), ask(2, 'c', 'get')], A_AHEAD_MS);

/** Node e appends twice. In between, a read commits the expiry on the other two replicas. */
export const expiredBetweenAppends = scheduled(
  [EXPIRING, ask(1, 'e', 'append +v2;'), hold('ae'), ask(2, 'a', 'get'), HEDGE, ask(1, 'e', 'append +v3;')],
  A_AHEAD_MS,
);

/** The proposal of a is held until an append through c has skipped it. */
export const proposalSkipped = scheduled([
  hold('ba', 'da', 'ea'),
  ask(1, 'a', 'append +v1;'),
  hold('ab', 'ad', 'ae'),
  release('ba', 'da', 'ea'),
  ABANDON,
  ask(2, 'c', 'append +v2;'),
  release('ab', 'ad', 'ae'),
]);

/** A write becomes the base of an append that never proposes, below a proposal that has not seen it and later prevails. */
export const baseBelowAProposal = scheduled([
  // Only b has the write.
  hold('cd', 'ce'),
  ask(1, 'c', 'set v1'),
  // With the promise of d, e proposes an append to v0. Only e has it.
  hold('eb', 'de'),
  ask(2, 'e', 'append +v2;'),
  hold('ed'),
  release('de'),
  ABANDON,
  // With the promises of b and d, a writes v1 back as its base, and dies.
  hold('ae', 'da'),
  ask(3, 'a', 'append +v3;'),
  hold('ad'),
  release('da'),
  hold('da'),
  release('ad'),
  'crash a stored',
  release('cd'),
  // The next append needs e.
  'crash b stored',
  release('ed'),
  ask(4, 'd', 'append +v4;'),
  'pass 1000',
]);

/** An append builds on a write that only one replica has. The write reaches the others afterwards. */
export const appendToAWriteAtOne = scheduled([WRITE_AT_ONE, ask(2, 'e', 'append +v2;'), release('ab', 'ad')]);

/** Node e appends twice, and misses a write in between. */
export const writeBetweenAppends = scheduled([
  ask(1, 'e', 'append +v1;'),
  hold('ae'),
  ask(2, 'a', 'set v2'),
  ask(1, 'e', 'append +v3;'),
]);
