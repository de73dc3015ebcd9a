/** Only committed changes notify, and only the subscribers that may read their keys. */

import t from 'tap';
import { KEY_BYTES_MAX } from '../../../../src/base/limits.ts';
import { sendAll, subscriber, takePayloads } from '../../../gateway/redis/pubsub-rig.ts';
import { SecuredRig } from '../../../gateway/redis/secured-rig.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { sessionAt } from '../../../support/watch-recorder.ts';
import { notifyingCluster, takeEvents } from './rig.ts';

const { cluster, writer, eventsAfter } = await notifyingCluster('EA');
const other = await RespClient.connect(cluster, 'b');

t.test('the setting applies to the next write through any node, and its own record is hidden', async (t) => {
  await other.lines('SET k 1', 'CONFIG SET notify-keyspace-events KEA', 'DEL k');
  t.strictSame(await eventsAfter(), ['set k', 'del k']);
  t.equal(await other.run('DBSIZE'), ':0');
  t.matchStrict(
    await other.run('CONFIG', 'SET', 'notify-keyspace-events', 'Em'),
    /key-miss events are not supported/,
  );
});

t.test('a script that runs several times notifies once', async (t) => {
  await writer.run(
    'EVAL',
    "redis.call('incr', 'n') redis.call('sadd', 's' .. redis.call('incr', 'm'), 1)",
    '0',
  );
  t.strictSame(await eventsAfter(), ['incrby n', 'incrby m', 'sadd s1']);
});

t.test('a transaction whose watch has fired does not notify', async (t) => {
  await writer.run('WATCH', 'n');
  await other.run('INCR', 'n');
  await writer.lines('MULTI', 'DEL n', 'DEL m', 'EXEC');
  t.strictSame(await eventsAfter(), ['incrby n']);
});

t.test('a script that raises an error notifies of its earlier writes', async (t) => {
  await writer.run('MULTI');
  await writer.run('EVAL', "redis.call('set', 'half', 1) error('no')", '0');
  await writer.lines('DEL m', 'EXEC');
  t.strictSame(await eventsAfter(), ['set half', 'del m']);
});

t.test('a waiter notifies when it is served', async (t) => {
  sendAll(await RespClient.connect(cluster, 'b'), ['BLPOP q 0']);
  t.strictSame(await eventsAfter(), []);
  await writer.run('RPUSH', 'q', 'x');
  t.strictSame(await eventsAfter(), ['rpush q', 'lpop q', 'del q']);
});

t.test('a key may be longer than a channel that a client names', async (t) => {
  const listener = await subscriber(cluster, 'b', 'PSUBSCRIBE __keyspace@*');
  const keys = ['k'.repeat(5000), 'k'.repeat(KEY_BYTES_MAX)];
  for (const key of keys) await writer.run('SET', key, '1');
  t.equal((await eventsAfter()).length, 2);
  t.strictSame(takePayloads(listener), ['set']);
});

t.test('writes in other protocols notify too', async (t) => {
  const session = sessionAt(cluster, 'b');
  const key = Buffer.from('native');
  const { result } = await cluster.until(session.execute(Buffer.from('s1'), { op: 'get', anyType: true }));
  await cluster.until(session.execute(key, { op: 'setCollection', value: result.entry!.value }));
  for (const value of [key, undefined, undefined]) await cluster.until(session.write(key, value));
  t.strictSame(await eventsAfter(), ['restore native', 'set native', 'del native']);
});

t.test('writes without a quorum do not notify', async (t) => {
  cluster.isolate('c');
  const cutOff = await RespClient.connect(cluster, 'c');
  for (const reply of await cutOff.lines('SET k 1', 'INCR n', 'RENAME n k')) t.matchStrict(reply, /^-/);
  t.strictSame(await eventsAfter(), []);
});

t.test("a subscriber's current key permissions filter its events", async (t) => {
  const rig = await SecuredRig.formed(['a', 'b']);
  await rig.admin.run('CONFIG', 'SET', 'notify-keyspace-events', 'EA');
  const listener = await rig.user('shop', '%R~shop:* %W~inbox allchannels +@all -select', 'b');
  await listener.run('PSUBSCRIBE', '*');
  listener.replies.length = 0;
  await rig.admin.lines(
    'SET shop:1 1',
    'SET secret 1',
    'SET inbox 1',
    'SELECT 1',
    'SET shop:2 1',
    'SELECT 0',
  );
  await rig.cluster.run(100);
  await rig.admin.lines('ACL SETUSER shop resetkeys ~secret');
  await rig.cluster.run(2000);
  await rig.admin.lines('DEL shop:1 secret');
  await rig.cluster.run(100);
  t.strictSame(takeEvents(listener), ['set shop:1', 'del secret']);
});
