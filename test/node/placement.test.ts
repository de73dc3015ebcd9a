import t from 'tap';
import type { ClusterConfig } from '../../src/membership/config/cluster-config.ts';
import { nextLayout } from '../../src/membership/config/config-changes.ts';
import { firstSlotOf } from '../../src/membership/config/move.ts';
import { SlotOwners } from '../../src/membership/config/slot-owners.ts';
import { Placements } from '../../src/node/placement.ts';
import type { ReplicaPeer } from '../../src/replication/peer.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';

const hasher = await loadKeyHasher();
const newPeers = () => ['a', 'b'].map((name) => ({ name }) as ReplicaPeer);

/** `b` is joining `a`. */
function place(placements: Placements, peers: readonly ReplicaPeer[], moved: number, settling: number) {
  const members = peers.map(({ name }, i) => ({
    ...{ name, identity: name, address: `${name}:1`, zone: '' },
    weight: 1 - i,
    goal: { weight: 1, zone: '' },
  }));
  const before: ClusterConfig = {
    clusterId: 'c',
    epoch: 1,
    replicas: 3,
    readQuorum: 0,
    writeQuorum: 0,
    members,
  };
  const config = { ...before, move: { to: nextLayout(before), moved, settling } };
  return placements.of(config, new SlotOwners(config, hasher), [...peers]);
}

t.test('each part of a move has its own owners', async (t) => {
  const placement = place(new Placements(), newPeers(), 0b011, 0b010);
  const names = (peers?: readonly ReplicaPeer[]) =>
    peers
      ?.map(({ name }) => name)
      .sort()
      .join('');
  const rows = [0, 1, 2]
    .map(firstSlotOf)
    .map((slot) => [
      names(placement.owners(slot)),
      names(placement.previousOwners(slot)),
      names(placement.incomingOwners(slot)),
    ]);
  t.strictSame(rows, [
    ['ab', undefined, ''],
    ['ab', 'a', ''],
    ['a', undefined, 'b'],
  ]);
});

t.test('a cutover reuses the tables of its move', async (t) => {
  const [placements, peers, slot] = [new Placements(), newPeers(), firstSlotOf(2)];
  const [first, second] = [place(placements, peers, 0b01, 0b01), place(placements, peers, 0b11, 0b10)];
  t.equal(second.owners(0), first.owners(0));
  t.equal(second.owners(slot), first.owners(slot));
  t.equal(second.incomingOwners(slot), first.incomingOwners(slot));
});

t.test('a member with a new link gets new tables', async (t) => {
  const [placements, peers] = [new Placements(), newPeers()];
  place(placements, peers, 0, 0);
  peers[1] = newPeers()[1]!;
  t.equal(place(placements, peers, 0, 0).incomingOwners(0)[0], peers[1]);
});
