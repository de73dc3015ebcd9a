import { brief } from '../../support/frame-client.ts';
import { keysOf, type Scenario } from '../scenario.ts';

/** When the power fails, in milliseconds after b was asked to leave. */
const MOMENTS_MS = [10, 20, 30, 45, 60, 100, 300];

export const powerLostWhileDataMoves: Scenario = {
  name: 'power-lost-while-data-moves',
  story:
    'With N=1 and continuous writes, all nodes lose power while node b is leaving and a weight change is pending. After the restart, every acknowledged write is present and both cluster changes complete.',
  async run(world) {
    for (const atMs of MOMENTS_MS) {
      const cluster = await world.formed({
        nodes: ['a', 'b', 'c'],
        options: { replicas: 1, fsync: 'always' },
      });
      const acknowledged = new Map<string, number>();
      let isOver = false;
      const writing = keysOf(60).map(async (key) => {
        for (let value = 1; !isOver; value++)
          if (brief(await world.client('a').set(key, String(value))) === 'done') acknowledged.set(key, value);
      });
      await cluster.run(50);
      world.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done', 'b is to leave');
      world.equal(await cluster.change('c', 'weight', { name: 'c', weight: 2 }), 'done', 'c is to have more');
      await cluster.run(atMs);
      for (const name of cluster.names) cluster.losePower(name);
      isOver = true;
      await world.until(Promise.all(writing));
      world.note(`${atMs} ms later all lose their power`);
      await world.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
      await cluster.eventually(() => cluster.isRemoved('b'));
      await cluster.settled();
      for (const name of ['a', 'c'])
        await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
      const lost: string[] = [];
      for (const [key, value] of acknowledged) {
        const read = Number(await world.get('a', key));
        if (!(read >= value)) lost.push(`${key}: ${read} in place of ${value}`);
      }
      world.equal(lost, [], `of ${acknowledged.size} keys, those that have lost something`);
      const members = (await cluster.status('a')).members as { name: string; weight: number }[];
      world.equal(
        members.map(({ name, weight }) => `${name} ${weight}`),
        ['a 1', 'c 2'],
        'members and weights',
      );
    }
  },
};
