import type { Scenario } from '../scenario.ts';
import type { PairName } from '../slow/pairs.ts';
import { findWaits, type SlowCase } from '../slow/waits.ts';

/** Node a sorts first, so it is the arbiter of transactions. */
const NODES = { slow: 'a', through: ['b', 'c'] };
const CONFLICTS: readonly PairName[] = [
  'SET, SET of a new key',
  'SET, DEL',
  'INCR, INCR of a new key',
  'MULTI, MULTI',
];

/** By then, the nodes have forgotten the previous case's lag and conflicts. */
const RECOVERY_MS = 15_000;

const CASES: Record<string, SlowCase> = {
  'a slow disk': { ...NODES, kind: 'disk', pairs: CONFLICTS },
  'a starved CPU': { ...NODES, kind: 'cpu', pairs: CONFLICTS },
  'a slow link': { ...NODES, kind: 'link', pairs: CONFLICTS },
  'a slow disk on the node that runs all transactions': { ...NODES, kind: 'disk', pairs: ['EVAL, MGET'] },
  'a slow link on a node with clients': {
    ...NODES,
    kind: 'link',
    pairs: ['SET, DEL'],
    rivals: ['SET, DEL'],
    slowMs: 150,
  },
};

export const slowReplicaIsAvoided: Scenario = {
  name: 'slow-replica-is-avoided',
  story:
    'Node a gets a slow disk, a starved CPU or a slow link, while nodes b and c get conflicting requests. A few seconds later, none of them fails or waits for node a.',
  async run(world) {
    const cluster = await world.formed();
    for (const [name, slowCase] of Object.entries(CASES)) {
      await world.quiet(RECOVERY_MS);
      world.equal(await world.until(findWaits(cluster, slowCase)), [], `waits with ${name}`);
    }
  },
};
