/** The compact form of `/v1/slots`: its agreement with the plain list, and the steps of slots that move. */
import t from 'tap';
import type { SlotMap, SlotMove } from '../../../src/base/slot-map.ts';
import type { ClusterConfig } from '../../../src/membership/config/cluster-config.ts';
import { leave, nextLayout } from '../../../src/membership/config/config-changes.ts';
import { partOf } from '../../../src/membership/config/move.ts';
import { SlotOwners } from '../../../src/membership/config/slot-owners.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { slotMoves } from '../../../src/service/cluster/slots.ts';
import { HttpRig } from './rig.ts';

const slotsOf = (moves: readonly SlotMove[]) => moves.flatMap(({ slots }) => slots).sort((a, b) => a - b);

t.test('the compact form has the owners and states of the list, and the slots that will move', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a', 'b', 'c', 'd'] });
  await rig.cluster.eventually(async () => (await rig.ask('GET /v1/status')).json().move === null);
  const compact = async () => JSON.parse((await rig.ask('GET /v1/slots?compact')).text) as SlotMap;
  const list = JSON.parse((await rig.ask('GET /v1/slots')).text) as { slot: number; owners: string[] }[];
  const ownedBy = (name: string) =>
    list.filter(({ owners }) => owners.includes(name)).map(({ slot }) => slot);
  const map = await compact();
  t.equal(map.epoch, (await rig.ask('GET /v1/cluster')).json().epoch);
  t.equal(
    map.owners.map((owners) => owners.map((index) => map.members[index])).join(' '),
    list.map(({ owners }) => owners).join(' '),
  );
  t.strictSame(map.states, { in_sync: ownedBy('a'), divergent: [], unbuilt: [], unsynced: [] });
  t.strictSame(map.moves, []);

  for (const change of [{ change: 'pause' }, { change: 'leave', name: 'd' }])
    await rig.ask('POST /v1/cluster/changes', { body: JSON.stringify(change) });
  const { moves, members } = await compact();
  t.strictSame(slotsOf(moves), ownedBy('d'));
  t.strictSame(
    moves.map(({ step, losing, gaining }) => `${step} ${members[losing[0]!]} ${members[gaining[0]!]}`).sort(),
    ['queued d a', 'queued d b', 'queued d c'],
  );
});

t.test('the step of a slot follows its part through the move', async (t) => {
  const members = ['a', 'b', 'c', 'd'].map((name) => ({
    name,
    identity: name,
    address: `${name}:1`,
    weight: 1,
    zone: '',
  }));
  const stable: ClusterConfig = {
    clusterId: 'c',
    epoch: 1,
    replicas: 3,
    readQuorum: 0,
    writeQuorum: 0,
    members,
  };
  const leaving = leave(stable, 'd', 'alive');
  const move = { to: nextLayout(leaving), moved: 0b11, settling: 0b10 };
  const moves = slotMoves(new SlotOwners({ ...leaving, move }, await loadKeyHasher()));
  const partsAt = (step: string) => [
    ...new Set(slotsOf(moves.filter((each) => each.step === step)).map(partOf)),
  ];
  t.strictSame([partsAt('moved'), partsAt('catching_up'), partsAt('queued')], [[0], [1], []]);
  t.equal(partsAt('copying').length, 14);
  t.strictSame(new Set(moves.map(({ losing, gaining }) => `${losing} ${gaining.length}`)), new Set(['3 1']));
});
