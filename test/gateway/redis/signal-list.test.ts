/**
 * django-cacheops wakes all waiters of a lock with one element, which each of them rotates with BRPOPLPUSH. A rotation leaves the list
 * as it was, and the list expires after a second, so a waiter that is not served promptly is never served.
 */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const SIGNAL = `redis.call('DEL', KEYS[1]) redis.call('LPUSH', KEYS[2], 1) redis.call('EXPIRE', KEYS[2], 1)`;

const cluster = await Cluster.formed({ delayMs: [10, 15] });
const holder = await RespClient.connect(cluster, 'a');

t.test('one short-lived element wakes every waiter that rotates it, on all nodes', async (t) => {
  await holder.run('SET', 'lock', '1');
  const waiters: RespClient[] = [];
  for (const node of 'abc'.repeat(20)) waiters.push(await RespClient.connect(cluster, node));
  for (const waiter of waiters) waiter.send('BRPOPLPUSH signal signal 60\r\n');
  await cluster.run(500);
  await holder.run('EVAL', SIGNAL, '2', 'lock', 'signal');
  await cluster.run(1500);
  t.strictSame(
    waiters.map(({ replies }) => replies.join()),
    waiters.map(() => '"1"'),
  );
  t.equal(await holder.run('EXISTS', 'signal'), ':0', 'rotating keeps the expiry');
});

t.test('a pop among rotating waiters keeps its place', async (t) => {
  const waiters: RespClient[] = [];
  for (const line of ['BRPOPLPUSH q q 0', 'BLMOVE q q LEFT RIGHT 0', 'BLPOP q 0', 'BRPOPLPUSH q q 0']) {
    const waiter = await RespClient.connect(cluster, 'b');
    waiter.send(`${line}\r\n`);
    waiters.push(waiter);
    await cluster.run(200);
  }
  await holder.run('RPUSH', 'q', 'x');
  await cluster.run(1000);
  t.strictSame(
    waiters.map(({ replies }) => replies.join()),
    ['"x"', '"x"', '["q", "x"]', ''],
  );
});
