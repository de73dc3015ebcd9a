import { keysOf, type Scenario } from '../scenario.ts';

export const dataDirectoryReplacedWhileRunning: Scenario = {
  name: 'data-directory-replaced-while-running',
  story:
    'Node b’s file system is unmounted while it runs, so it finds an empty data directory when it reopens its storage. It stays in the storage-failed state instead of reporting keys as absent, and resumes serving when the file system returns.',
  async run(world) {
    const cluster = await world.formed();
    const keys = keysOf(20);
    // Only b and c hold them.
    world.crash('a');
    await world.quiet();
    const writing = keys.map((key) => world.client('b').set(key, 'v'));
    world.equal(await world.tally(writing), { 'done, new': 20 }, 'writes that b and c acknowledge');
    const disk = cluster.disk('b');
    disk.takeOff('input/output error');
    await world.set('c', 'another', 'v', { quorum: 1 });
    await cluster.run(1000);
    disk.failure = undefined;
    await cluster.run(2000);
    world.equal((await cluster.status('b')).state, 'storage-failed', 'b, on an empty directory');
    world.crash('c');
    await world.until(cluster.start('a'));
    await cluster.run(2000);
    const blind = keys.map((key) => world.client('a').get(key));
    world.equal(await world.tally(blind), { 'QUORUM_UNAVAILABLE!': 20 }, 'reads at a, with c down');
    disk.putBack();
    await cluster.eventually(async () => (await cluster.status('b')).state === 'serving');
    await cluster.run(2000);
    const again = keys.map((key) => world.client('a').get(key));
    world.equal(await world.tally(again), { v: 20 }, 'reads at a, when it is there again');
  },
};
