import { brief } from '../../support/frame-client.ts';
import type { Scenario } from '../scenario.ts';
import { leaveAPromiseOpen } from './promise-from-before-a-move.ts';

export const ownerDiesWithAnOutstandingPromise: Scenario = {
  name: 'owner-dies-with-an-outstanding-promise',
  story:
    'Nodes b and c have an outstanding promise for an append that only node c stored, and only node a holds an older write. Node c is isolated just as node d replaces node b, so node d must vote without learning the outcome of the append. The key is rewritten before any read returns, so the value read persists when node c returns and node d is isolated.',
  async run(world) {
    await leaveAPromiseOpen(world);
    const { cluster } = world;
    // Time enough to see the slot change its owners before d has heard of any of them what they hold.
    for (const other of ['b', 'c']) cluster.network.setDelayOneWay(other, 'd', [100, 100]);
    world.equal(await cluster.change('a', 'replace', { name: 'b', by: 'd' }), 'done', 'd is to replace b');
    while (!(await world.owners('k')).includes('d')) await cluster.run(5);
    cluster.isolate('c');
    world.note(`on the disks then: ${JSON.stringify(world.disks('k'))}`);
    // What d writes arrives at a later than what it says, and a client reads all the time.
    cluster.network.setDelayOneWay('d', 'a', [30, 30]);
    let seen: string | undefined;
    while (seen === undefined) {
      void world
        .client('a')
        .get('k', { budgetMs: 5000 })
        .then((answer) => {
          seen ??= brief(answer);
        });
      await cluster.run(2);
    }
    world.ok(seen === 'new' || seen === 'old', `the first read at a that is answered: ${seen}`);
    cluster.heal();
    cluster.isolate('d');
    world.equal(await world.get('c', 'k'), seen, 'a read at c, while d is silent');
  },
};
