/** What tracking does beyond `test/clients/differential-tracking.test.ts`: order, needless invalidations, access and limits. */
import t from 'tap';
import { Notifier } from '../../../../src/features/notify/changes/notifier.ts';
import { formCluster } from '../../../gateway/redis/pubsub-rig.ts';
import { SecuredRig } from '../../../gateway/redis/secured-rig.ts';
import { patch } from '../../../simulation/planted/planted-bug.ts';
import type { ClusterOptions } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { sessionAt } from '../../../support/watch-recorder.ts';
import { ALL, exchange, invalidation, send, serviceOf, tracking } from './rig.ts';

async function rig(mode: string, options: ClusterOptions = {}) {
  const cluster = await formCluster(options);
  const client = await tracking(cluster, mode);
  const writer = await RespClient.connect(cluster, cluster.names.at(-1)!);
  const say = (...lines: string[]) => exchange(cluster, client, ...lines);
  return { cluster, client, writer, say, service: serviceOf(cluster) };
}

const names = (count: number, prefix = 'k') => Array.from({ length: count }, (_, i) => prefix + i);

for (const mode of ['', 'BCAST PREFIX k'])
  t.test(`mode "${mode}"`, async (t) => {
    const { cluster, client, writer, say, service } = await rig(mode);
    const K = invalidation('k');
    for (const write of ['SET k 1', 'INCR k', "EVAL redis.call('set','k',5) 0", 'RENAME k other']) {
      await say('GET k');
      t.equal((await say(write))[0], K, `the invalidation precedes the reply to ${write}`);
    }
    await say('GET k');
    await cluster.until(sessionAt(cluster, 'b').write(Buffer.from('k'), Buffer.from('v')));
    t.strictSame(await say(), [K], 'a write in another protocol invalidates once');

    await say('GET k');
    await writer.lines('SET k x NX', 'MULTI', 'SETNX k x', 'SET other 1', 'EXEC');
    t.strictSame(await say('SETNX k x'), [':0'], 'promises and locks invalidate nothing');

    await writer.lines('SET k v PX 700');
    await say('GET k');
    await cluster.run(400);
    t.strictSame(await say(), [K], 'an expiry invalidates without a read');

    await say('GET k');
    cluster.pause('b');
    await cluster.run(30_000);
    t.strictSame(await say(), mode === '' ? [] : [ALL], 'a silent replica costs at most one reset');
    cluster.resume('b');
    await cluster.run(5000);
    await say();

    const restore = patch(Notifier.prototype, { onTargets: () => new Promise(() => {}) });
    cluster.network.reset('a', 'b');
    await cluster.run(10_000);
    await say();
    await cluster.run(20_000);
    restore();
    t.strictSame(await say(), [], 'a connected replica that confirms nothing causes no further resets');

    client.close();
    await cluster.run(100);
    t.strictSame(
      [service.memory.ledger.tracked, cluster.machine('a').node!.host!.notify.tracking.clients],
      [0, 0],
      'closing frees everything',
    );
  });

t.test('a tracking connection reads from a majority, whatever its R', async (t) => {
  const { cluster, client } = await rig('BCAST');
  t.strictSame(await client.lines('QUORAL LEVEL 1 1'), ['+OK']);
  cluster.isolate('a');
  await cluster.run(8000);
  for (const reply of await client.lines('GET k', 'STRLEN k', 'MGET k l')) t.matchStrict(reply, /^-/);
});

t.test('NOLOOP does not hide the write of another client behind an own one without effect', async (t) => {
  const { writer, say } = await rig('NOLOOP');
  await say('GET k');
  const restore = patch(Notifier.prototype, { onStored() {} });
  await writer.lines('SET k 1');
  await say('SETNX k 2');
  restore();
  await writer.lines('SET k 3');
  t.strictSame(await say(), [invalidation('k')]);
});

t.test('a full table invalidates its oldest keys, and still follows the others', async (t) => {
  const clientMemoryBytes = 500_000;
  const { writer, say, service } = await rig('', { options: { clientMemoryBytes } });
  const keys = names(400);
  const [, ...evicted] = await say(`MGET ${keys.join(' ')}`);
  t.ok(evicted.length > 0 && evicted.length < 200);
  t.strictSame(evicted, keys.slice(0, evicted.length).map(invalidation));
  t.ok(service.memory.ledger.tracked <= clientMemoryBytes / 4);
  await writer.lines('SET k399 v', 'SET untracked v');
  t.strictSame(await say(), [invalidation('k399')]);
  t.matchStrict(
    (await say('CLIENT TRACKING OFF', 'CLIENT TRACKING ON BCAST PREFIX a PREFIX b'))[1],
    /no memory for more/,
  );
});

