/** Pub/sub across nodes: routing, order, and what happens when a peer, a link or a subscriber fails. */
import t from 'tap';
import { PUBLISH } from '../../../src/features/notify/pubsub/rpcs.ts';
import { SUBSCRIBER_BYTES_MAX } from '../../../src/service/channels.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster, pipeline, pubsubOf, sendAll, subscriber, takePayloads } from './pubsub-rig.ts';

const numbers = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, i) => String(from + i));

longTest('a healthy cluster', async (t) => {
  const cluster = await formCluster();
  const publisher = await RespClient.connect(cluster, 'a');

  await t.test('counts cover all nodes, and a message goes only to nodes with a match', async (t) => {
    const clients = [
      await subscriber(cluster, 'a', 'SUBSCRIBE news'),
      await subscriber(cluster, 'b', 'SUBSCRIBE news'),
      await subscriber(cluster, 'b', 'PSUBSCRIBE n*'),
    ];
    const other = await subscriber(cluster, 'c', 'PSUBSCRIBE sport*');
    const carriers = new Set<string>();
    cluster.network.onPiece = (from, to, bytes) => {
      if (Buffer.from(bytes).includes('headline') && to.length === 1) carriers.add(`${from} ${to}`);
    };
    t.strictSame(await publisher.lines('PUBLISH news headline', 'PUBLISH weather headline'), [':3', ':0']);
    cluster.network.onPiece = undefined;
    t.strictSame([...carriers].sort(), ['a b', 'redis-client a']);
    t.strictSame([...clients, other].map(takePayloads), [['headline'], ['headline'], ['headline'], []]);
    const observer = await RespClient.connect(cluster, 'c');
    const queries = ['PUBSUB NUMSUB news', 'PUBSUB CHANNELS', 'PUBSUB NUMPAT'];
    t.strictSame(await observer.lines(...queries), ['["news", :2]', '["news"]', ':2']);
    for (const client of [...clients, other]) client.close();
    await cluster.run(50);
    t.strictSame(await observer.lines(...queries), ['["news", :0]', '[]', ':0']);
  });

  await t.test(
    'a confirmed subscription is known behind a slow link, and no message precedes it',
    async (t) => {
      cluster.network.setDelayOneWay('b', 'a', [300, 300]);
      const client = await RespClient.connect(cluster, 'b');
      sendAll(client, ['SUBSCRIBE slow']);
      await cluster.run(20);
      t.strictSame(await (await RespClient.connect(cluster, 'c')).lines('PUBLISH slow early'), [':1']);
      t.strictSame(client.replies, []);
      await cluster.eventually(() => client.replies.length > 0);
      t.equal(await publisher.run('PUBLISH', 'slow', 'late'), ':1');
      t.strictSame(takePayloads(client), ['["subscribe", "slow", :1]', 'early', 'late']);
      cluster.network.setDelayOneWay('b', 'a', undefined);
    },
  );

  await t.test('pipelined messages keep their order and share frames, also inside MULTI', async (t) => {
    const client = await subscriber(cluster, 'b', 'SUBSCRIBE burst');
    const commands = numbers(500).map((n) => `PUBLISH burst ${n}`);
    const frameStart = Buffer.from([PUBLISH.type, 0, 0, 0]);
    let writes = 0;
    cluster.network.onWrite = (_socket, bytes) => {
      if (Buffer.from(bytes).includes(frameStart) && Buffer.from(bytes).includes('burst')) writes++;
    };
    for (const sent of [commands, ['MULTI', ...commands, 'EXEC']]) {
      writes = 0;
      await pipeline(cluster, publisher, sent);
      await cluster.run(50);
      t.strictSame(takePayloads(client), numbers(500));
      // The network delivers the requests in small pieces, each of which starts a batch.
      t.ok(writes >= 1 && writes <= 50, `${writes} writes to the peer`);
    }
    cluster.network.onWrite = undefined;
  });

  await t.test(
    'a message follows the write before it, and is aborted if that may have happened',
    async (t) => {
      const client = await subscriber(cluster, 'a', 'SUBSCRIBE written');
      for (const peer of ['b', 'c']) cluster.network.setDelay('a', peer, [200, 200]);
      sendAll(publisher, ['SET k 1', 'PUBLISH written k']);
      await cluster.run(150);
      t.strictSame(client.replies, []);
      await cluster.run(1500);
      t.strictSame(takePayloads(client), ['k']);
      for (const peer of ['b', 'c']) cluster.network.setDelay('a', peer, undefined);
      // A write to replicas that count as slow first asks for their versions, and so would fail without effect.
      await cluster.run(15_000);
      cluster.isolate('a');
      t.matchStrict(await pipeline(cluster, publisher, ['SET k 2', 'PUBLISH written k']), [
        /may have happened$/,
        /^-ABORTED/,
      ]);
      t.strictSame(client.replies, []);
      cluster.heal();
      await cluster.linked();
    },
  );

  await t.test('a script that runs several times publishes once, after its commit', async (t) => {
    const client = await subscriber(cluster, 'b', 'SUBSCRIBE once');
    // Each undeclared key voids a run.
    const script =
      "local n = redis.call('publish', 'once', 'x'); redis.call('set', 'p', 1); redis.call('set', 'q', 1); return n";
    sendAll(publisher, [['EVAL', script, '0']]);
    let storedAtPublish: string[] | undefined;
    cluster.network.onWrite = (_socket, bytes) => {
      if (Buffer.from(bytes).includes('once') && Buffer.from(bytes).includes('messages'))
        storedAtPublish ??= cluster.storedValues('q');
    };
    await cluster.run(500);
    cluster.network.onWrite = undefined;
    t.equal(publisher.replies.at(-1), ':1');
    t.strictSame(takePayloads(client), ['x']);
    t.ok(
      storedAtPublish?.some((value) => value !== ''),
      'the key was written before the message left',
    );
  });

  await t.test('a transaction that has no effect publishes nothing', async (t) => {
    const client = await subscriber(cluster, 'b', 'SUBSCRIBE never');
    const publishing = "redis.call('publish', 'never', 'x');";
    await publisher.lines('WATCH w', 'SET w 1');
    const changed = ['MULTI', 'SETEX r 10 v', 'PUBLISH never x', ['EVAL', publishing, '0'], 'EXEC'];
    t.equal((await pipeline(cluster, publisher, changed)).at(-1), '*-1');
    t.matchStrict(
      (await pipeline(cluster, publisher, ['MULTI', 'PUBLISH never x', 'GET', 'EXEC'])).at(-1),
      /^-EXECABORT/,
    );
    const stopped = ['EVAL', `${publishing} return string.rep('x', 2^30)`, '0'];
    t.matchStrict(await publisher.run(...stopped), /^-ERR/);
    t.matchStrict(
      (await pipeline(cluster, publisher, ['MULTI', stopped, 'PUBLISH never last', 'EXEC'])).at(-1),
      /^\[-ERR .*, :1\]$/,
    );
    await cluster.run(50);
    t.strictSame(takePayloads(client), ['last']);
  });

  await t.test('pipelined scripts on different keys publish in the order sent', async (t) => {
    const client = await subscriber(cluster, 'b', 'SUBSCRIBE scripted');
    const script =
      "if ARGV[1] % 3 == 0 then redis.call('incr', KEYS[1] .. 'x') end; redis.call('incr', KEYS[1]); redis.call('publish', 'scripted', ARGV[1])";
    await pipeline(
      cluster,
      publisher,
      numbers(20).map((n) => ['EVAL', script, '1', `s${n}`, n]),
    );
    await cluster.run(50);
    t.strictSame(takePayloads(client), numbers(20));
  });

  await t.test('a subscriber that stops reading is disconnected, and the others continue', async (t) => {
    const slow = await subscriber(cluster, 'a', 'SUBSCRIBE flood');
    const other = await subscriber(cluster, 'a', 'SUBSCRIBE after');
    slow.stopReading();
    const payload = Buffer.alloc(1024 * 1024);
    let accepted = 0;
    while (accepted < 64 && (await publisher.run('PUBLISH', 'flood', payload)) === ':1') accepted++;
    t.ok(
      Math.abs(accepted - SUBSCRIBER_BYTES_MAX / payload.length) <= 2,
      `${accepted} messages were buffered`,
    );
    t.equal(
      cluster.log.filter((line) => /^a warn disconnected a subscriber .*not reading/.test(line)).length,
      1,
    );
    t.equal(pubsubOf(cluster, 'a').counters.slowSubscribers, 1);
    t.strictSame(await publisher.lines('PUBSUB NUMSUB flood', 'PUBLISH after x'), ['["flood", :0]', ':1']);
    t.strictSame(takePayloads(other), ['x']);
  });
});

