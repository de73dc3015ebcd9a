/** A Redis subscriber gets every message and event, or loses its connection. It keeps its connection if it has missed nothing. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { FIVE, keysOf, notifyingCluster, onKeys, takeEvents } from '../../features/notify/events/rig.ts';
import type { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster, pubsubOf, sendAll, subscriber, takePayloads } from './pubsub-rig.ts';

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i + 1));

async function recover(cluster: Cluster): Promise<void> {
  cluster.heal();
  await cluster.linked();
  await cluster.run(1500);
}

t.test("a stall of the subscriber's node", async (t) => {
  const { cluster, writer } = await notifyingCluster('E$x');
  for (const [stallMs, isLost] of [
    [3000, false],
    [8000, true],
  ] as const) {
    const lines = [
      'SUBSCRIBE news',
      'PSUBSCRIBE n*',
      'SSUBSCRIBE news',
      'SUBSCRIBE __keyevent@0__:set',
      'SUBSCRIBE __keyevent@0__:expired',
      'SUBSCRIBE quiet',
    ];
    const clients: RespClient[] = [];
    for (const line of lines) clients.push(await subscriber(cluster, 'b', line));
    await writer.lines('PUBLISH quiet before');
    cluster.pause('b');
    await cluster.run(stallMs);
    await writer.lines('PUBLISH news x', 'SPUBLISH news x', 'SET k v PX 1', 'GET k');
    await cluster.run(isLost ? 3000 : 100);
    cluster.resume('b');
    await recover(cluster);
    await cluster.run(3000);
    t.strictSame(
      clients.map(({ isClosed, replies }) => (isClosed ? 'closed' : replies.length)),
      [...Array(5).fill(isLost ? 'closed' : 1), 1],
      `${stallMs} ms`,
    );
    for (const client of clients) client.close();
  }
});

t.test('a peer that has dropped nothing disconnects nobody', async (t) => {
  const cluster = await formCluster();
  const client = await subscriber(cluster, 'b', 'SUBSCRIBE news');
  const restartAfter = (stop: () => unknown) => async () => {
    await stop();
    await cluster.run(20_000);
    await cluster.until(cluster.start('a'));
  };
  const faults: Record<string, () => Promise<unknown>> = {
    restart: () => cluster.restart('a'),
    stop: restartAfter(() => cluster.stop('a')),
    crash: restartAfter(() => cluster.crash('a')),
    'power loss': restartAfter(async () => {
      cluster.isolate('a');
      cluster.losePower('a');
      await cluster.run(10_000);
      cluster.heal();
    }),
    async freeze() {
      cluster.pause('a');
      await cluster.run(20_000);
      cluster.resume('a');
      await cluster.linked();
    },
    async reset() {
      cluster.network.reset('a', 'b');
      await cluster.linked();
    },
  };
  for (const [name, fault] of Object.entries(faults)) {
    await (await RespClient.connect(cluster, 'a')).run('PUBLISH', 'news', 'before');
    await fault();
    await (await RespClient.connect(cluster, 'a')).run('PUBLISH', 'news', 'after');
    await recover(cluster);
    t.strictSame([takePayloads(client), client.isClosed], [['before', 'after'], false], name);
  }
});

t.test('a subscriber does not wait for the end of a partition', async (t) => {
  const cluster = await formCluster();
  for (const cut of [() => cluster.cut('a', 'b'), () => cluster.isolate('b')]) {
    const [client, other] = [
      await subscriber(cluster, 'b', 'SUBSCRIBE news'),
      await subscriber(cluster, 'c', 'SUBSCRIBE news'),
    ];
    cut();
    await cluster.run(10_000);
    t.strictSame([client.isClosed, other.isClosed], [true, false]);
    const reconnected = await subscriber(cluster, 'b', 'SUBSCRIBE news');
    await cluster.run(4000);
    t.ok(reconnected.isClosed, 'nor does one that reconnects to the same node');
    await recover(cluster);
  }
});

t.test('a subscription that a peer learns of late', async (t) => {
  const cluster = await formCluster();
  const publisher = await RespClient.connect(cluster, 'a');
  const earlier = await subscriber(cluster, 'b', 'SUBSCRIBE old');
  cluster.network.cutOneWay('b', 'a');
  const clients = [earlier];
  for (const channel of ['old', 'new', 'quiet'])
    clients.push(await subscriber(cluster, 'b', `SUBSCRIBE ${channel}`));
  sendAll(publisher, ['PUBLISH new x', 'PUBLISH old x']);
  await cluster.run(100);
  await recover(cluster);
  t.strictSame(
    clients.map(({ isClosed, replies }) => (isClosed ? 'closed' : replies.length)),
    [1, 1, 'closed', 0],
  );
});

t.test('under random faults of links and stalls, no subscriber misses a message in silence', async (t) => {
  const cluster = await formCluster();
  const random = new SeededRandom(1);
  const pick = () => cluster.names[random.below(3)]!;
  const publishers: RespClient[] = [];
  for (const name of cluster.names) publishers.push(await RespClient.connect(cluster, name));
  const outcomes = { complete: 0, closed: 0, silent: 0 };
  for (let round = 0; round < 30; round++) {
    const [from, to] = [pick(), pick()];
    const clients: { client: RespClient; channel: string; owed: string[] }[] = [];
    const fault = random.below(4);
    for (let step = 0; step < 8; step++) {
      const client = await RespClient.connect(
        cluster,
        cluster.names.find((name) => fault !== 0 || name !== from)!,
      );
      const channel = `c${round}.${random.below(3)}`;
      sendAll(client, [`SUBSCRIBE ${channel}`]);
      clients.push({ client, channel, owed: [] });
      if (step === 1 && fault === 0) cluster.pause(from);
      if (step === 1 && fault === 1) cluster.network.cutOneWay(from, to);
      if (step >= 1 && fault === 2) cluster.network.reset(from, to);
      if (step === 1 && fault === 3) cluster.network.cut(from, to);
      await cluster.run(random.below(2) === 0 ? random.below(5) : random.below(2500));
      const target = `c${round}.${random.below(3)}`;
      for (const each of clients)
        if (each.channel === target && each.client.replies.length > 0) each.owed.push(`m${step}`);
      sendAll(publishers[random.below(3)]!, [`PUBLISH ${target} m${step}`]);
    }
    if (fault === 0) cluster.resume(from);
    await recover(cluster);
    for (const { client, owed } of clients) {
      const received = takePayloads(client);
      outcomes[
        client.isClosed ? 'closed' : owed.every((id) => received.includes(id)) ? 'complete' : 'silent'
      ]++;
      client.close();
    }
  }
  t.equal(outcomes.silent, 0);
  t.ok(outcomes.closed > 0 && outcomes.complete > outcomes.closed, JSON.stringify(outcomes));
});

const SCRIPT =
  "local n = redis.call('INCR', KEYS[1]); redis.call('INCR', KEYS[2]); redis.call('PUBLISH', 'news', n); return n";

for (const fault of ['crash', 'pause'] as const)
  for (const moment of ['before', 'after'] as const)
    t.test(
      `scripts' messages and events arrive once after the arbiter's ${fault} ${moment} it publishes`,
      async (t) => {
        const { cluster, listener } = await notifyingCluster('E$');
        const client = await subscriber(cluster, 'b', 'SUBSCRIBE news');
        const writers = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
        const arbiter = pubsubOf(cluster, 'a');
        const { publishAll } = arbiter;
        let hasStruck = false;
        // The second publication of the arbiter meets the fault. Its reply never leaves, nor do its messages, unless they go first.
        arbiter.publishAll = (messages, id) => {
          if (arbiter.counters.published < 2 || hasStruck) return publishAll.call(arbiter, messages, id);
          hasStruck = true;
          if (moment === 'before') for (const peer of 'bc') cluster.network.cutOneWay('a', peer);
          const published = publishAll.call(arbiter, messages, id);
          if (moment === 'after')
            void published.then(() => [...'bc'].map((peer) => cluster.network.cutOneWay('a', peer)));
          return published;
        };
        const replies: string[] = [];
        const done = Promise.all(
          writers.map(async (writer) => {
            for (let i = 0; i < 15; i++)
              replies.push((await writer.ask('EVAL', SCRIPT, '2', 'x', 'y'))!.kind);
          }),
        );
        await cluster.eventually(() => hasStruck);
        await cluster.run(10);
        cluster[fault]('a');
        await cluster.run(2500);
        cluster.heal();
        if (fault === 'pause') cluster.resume('a');
        await cluster.until(done);
        await cluster.run(2000);
        t.strictSame(replies, Array(30).fill('integer'));
        t.strictSame(takePayloads(client).sort(), numbers(30).sort());
        t.equal(takeEvents(listener).length, 60);
        t.strictSame([client.isClosed, listener.isClosed], [false, false]);
      },
    );

t.test('a write with an unknown outcome disconnects the subscribers of its events', async (t) => {
  const { cluster, writer } = await notifyingCluster('KA');
  for (const command of [
    ['SET', 'k', '1'],
    ['INCR', 'k'],
  ]) {
    const [client, other] = [
      await subscriber(cluster, 'a', 'SUBSCRIBE __keyspace@0__:k'),
      await subscriber(cluster, 'a', 'SUBSCRIBE __keyspace@0__:other'),
    ];
    await writer.run(...command);
    for (const peer of 'bc') cluster.network.cutOneWay(peer, 'a');
    t.matchStrict(await writer.run(...command), /may have happened/);
    await recover(cluster);
    t.strictSame([client.isClosed, other.isClosed], [true, false], command.join(' '));
  }
});

t.test('the events of writes that do not overlap keep their order', async (t) => {
  const { cluster, writer: slow, eventsAfter } = await notifyingCluster('EA', { nodes: [...'abcd'] });
  const fast = await RespClient.connect(cluster, 'b');
  cluster.network.setDelayOneWay('a', 'c', [80, 80]);
  for (const [lines, event] of [
    [['SET k 1'], 'set'],
    [['INCR k'], 'incrby'],
    [['MULTI', 'RPUSH k 1', 'GET other', 'EXEC'], 'rpush'],
  ] as const) {
    await slow.lines(...lines);
    await fast.lines('DEL k');
    t.strictSame(await eventsAfter(), [`${event} k`, 'del k']);
  }
});

t.test('an event that a stall lets another overtake disconnects its subscribers', async (t) => {
  const { cluster, writer: slow } = await notifyingCluster('KA', { nodes: [...'abcd'] });
  const fast = await RespClient.connect(cluster, 'b');
  const clients: RespClient[] = [];
  for (const key of ['shared', 'own'])
    clients.push(await subscriber(cluster, 'c', `SUBSCRIBE __keyspace@0__:${key}`));
  await fast.lines('SET own 0');
  cluster.network.cutOneWay('a', 'c');
  await slow.lines('SET shared 1', 'SET own 1');
  await fast.lines('DEL shared');
  await recover(cluster);
  t.strictSame(clients.map(takePayloads), [['del'], ['set', 'set']]);
  t.strictSame(
    clients.map(({ isClosed }) => isClosed),
    [true, false],
  );
});

t.test('the first requests of a restarted node have their messages and events', async (t) => {
  const { cluster, listener, eventsAfter } = await notifyingCluster('E$', { nodes: FIVE });
  const client = await subscriber(cluster, 'b', 'SUBSCRIBE news');
  cluster.crash('a');
  // Some keys have nearer replicas than the settings.
  for (const [i, peer] of FIVE.slice(1).entries())
    cluster.network.setDelay('a', peer, [40 + 20 * i, 40 + 20 * i]);
  const keys = keysOf(12);
  const started = cluster.start('a');
  const connect = () => cluster.until(RespClient.open(cluster, 'a', 'client').catch(() => undefined));
  const pipelines = [onKeys('INCR n@', keys), onKeys('SET s@ v', keys), ['PUBLISH news x']];
  const writers: RespClient[] = [];
  for (const lines of pipelines) {
    let early = await connect();
    while (early === undefined) early = await connect();
    sendAll(early, lines);
    writers.push(early);
  }
  t.equal(pubsubOf(cluster, 'a').linksOpened, 0, 'they are sent before it has a link');
  await cluster.until(started);
  const events = await eventsAfter(3000);
  // A key whose replicas are not all confirmed yet may refuse the write.
  const acknowledged = [
    ...onKeys('set s@', keys).filter((_, i) => writers[1]!.replies[i] === '+OK'),
    ...onKeys('incrby n@', keys).filter((_, i) => writers[0]!.replies[i] === ':1'),
  ];
  t.ok(acknowledged.length > 0);
  t.strictSame(events.sort(), acknowledged.sort());
  t.strictSame([takePayloads(client), client.isClosed, listener.isClosed], [['x'], false, false]);
});