t.test('BCAST reports more keys than it can remember', async (t) => {
  const { writer, say, service } = await rig('BCAST', { options: { clientMemoryBytes: 500_000 } });
  await writer.lines(`MSET ${names(400).join(' v ')} v`);
  t.strictSame([...new Set(await say())].sort(), names(400).map(invalidation).sort());
  t.ok(service.memory.ledger.tracked < 50_000);
});

t.test('an invalidation waits for the end of a streamed reply', async (t) => {
  const { cluster, client, writer, say } = await rig('', { nodes: ['a'], options: { pieceBytes: 16_384 } });
  await writer.run('RPUSH', 'list', ...names(1000, 'x'.repeat(1000)));
  await say('GET k');
  client.stopReading();
  await say('LRANGE list 0 -1');
  await writer.lines('SET k v');
  await cluster.run(1000);
  client.readOn();
  await cluster.eventually(() => client.replies.length === 2);
  t.equal(JSON.parse(client.replies[0]!).length, 1000);
  t.equal(client.replies[1], invalidation('k'));
});

t.test('a client that is far behind gets one reset in place of many keys', async (t) => {
  const { cluster, client, writer, say } = await rig('BCAST PREFIX k', { nodes: ['a'] });
  await writer.run('SET', 'large', 'x'.repeat(1 << 20));
  client.stopReading();
  send(client, new Array(10).fill('GET large'));
  await say();
  await writer.lines(`MSET ${names(100, 'k'.repeat(900)).join(' v ')} v`);
  await say();
  client.readOn();
  await cluster.eventually(() => client.replies.length > 10);
  t.strictSame((await say()).slice(10), [ALL]);
});

for (const action of ['SYNC', 'DATABASES'])
  t.test(`the invalidations that wait for a slow client precede the reply to ${action}`, async (t) => {
    const { cluster, client, writer, say } = await rig('BCAST PREFIX k', { nodes: ['a'] });
    await writer.run('SET', 'large', 'x'.repeat(1 << 20));
    client.stopReading();
    await say(...new Array(10).fill('GET large'));
    await writer.lines('SET k 1');
    await say(`QUORAL TRACKING ${action}`);
    client.readOn();
    await cluster.eventually(() => client.replies.length === 12);
    t.strictSame(client.replies.slice(10), [invalidation('k'), '+OK']);
  });

t.test('a script on the worker invalidates everything after its reply', async (t) => {
  const { cluster, client } = await rig('', { nodes: ['a'] });
  await client.run('EVAL', "for i = 1, 6e6 do end return redis.call('get', 'k')", '0');
  t.strictSame(await exchange(cluster, client), ['_', ALL]);
});

t.test('BCAST shows only the keys that the user may read', async (t) => {
  const secured = await SecuredRig.formed();
  const { cluster, admin } = secured;
  const client = await secured.user('app', '+@all -select ~app:* %W~log:*');
  await exchange(cluster, client, 'HELLO 3', 'CLIENT TRACKING ON BCAST');
  await admin.lines('MSET app:1 v log:1 v secret v', 'SELECT 1', 'SET app:2 v', 'ACL SETUSER other');
  await cluster.run(1000);
  t.strictSame(await exchange(cluster, client), [invalidation('app:1')]);
  await admin.lines('ACL SETUSER app resetkeys');
  await cluster.run(1000);
  t.strictSame(await exchange(cluster, client), [ALL], 'new rules reset the cache');
});

t.test(
  'with NOLOOP, a script that renews a lock and reads it again hears only of other changes',
  async (t) => {
    const { cluster, client, writer, say } = await rig('OPTOUT NOLOOP');
    const renew =
      "EVAL redis.call('get',KEYS[1])redis.call('pexpire',KEYS[1],9000)redis.call('get',KEYS[1])return(1) 1 k";
    await writer.lines('SET k mine');
    for (let i = 0; i < 3; i++) t.strictSame(await say(renew), [':1']);
    await writer.lines('SET k theirs KEEPTTL');
    t.strictSame(await say(), [invalidation('k')]);

    // The first check waits for the subscriptions, and so finds the other value.
    const local = await RespClient.connect(cluster, 'a');
    cluster.network.setDelay('a', 'b', [80, 80]);
    await client.lines(renew);
    await local.lines('SET k third KEEPTTL');
    await cluster.run(500);
    t.strictSame(await say(), [':1', invalidation('k')]);
  },
);
