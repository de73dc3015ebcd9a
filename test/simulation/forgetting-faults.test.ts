/** Faults must leave an intact copy of every key, since no store survives the loss of all. */
import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import { CLOCK_KEY } from '../../src/storage/keyspace.ts';
import { Cluster } from '../support/cluster.ts';
import type { Stage } from './fault.ts';
import { FORGETTING_FAULTS } from './forgetting-faults.ts';

const TRIES = 30;

/** The key was on a and b, and has moved to b and c. @returns the nodes whose disk the fault may take. */
async function victimsAfter(harm: (cluster: Cluster) => void): Promise<string[]> {
  const cluster = await Cluster.formed();
  await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }));
  harm(cluster);
  const victims = new Set<string>();
  cluster.loseDisk = (name) => void victims.add(name);
  const stage: Stage = {
    cluster,
    random: cluster.random,
    keys: ['k'],
    targets: ['k'],
    isSynced: true,
    owners: () => ['a', 'b'],
    replicas: () => ['b', 'c'],
    isAnyoneAlone: false,
    lost: new Set(),
    off: new Set(),
    nameless: new Set(),
    copies: new Map(),
    identityOf: () => undefined,
    damagedSince: new Map(),
    lacksPages: () => false,
    blame: () => {},
    isOver: () => false,
    tell() {},
  };
  const lostDisk = FORGETTING_FAULTS.find(({ name }) => name === 'lost-disk')!;
  for (let i = 0; i < TRIES; i++) lostDisk.strike(stage);
  return [...victims].sort();
}

t.test('a node to which a key has moved keeps its disk while the other copy is corrupt', async (t) => {
  t.strictSame(await victimsAfter(() => {}), ['a', 'b', 'c']);
  t.strictSame(await victimsAfter((cluster) => cluster.disk('b').corrupt(cluster.engineKey('k'), 0)), ['a']);
});

t.test('an unreadable record counts as corrupt', async (t) => {
  const makeUnreadable = (cluster: Cluster): void => {
    const storedBytes = cluster.storedBytes.bind(cluster);
    cluster.storedBytes = (name, key) => {
      if (name === 'b') throw definite('STORAGE_FAILED', 'unreadable sector');
      return storedBytes(name, key);
    };
  };
  t.strictSame(await victimsAfter(makeUnreadable), ['a']);
});

t.test('a stopped node with a nameless entry in its open log counts as lost', async (t) => {
  const loseName = (cluster: Cluster): void => {
    cluster.crash('b');
    // The key's own record stays intact.
    cluster.disk('b').loseEntry(CLOCK_KEY);
  };
  t.strictSame(await victimsAfter(loseName), ['a']);
});
