import { brief } from '../../support/frame-client.ts';
import { neverWrittenAgain } from '../never-written-again.ts';
import type { Scenario } from '../scenario.ts';
import { damagedWhileWriting } from './corrupt-record-is-rewritten.ts';

export const corruptionRepairWaitsForRequests: Scenario = {
  name: 'corruption-repair-waits-for-requests',
  story:
    'Node a acknowledges a pending write, its record is corrupted, and no atomic operation can rewrite the key. Node a delays the repair until no request can still count its acknowledgement. Otherwise it would copy the old value just before node b’s acknowledgement completes the write.',
  run: neverWrittenAgain(async (world) => {
    const { key, writing } = await damagedWhileWriting(world);
    const { cluster } = world;
    for (let i = 0; i < 3; i++) {
      world.note(`a read that needs a: ${await world.get('c', key, { quorum: 3 })}`);
      await cluster.run(100);
    }
    world.equal(brief(await world.until(writing)), 'done', 'the write, accepted by a and b');
    world.crash('b');
    world.equal(await world.get('c', key), 'QUORUM_UNAVAILABLE!', 'a read at c with b down');
    for (const name of ['b', 'c']) cluster.network.setDelayOneWay('d', name, undefined);
    await world.restart('b');
    await cluster.run(12_000);
    await world.get('c', key, { quorum: 3 });
    await cluster.run(1000);
    world.equal(await world.get('a', key, { quorum: 3 }), 'new', 'a read from all, when a has it back');
  }),
};
