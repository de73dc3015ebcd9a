import { RespClient } from '../../support/resp-client.ts';
import { keysOf, type Scenario } from '../scenario.ts';

const FIELDS = keysOf(200, 'field');
const CHANGED = FIELDS.filter((_, i) => i % 20 === 0);
const FILLER = 'x'.repeat(100);

export const failedFsyncDropsAPage: Scenario = {
  name: 'failed-fsync-drops-a-page',
  story:
    'A single node with fsync everysec changes a paged hash, and its next fsync fails and drops 4 KiB of the log, at another place each time. The node loses only the last changes, and every field stays readable.',
  async run(world) {
    const cluster = world.machines({ nodes: ['a'], options: { pageBytes: 2048, fsync: 'everysec' } });
    const disk = cluster.disk('a');
    // With files of the default size, no rotation fsyncs the log in between.
    disk.limitTo(2 ** 32);
    await cluster.until(cluster.start('a'));
    await cluster.settled();
    const client = await RespClient.connect(cluster, 'a');
    await client.run('HSET', 'hash', ...FIELDS.flatMap((field) => [field, `synced-${FILLER}`]));
    const outcomes: string[] = [];
    for (const page of [0, 1, 2, 3]) {
      await cluster.run(5000);
      const { openings } = disk;
      for (const field of CHANGED) await client.run('HSET', 'hash', field, `round-${page}-${FILLER}`);
      disk.failNextFsync(page);
      await cluster.eventually(() => disk.openings > openings);
      await cluster.eventually(async () => (await cluster.status('a')).state === 'serving');
      const values: string[] = [];
      for (const field of FIELDS) values.push(await client.run('HGET', 'hash', field));
      const unreadable = values.filter((value) => !value.includes(FILLER));
      world.equal(unreadable.length, 0, `unreadable fields after dropping page ${page}`);
      const kept = CHANGED.map((field) =>
        values[FIELDS.indexOf(field)]!.includes(`round-${page}`) ? '+' : '-',
      );
      outcomes.push(kept.join(''));
    }
    for (const kept of outcomes)
      world.ok(/^\+*-+$/.test(kept), `the last changes are lost, and no others: ${kept}`);
  },
};
