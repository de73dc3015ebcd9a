/** The library's pub/sub, on real nodes that run on a virtual clock. */
import t from 'tap';
import { SUBSCRIBER_BYTES_MAX } from '../../src/service/channels.ts';
import { SUBSCRIBE } from '../../src/wire/message-type.ts';
import { AccessRig, PASSWORD } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';
import { listen } from './subscription-rig.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const publisher = await connected(cluster, 'publisher', { db: 3, connectionsPerNode: 2 });
const pubsubOf = (name: string) => cluster.machine(name).node!.host!.notify.pubsub;
const servingNodes = () => cluster.names.filter((name) => pubsubOf(name).localCounts('channel').topics > 0);

async function publish(channel: string, ...values: (string | Uint8Array)[]): Promise<number[]> {
  const receivers = await cluster.until(
    Promise.all(values.map((value) => publisher.publish(channel, value))),
  );
  await cluster.run(50);
  return receivers;
}

t.afterEach(() => cluster.run(50));

t.test('channels and patterns receive messages from any database, until they are closed', async (t) => {
  const { seen, subscription } = await cluster.until(
    listen(kv, { channels: ['né', 'né', ''], patterns: ['x*', 'n*'] }),
  );
  t.strictSame(
    [await publish('né', 'ü'), await publish('', ''), await publish('other', '1')],
    [[2], [1], [0]],
  );
  await subscription[Symbol.asyncDispose]();
  await cluster.run(50);
  t.strictSame(await publish('né', 'late'), [0]);
  t.strictSame(seen, ['né=ü', 'n*>né=ü', '=', 'ended']);
});

t.test('messages that are not awaited keep their order, whatever their size', async (t) => {
  for (let i = 0; i < 30; i++) await cluster.until(publisher.get(`opens connections ${i}`));
  const { seen, subscription } = await cluster.until(listen(kv, ['order']));
  const values = Array.from({ length: 60 }, (_, i) => String(i).padEnd(i % 20 === 3 ? 20_000 : 0));
  await publish('order', ...values);
  t.strictSame(
    seen,
    values.map((value) => `order=${value}`),
  );
  subscription.close();
});

t.test('a slow consumer loses the newest messages, learns where, and delays no other', async (t) => {
  const seen: unknown[] = [];
  const slow = await cluster.until(
    kv.subscribe('c', { bufferBytesMax: 15_000, onGap: (reason) => seen.push(reason) }),
  );
  const fast = await cluster.until(listen(kv, 'c'));
  const read = async () => seen.push((await cluster.until(slow.next())).value.value[0]);
  await publish('c', ...[251, 252, 253, 254].map((byte) => Buffer.alloc(10_000, byte)));
  await read();
  await publish('c', Uint8Array.of(255));
  await read();
  await read();
  t.strictSame([seen, fast.seen.length], [[251, 252, 'overflow', 255], 5]);
  slow.close();
  fast.subscription.close();
});

t.test('a node disconnects a subscriber that does not read its connection', async (t) => {
  const client = cluster.client('a');
  await cluster.until(client.call(SUBSCRIBE, { channels: [Buffer.from('flood')] }));
  client.connection!.pause();
  const message = {
    kind: 'channel',
    channel: 'flood',
    payload: Buffer.alloc(SUBSCRIBER_BYTES_MAX / 8),
  } as const;
  let accepted = 0;
  while (accepted < 12 && (await cluster.until(pubsubOf('a').publish(message))) === 1) accepted++;
  await cluster.run(50);
  t.ok(accepted === 7 || accepted === 8, `${accepted} messages were buffered`);
  t.strictSame([pubsubOf('a').counters.slowSubscribers, servingNodes()], [1, []]);
});

t.test("a signal and the client's close end a subscription, also while it starts", async (t) => {
  const own = await connected(cluster, 'own');
  const controller = new AbortController();
  const aborted = await cluster.until(listen(own, 'c', { signal: controller.signal }));
  const closed = await cluster.until(listen(own, 'c'));
  controller.abort();
  t.matchStrict(await outcome(cluster, own.subscribe('c', { signal: controller.signal })), /^ABORTED: /);
  t.matchStrict(await outcome(cluster, Promise.all([own.subscribe('c'), own.close()])), /^CLOSED: /);
  await cluster.run(50);
  t.strictSame([aborted.seen, closed.seen, servingNodes()], [['ABORTED'], ['ended'], []]);
});

t.test('invalid arguments are refused', async (t) => {
  const cases: [() => Promise<unknown>, RegExp][] = [
    [() => kv.subscribe([]), /^BAD_REQUEST: .*1 to 1024/],
    [() => kv.subscribe(null as never), /^BAD_REQUEST: /],
    [() => kv.subscribe({ pattern: 'a*' } as never), /did you mean patterns/],
    [() => kv.subscribe({ patterns: 'a*' } as never), /must be an array/],
    [() => kv.subscribe({ patterns: ['*'.repeat(257)] }), /^TOO_LARGE: /],
    [() => kv.subscribe('c', { bufferBytesMax: 0 }), /positive integer/],
    [() => kv.subscribe('c', { onGap: 1 } as never), /must be a function/],
    [() => kv.publish('c', {} as never), /^BAD_REQUEST: a message/],
    [() => kv.publish('c', new Uint8Array(2 ** 24)), /^TOO_LARGE: a message/],
  ];
  for (const [call, expected] of cases) t.matchStrict(await outcome(cluster, call()), expected, String(call));
});

t.test('a broken link between nodes is reported as a gap, and a node that is cut off is left', async (t) => {
  const { seen } = await cluster.until(listen(kv, 'c'));
  const node = servingNodes()[0]!;
  const peers = cluster.names.filter((name) => name !== node);
  cluster.network.reset(node, peers[0]!);
  await cluster.run(3000);
  t.strictSame([seen.splice(0), servingNodes()], [['reconnected'], [node]]);
  for (const peer of peers) cluster.cut(node, peer);
  await cluster.eventually(() => seen.length > 0);
  await cluster.until(
    pubsubOf(peers[0]!).publish({ kind: 'channel', channel: 'c', payload: Buffer.from('1') }),
  );
  await cluster.run(50);
  t.strictSame(seen, ['reconnected', 'c=1']);
});

t.test('channel rules apply, also to open subscriptions', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const { cluster } = rig;
  await rig.setUser('u', 'on >p +@pubsub &a:* &kept');
  const root = await connected(cluster, 'root', { password: PASSWORD });
  const user = await connected(cluster, 'user', { username: 'u', password: 'p' });
  for (const call of [
    () => user.publish('b', ''),
    () => user.subscribe(['a:1', 'b']),
    () => user.subscribe({ patterns: ['a:?'] }),
  ])
    t.matchStrict(await outcome(cluster, call()), /^PERMISSION_DENIED: /);
  const [busy, idle, kept] = await cluster.until(
    Promise.all([listen(user, { patterns: ['a:*'] }), listen(user, 'a:2'), listen(user, 'kept')]),
  );
  await rig.setUser('u', 'resetchannels &a:2 &kept');
  t.equal(await cluster.until(root.publish('a:1', 'secret')), 0);
  await rig.setUser('u', 'resetchannels &kept');
  await cluster.run(1500);
  t.strictSame([busy.seen, idle.seen, kept.seen], [['PERMISSION_DENIED'], ['PERMISSION_DENIED'], []]);
  await rig.setUser('u', 'off');
  t.equal(await cluster.until(root.publish('kept', 'secret')), 0);
  await cluster.eventually(() => kept.seen.length > 0);
  t.strictSame(kept.seen, ['AUTH_FAILED']);
});
