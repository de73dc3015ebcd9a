import t from 'tap';
import type { ClusterConfig } from '../../src/membership/config/cluster-config.ts';
import { nextLayout } from '../../src/membership/config/config-changes.ts';
import { SlotOwners } from '../../src/membership/config/slot-owners.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';

const hasher = await loadKeyHasher();

/** The second of three members is joining the first. */
function joining(moved: number, thirdGoal: number): SlotOwners {
  const members = [1, 1, thirdGoal].map((goal, i) => ({
    ...{ name: `n${i}`, identity: `${i}`, address: `h${i}:1`, zone: '' },
    weight: i === 0 ? 1 : 0,
    goal: { weight: goal, zone: '' },
  }));
  const config: ClusterConfig = {
    clusterId: 'c',
    epoch: 1,
    replicas: 3,
    readQuorum: 0,
    writeQuorum: 0,
    members,
  };
  return new SlotOwners({ ...config, move: { to: nextLayout(config), moved, settling: 0 } }, hasher);
}

t.test('the configurations of one move compute its changes once', async (t) => {
  const [before, after] = [joining(0, 0), joining(1, 0)];
  t.equal(before.changes(), after.changes());
  t.equal(before.gains(1), after.gains(1));
  t.strictSame([before.incoming(0), after.incoming(0)], [[1], []]);
});

t.test('the gains follow a change of the target during a move', async (t) => {
  t.strictSame(joining(0, 0).gains(2), { now: 0, later: 0 });
  t.strictSame(joining(0, 1).gains(2), { now: 0, later: SLOT_COUNT });
});
