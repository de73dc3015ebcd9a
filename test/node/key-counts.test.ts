/** What DBSIZE answers while nodes that were killed count their keys. */
import t from 'tap';
import { Scheduler } from '../../src/scheduling/scheduler.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { RespClient } from '../support/resp-client.ts';

const KEYS = 4000;

longTest('after a crash of all nodes the key count is an estimate, then exact', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c'] });
  const writer = cluster.client('a');
  await cluster.until(Promise.all(Array.from({ length: KEYS }, (_, i) => writer.set(`k${i}`, 'v'))));
  await cluster.run(2000);
  // An idle node would build all its trees before the first DBSIZE arrives.
  const { turn } = Scheduler.prototype;
  Scheduler.prototype.turn = async function (this: Scheduler, task, work) {
    if (task === 'trees') await new Promise<void>((resolve) => cluster.clock.setTimer(300, resolve));
    return turn.call(this, task, work);
  };
  t.teardown(() => {
    Scheduler.prototype.turn = turn;
  });
  for (const name of cluster.names) cluster.crash(name);
  await cluster.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
  await cluster.linked();
  const client = await RespClient.connect(cluster, 'a');
  const answers: string[] = [];
  await cluster.eventually(async () => {
    answers.push(await client.run('DBSIZE'));
    return answers.at(-1) === `:${KEYS}`;
  });
  const estimates = answers.slice(0, -1).filter((answer) => answer.startsWith(':'));
  t.ok(estimates.length > 0);
  for (const estimate of estimates) t.ok(Math.abs(Number(estimate.slice(1)) / KEYS - 1) < 0.3, estimate);
});

t.test(
  'DBSIZE and SCAN agree when nothing is written, also on what was deleted and has expired',
  async (t) => {
    const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c'] });
    const writer = cluster.client('a');
    const names = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `k${from + i}`);
    await cluster.until(Promise.all(names(0, 300).map((key) => writer.set(key, 'v'))));
    await cluster.until(Promise.all(names(300, 400).map((key) => writer.set(key, 'v', { ttlMs: 500 }))));
    await cluster.until(Promise.all(names(100, 200).map((key) => writer.delete(key))));
    const client = await RespClient.connect(cluster, 'b');
    const scanned = async (): Promise<number> => {
      const keys = new Set<string>();
      let cursor = '0';
      do {
        const reply = JSON.parse(await client.run('SCAN', cursor, 'COUNT', '1000')) as [string, string[]];
        cursor = reply[0];
        for (const key of reply[1]) keys.add(key);
      } while (cursor !== '0');
      return keys.size;
    };
    await cluster.run(1000);
    t.equal(await scanned(), 200);
    await cluster.eventually(async () => (await client.run('DBSIZE')) === ':200');
    t.equal(await scanned(), 200);
  },
);
