/** A change of the cluster is made in moves so small that a slot keeps all but one of its owners: the others go on serving it. */
import t from 'tap';
import type { ClusterConfig, Member } from '../../src/membership/config/cluster-config.ts';
import {
  currentLayout,
  leave,
  nextLayout,
  reshape,
  setReplicas,
} from '../../src/membership/config/config-changes.ts';
import { isSameLayout, type Layout } from '../../src/membership/config/layout.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { buildRing } from '../../src/ring/ring.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';

const MOVES_MAX = 20;
/** Where the weight of a member changes, others hand slots on among themselves. */
const EXCEPTIONS_MAX = SLOT_COUNT / 100;
const hasher = await loadKeyHasher();

function member(number: number, weight: number): Member {
  return { name: `n${number}`, identity: `${number}`, address: `h${number}:1`, weight, zone: '' };
}

function clusterOf(count: number): ClusterConfig {
  const members = Array.from({ length: count }, (_, i) => member(i + 1, 1));
  return {
    clusterId: 'c',
    epoch: 1,
    replicas: 3,
    readQuorum: 0,
    writeQuorum: 0,
    members,
  };
}

/** These members have just joined. */
function joining(config: ClusterConfig, ...numbers: number[]): ClusterConfig {
  const heirs = numbers.map((number) => ({ ...member(number, 0), goal: { weight: 1, zone: '' } }));
  return { ...config, members: [...config.members, ...heirs] };
}

const leaving = (config: ClusterConfig, ...names: string[]): ClusterConfig =>
  names.reduce((next, name) => leave(next, name, 'alive'), config);

const namesIn = ({ shares }: Layout): string[] => shares.map(({ name }) => name).sort();

function ownersOf({ replicas, shares }: Layout): string[][] {
  const ring = buildRing(shares, replicas, hasher);
  return Array.from({ length: SLOT_COUNT }, (_, slot) => ring.owners(slot).map((at) => shares[at]!.name));
}

/** The configuration when this layout is so. */
function arrivedAt(config: ClusterConfig, { replicas, shares }: Layout): ClusterConfig {
  const members = config.members.map((each) => {
    const share = shares.find(({ name }) => name === each.name);
    return { ...each, weight: share?.weight ?? 0, zone: share?.zone ?? each.zone };
  });
  return { ...config, replicas, members };
}

const fresh = clusterOf(5);
const cases: [name: string, config: ClusterConfig][] = [
  ['three join five', joining(fresh, 6, 7, 8)],
  ['four of eight leave', leaving(clusterOf(8), 'n2', 'n4', 'n6', 'n8')],
  ['two are replaced', leaving(joining(fresh, 6, 7), 'n1', 'n3')],
  ['two get another weight', reshape(reshape(fresh, 'n1', { weight: 3 }), 'n2', { weight: 0.5 })],
  ['each key gets two replicas more', setReplicas(fresh, 5)],
  ['each key gets two replicas less, and a node leaves', leaving(setReplicas(fresh, 1), 'n5')],
];
for (const [name, config] of cases)
  t.test(name, async (t) => {
    let at = config;
    let moves = 0;
    for (; moves < MOVES_MAX && !isSameLayout(currentLayout(at), nextLayout(at)); moves++) {
      const [before, after] = [ownersOf(currentLayout(at)), ownersOf(nextLayout(at))];
      const gained = after.map(
        (owners, slot) => owners.filter((each) => !before[slot]!.includes(each)).length,
      );
      const exceptions = gained.filter((owners) => owners > 1).length;
      const isReweighted = `${namesIn(currentLayout(at))}` === `${namesIn(nextLayout(at))}`;
      t.ok(
        exceptions <= (isReweighted ? EXCEPTIONS_MAX : 0),
        `move ${moves}: ${exceptions} slots have two new owners`,
      );
      at = arrivedAt(at, nextLayout(at));
    }
    t.ok(moves > 0 && moves < MOVES_MAX, `it takes ${moves} moves`);
    const wanted = config.members.filter(({ leaving }) => leaving === undefined).map(({ name }) => name);
    t.strictSame(namesIn(currentLayout(at)), wanted.sort());
    t.equal(at.replicas, config.replicasGoal ?? config.replicas);
  });

t.test('dead members are removed before leaving ones', async (t) => {
  const config = leave(leaving(clusterOf(5), 'n1', 'n2'), 'n4', 'dead');
  t.strictSame(namesIn(nextLayout(config)), ['n1', 'n2', 'n3', 'n5']);
});
