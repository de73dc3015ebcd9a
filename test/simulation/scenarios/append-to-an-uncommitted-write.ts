import { brief } from '../../support/frame-client.ts';
import { FOUR, type Scenario } from '../scenario.ts';

/** Longer than the scenario. */
const NEVER_MS = 60_000;

export const appendToAnUncommittedWrite: Scenario = {
  name: 'append-to-an-uncommitted-write',
  story:
    'Node c appends to an uncommitted write from node d that only node c holds; nodes a and b are blocked from accepting that write by a promise for a stalled append. When the delayed write reaches them, they must not deny it, or node d would resend it and overwrite the append.',
  async run(world) {
    const cluster = await world.formed({ nodes: FOUR });
    const { network } = cluster;
    const key = await world.keyOf(['a', 'b', 'c']);
    world.equal(await world.set('d', key, 'old', { quorum: 3 }), 'done', 'a write everywhere');
    for (const other of ['a', 'b']) network.setDelayOneWay('d', other, [1000, 1000]);
    const writing = world.client('d').set(key, 'new', { budgetMs: 5000 });
    await cluster.run(5);
    network.setDelayOneWay('b', 'a', [NEVER_MS, NEVER_MS]);
    network.setDelayOneWay('a', 'c', [350, 350]);
    void world.client('a').append(key, '-', { budgetMs: 10_000 });
    await cluster.run(320);
    const appended = await world.until(world.client('c').append(key, '+'));
    world.equal(brief(appended), 'new', 'an append at c, to');
    world.note(`the write: ${brief(await world.until(writing))}`);
    // The append of a stops waiting for b, and may take effect afterwards.
    world.equal((await world.get('c', key)).replace(/-$/, ''), 'new+', 'a read at c');
  },
};