t.test('a cluster with failures', async (t) => {
  const cluster = await formCluster({ seed: 2 });
  let client = await subscriber(cluster, 'b', 'SUBSCRIBE c');
  let publisher = await RespClient.connect(cluster, 'a');
  const untilCounted = (count: number) =>
    cluster.eventually(async () => (await publisher.run('PUBSUB', 'NUMSUB', 'c')) === `["c", :${count}]`);

  await t.test(
    'across link losses, messages arrive in order and at most once, and every counted one arrives',
    async (t) => {
      const replies: string[] = [];
      const received: number[] = [];
      for (let round = 0; round < 8; round++) {
        publisher.replies.length = 0;
        sendAll(
          publisher,
          numbers(400, round * 400).map((n) => `PUBLISH c ${n}`),
        );
        await cluster.run(1 + round / 2);
        if (round % 2 === 0) cluster.network.reset('a', 'b');
        else cluster.network.tear('a', 'b');
        await cluster.eventually(() => publisher.replies.length === 400);
        replies.push(...publisher.replies);
        await cluster.run(1000);
        const ofRound = takePayloads(client).map(Number);
        received.push(...ofRound);
        t.ok(ofRound.length === 400 || client.isClosed, 'a subscriber that misses one is disconnected');
        if (client.isClosed) client = await subscriber(cluster, 'b', 'SUBSCRIBE c');
        await untilCounted(1);
      }
      t.ok(
        received.length > 0 && received.length < replies.length,
        `${received.length} of ${replies.length} arrived`,
      );
      t.ok(
        received.every((n, i) => i === 0 || n > received[i - 1]!),
        'strictly ascending',
      );
      t.strictSame(
        replies.flatMap((reply, n) => (reply === ':1' && !received.includes(n) ? n : [])),
        [],
      );
    },
  );

  await t.test('a restarted node learns of the subscribers', async (t) => {
    await cluster.restart('a');
    publisher = await RespClient.connect(cluster, 'a');
    await untilCounted(1);
    t.equal(await publisher.run('PUBLISH', 'c', 'again'), ':1');
    t.strictSame(takePayloads(client), ['again']);
    await cluster.linked();
  });

  await t.test('a stalled peer delays a subscription for a bounded time, and catches up', async (t) => {
    cluster.pause('a');
    const late = await RespClient.connect(cluster, 'c');
    sendAll(late, ['SUBSCRIBE c']);
    await cluster.run(1600);
    t.strictSame(late.replies, ['["subscribe", "c", :1]']);
    cluster.resume('a');
    await untilCounted(2);
  });

  await t.test("a crashed node's subscribers no longer count", async (t) => {
    cluster.crash('c');
    await cluster.run(100);
    t.strictSame(await publisher.lines('PUBSUB NUMSUB c', 'PUBLISH c x'), ['["c", :1]', ':1']);
  });

  await t.test('an idle subscriber stays connected, and does not delay a shutdown', async (t) => {
    await cluster.run(80_000);
    t.equal(await publisher.run('PUBLISH', 'c', 'x'), ':1');
    const startMs = cluster.clock.monotonicMs();
    await cluster.stop('b');
    t.ok(cluster.clock.monotonicMs() - startMs < 500, 'in virtual time');
    t.ok(client.isClosed);
  });
});

longTest(
  'a subscriber that reads nothing for a minute is disconnected while messages keep arriving',
  async (t) => {
    const cluster = await formCluster({ nodes: ['a'] });
    const publisher = await RespClient.connect(cluster, 'a');
    const stuck = await subscriber(cluster, 'a', 'SUBSCRIBE c');
    await subscriber(cluster, 'a', 'SUBSCRIBE c');
    stuck.stopReading();
    await publisher.run('PUBLISH', 'c', Buffer.alloc(1024 * 1024));
    const counts: string[] = [];
    for (let i = 0; i < 16; i++) {
      await cluster.run(5000);
      counts.push(await publisher.run('PUBLISH', 'c', 'tick'));
    }
    t.strictSame([counts[10], counts.at(-1)], [':2', ':1'], 'after 55 s and 80 s');
  },
);
