/** Clients that wait for their replies are slowed down by load, and get no error from it. */
import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { CHANGE, COMMAND, EVAL, RING, TRANSACT } from '../../src/wire/message-type.ts';
import { connected } from '../client/on-cluster.ts';
import { show } from '../clients/resp-reply.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { longTest } from '../support/long-test.ts';
import { RespClient } from '../support/resp-client.ts';
import { answerOf, HttpRig } from './http/rig.ts';

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const ask = async (client: RespClient, lines: readonly string[]): Promise<string[]> =>
  (await client.pipeline(lines.map((line) => line.split(' ')))).map((reply) => show(reply!));

/** Node `a` has distant peers, and this many Redis clients. */
async function slowNode(delayMs: number, count: number, requestsMax = 100_000) {
  const transactionLimits = { small: { keysMax: 16 } };
  const cluster = await Cluster.formed({ hasLargeFiles: true, options: { requestsMax, transactionLimits } });
  const clients = await cluster.until(Promise.all(times(count, () => RespClient.open(cluster, 'a'))));
  const native = cluster.client('a');
  await cluster.until(native.connect());
  for (const name of ['b', 'c']) cluster.network.setDelay('a', name, [delayMs, delayMs]);
  const gateway = new HttpRig(cluster).gateway('a');
  const put = async (path: string) => (await answerOf(gateway, `PUT /v1/kv/${path}`, { body: 'v' })).status;
  return { cluster, clients, native, put };
}

/** Turns the load limits of a slow node on. */
async function crowd(cluster: Cluster): Promise<void> {
  const client = cluster.client('a');
  for (let round = 0; round < 4; round++)
    await cluster.until(
      Promise.all(times(16, (i) => [client.set(`w${i}`, 'v'), client.get(`r${i}`)]).flat()),
    );
}

t.test('a stampede on a node with a standing queue gets no error', async (t) => {
  const { cluster, clients, native, put } = await slowNode(150, 60);
  await crowd(cluster);
  const commands = (i: number) => [
    ...times(4, (j) => `SET a${i}:${j} v`),
    `MGET x${i} y${i}`,
    `MSET c${i} v d${i} v`,
  ];
  const redis = Promise.all(clients.map((client, i) => ask(client, commands(i))));
  await cluster.run(20);
  t.ok(cluster.gauges('a')!.clientsWaiting! > 0);
  const sets = Promise.all(times(20, (i) => native.set(`n${i}`, 'v', { budgetMs: 10_000 })));
  const puts = Promise.all(times(5, (i) => put(`h${i}`)));
  t.strictSame(new Set((await cluster.until(redis)).flat()), new Set(['+OK', '[$-1, $-1]']));
  t.strictSame(new Set((await cluster.until(sets)).map(brief)), new Set(['done']));
  t.ok((await cluster.until(puts)).every((status) => status < 300));
});

t.test('a full node serves connections in turn, and refuses only at a timeout of their own', async (t) => {
  const { cluster, clients, native, put } = await slowNode(50, 32, 1);
  const [probe, killed] = clients.splice(30) as [RespClient, RespClient];
  const id = (await killed.run('CLIENT', 'ID')).slice(1);
  let isLongDone = false;
  void ask(
    clients.pop()!,
    times(20, (i) => `SET long${i} v`),
  ).then(() => {
    isLongDone = true;
  });
  const short = Promise.all(clients.map((client, i) => ask(client, [`SET k${i} v`])));
  await cluster.run(20);
  t.equal(cluster.gauges('a')!.clientsWaiting, 29);
  void killed.ask('SET', 'late', 'v');
  const late = Promise.all([native.set('late', 'v').then(brief), put('late?timeout=1s')]);
  t.strictSame(await cluster.until(late), ['BUSY!', 503]);
  t.strictSame(await probe.lines('PING', `CLIENT KILL ID ${id}`), ['+PONG', ':1']);
  t.strictSame(new Set((await cluster.until(short)).flat()), new Set(['+OK']));
  t.notOk(isLongDone, 'a long pipeline does not go first');
  await cluster.eventually(() => isLongDone);
  t.equal(await probe.run('GET', 'late'), '$-1', 'a request that has left the line never runs');
});

t.test('a held command waits for room on a full node', async (t) => {
  const { cluster, clients } = await slowNode(50, 8, 1);
  const commands = (i: number) => [`SET a${i} v`, `GET a${i}`];
  const replies = await cluster.until(Promise.all(clients.map((client, i) => ask(client, commands(i)))));
  t.strictSame(new Set(replies.flat()), new Set(['+OK', '"v"']));
});

t.test('a command that waits during a flush does not build on the old key', async (t) => {
  const { cluster, clients } = await slowNode(20, 2);
  await clients[0]!.run('SET', 'n', '100');
  const { writes } = cluster.machine('a').node!.host!.service.reads.coordinator.admission;
  const shut = [
    t.capture(writes, 'admits', () => false),
    t.intercept(writes, 'readyPlace', { value: Infinity }),
  ];
  const counted = ask(clients[0]!, ['INCR n']);
  await cluster.eventually(() => writes.size === 1);
  t.equal(await (await RespClient.connect(cluster, 'b')).run('FLUSHALL'), '+OK', 'peers do not wait');
  for (const each of shut) each.restore();
  t.strictSame(await cluster.until(counted), [':1']);
});

t.test('a client that does not wait for its replies cannot starve those that do', async (t) => {
  const { cluster, clients, native } = await slowNode(150, 10);
  const flood = async (): Promise<void> => {
    for (let i = 0; i < 100; i++) {
      for (let j = 0; j < 10; j++) void native.set(`f${i}:${j}`, 'v', { budgetMs: 900 });
      await cluster.run(20);
    }
  };
  await crowd(cluster);
  const replies: string[] = [];
  cluster.clock.setTimer(100, () => {
    for (const [i, client] of clients.entries())
      void ask(
        client,
        times(3, (j) => `SET k${i}:${j} v`),
      ).then((each) => replies.push(...each));
  });
  await flood();
  t.strictSame(
    replies,
    times(30, () => '+OK'),
  );
});

t.test('native requests that wait count against the memory for clients', async (t) => {
  const { cluster, clients, native } = await slowNode(50, 1, 1);
  const { ledger } = cluster.machine('a').node!.host!.service.memory;
  void clients[0]!.ask('SET', 'k', 'v');
  await cluster.run(10);
  const sets = Promise.all(times(3, (i) => native.set(`n${i}`, 'v'.repeat(1000))));
  await cluster.run(10);
  t.ok(ledger.running > 3000);
  t.strictSame((await cluster.until(sets)).map(brief), ['done', 'done', 'done']);
  t.equal(ledger.running, 0);
});

t.test('native operations, commands, scripts and transactions wait for a full node', async (t) => {
  const { cluster, clients, native } = await slowNode(100, 1, 1);
  const key = toBytes('n');
  const increment = { op: 'increment', by: '1' };
  const fill = () => {
    void clients[0]!.ask('SET', 'k', 'v');
    return cluster.run(10);
  };
  for (const [type, body] of [
    [COMMAND, { command: 'hlen', args: [key] }],
    [EVAL, { source: toBytes('return redis.call("get", KEYS[1])'), keys: [key], args: [] }],
    [TRANSACT, { conditions: [{ key, value: key }] }],
    [CHANGE, increment],
  ] as const) {
    await fill();
    const answers = Promise.all([native.call(type, body, 'n'), native.call(RING, {})]);
    t.strictSame((await cluster.until(answers)).map(brief), ['result', 'result']);
  }
  await fill();
  const late = native.call(CHANGE, { ...increment, budget: 1500 }, 'late');
  await cluster.run(150);
  for (const name of ['b', 'c']) cluster.disk(name).writeMs = [20_000, 20_000];
  t.matchStrict(brief(await cluster.until(late, 1400)), /QUORUM_TIMEOUT/, 'the timeout counts from arrival');
});

t.test('native reads of collections are shed only if they cannot wait', async (t) => {
  const { cluster, native } = await slowNode(150, 0);
  await crowd(cluster);
  const outcomes = async (count: number) => {
    const read = (i: number) =>
      native.call(COMMAND, { command: 'hlen', args: [toBytes(`h${i >> 1}`)], budget: 1800 });
    return new Set((await cluster.until(Promise.all(times(count, read)))).map(brief));
  };
  t.strictSame(await outcomes(60), new Set(['result']));
  t.strictSame(await outcomes(300), new Set(['result', 'BUSY!']));
});

t.test('new commands leave room for the later steps of admitted ones', async (t) => {
  const { cluster, clients } = await slowNode(10, 60, 40);
  const replies = clients.map((client, i) =>
    ask(client, i % 10 === 0 ? [`MSET a${i} v b${i} v`] : times(6, (j) => `SET k${i}:${j} v`)),
  );
  t.strictSame(new Set((await cluster.until(Promise.all(replies))).flat()), new Set(['+OK']));
});

t.test('a full node finishes its transactions, and refuses a new one that cannot wait', async (t) => {
  const { cluster, clients, native } = await slowNode(50, 4, 4);
  const replies = clients.map((client, i) => {
    const keys = times(8, (j) => `k${i}:${j}`);
    return ask(client, [`MSETNX ${keys.join(' v ')} v`, `DEL ${keys.join(' ')}`]);
  });
  await cluster.eventually(() => cluster.machine('a').node!.host!.service.isFull);
  const conditions = [{ key: toBytes('k'), value: toBytes('v') }];
  t.equal(brief(await cluster.until(native.call(TRANSACT, { conditions, budget: 500 }))), 'BUSY!');
  t.strictSame(new Set((await cluster.until(Promise.all(replies))).flat()), new Set([':1', ':8']));
});

t.test('a command without a timeout outlasts slow replicas, but not silent ones', async (t) => {
  const { cluster, clients, put } = await slowNode(1, 36);
  const replies: Promise<string[]>[] = [];
  for (const [i, client] of clients.entries()) {
    const delayMs = Math.min(100 * i, 2300);
    for (const name of ['b', 'c']) cluster.network.setDelayOneWay(name, 'a', [delayMs, delayMs]);
    replies.push(ask(client, [[`SET k${i} v`, `GET k${i}`, `INCR k${i}`][i % 3]!]));
    await cluster.run(100);
  }
  const timed = put('own?timeout=2s');
  t.strictSame(new Set((await cluster.until(Promise.all(replies))).flat()), new Set(['+OK', '$-1', ':1']));
  t.ok((await cluster.until(timed)) >= 500, 'a given timeout holds');

  const stuck = await slowNode(1, 1);
  await stuck.clients[0]!.run('SET', 'k', 'v');
  for (const name of ['b', 'c']) stuck.cluster.disk(name).writeMs = [20_000, 20_000];
  t.matchStrict(await stuck.cluster.until(ask(stuck.clients[0]!, ['SET k w']), 2100), [/QUORUM_TIMEOUT/]);
});

t.test('a forwarded command outlasts slow replicas, but not silent ones', async (t) => {
  const { cluster, clients, native } = await slowNode(1, 6);
  const { coordinator } = cluster.machine('a').node!.host!.service.reads;
  const target = coordinator.placement.owners(0).find(({ isSelf }) => !isSelf);
  t.intercept(coordinator, 'hasContendedKeys', { value: true });
  t.capture(coordinator, 'forwardingTargetOf', () => target);
  t.capture(coordinator, 'prefersAtomicWrite', () => false);
  await clients[0]!.run('INCR', 'n');
  for (const name of ['b', 'c']) cluster.disk(name).syncMs = 600;
  const replies: Promise<string[]>[] = [];
  for (let i = 0; i < 40; i++) {
    void native.set(`other${i}`, 'v');
    if (i < clients.length) replies.push(ask(clients[i]!, ['INCR n']));
    await cluster.run(200);
  }
  const counts = (await cluster.until(Promise.all(replies))).flat();
  t.strictSame(counts.sort(), [':2', ':3', ':4', ':5', ':6', ':7']);
  for (const name of ['b', 'c']) cluster.disk(name).writeMs = [20_000, 20_000];
  const failed = await cluster.until(Promise.all(clients.map((client) => ask(client, ['INCR n']))), 5000);
  for (const [reply] of failed) t.matchStrict(reply, /QUORUM_TIMEOUT/);
});

longTest('a burst from the library that cannot all be parked ends within its timeout', async (t) => {
  const { cluster } = await slowNode(150, 0);
  cluster.network.setDelay('b', 'c', [150, 150]);
  const kv = await connected(cluster, 'library', { timeoutMs: 10_000 });
  const burst = (count: number) => cluster.until(Promise.all(times(count, (i) => kv.set(`k${i}`, 'v'))));
  for (let i = 0; i < 4; i++) await burst(60);
  await t.resolves(burst(600));
});

t.test('a few slow requests do not limit a later burst', async (t) => {
  const { cluster, native } = await slowNode(150, 0);
  const burst = (count: number) => cluster.until(Promise.all(times(count, (i) => native.set(`k${i}`, 'v'))));
  for (let i = 0; i < 4; i++) await burst(3);
  t.strictSame(new Set((await burst(200)).map(brief)), new Set(['done']));
});

for (const event of ['a rebuild', 'a large transaction'])
  longTest(`clients that wait during ${event} get no error`, async (t) => {
    const { cluster, clients } = await slowNode(150, 30, event === 'a rebuild' ? 100 : undefined);
    await crowd(cluster);
    const pipelines = clients.map((_, i) =>
      times(12, (j) => (j % 4 === 3 ? `INCR k${i}:${j}` : `SET k${i}:${j} v`)),
    );
    if (event === 'a rebuild') {
      cluster.loseDisk('c');
      await cluster.until(cluster.start('c'));
    } else pipelines[0] = ['MULTI', ...times(100, (i) => `SET large${i} v`), 'EXEC'];
    const replies = Promise.all(clients.map((client, i) => ask(client, pipelines[i]!)));
    await cluster.eventually(
      () => cluster.machine('a').node!.host!.service.reads.coordinator.admission.writes.size > 0,
    );
    t.strictSame(
      (await cluster.until(replies)).flat().filter((reply) => reply.includes('-')),
      [],
    );
  });

longTest('slow nodes that grow from three to six give a pipeline no error', async (t) => {
  const { cluster, clients } = await slowNode(1, 1);
  for (const name of 'def') cluster.add(name);
  await cluster.until(Promise.all([...'def'].map((name) => cluster.start(name))));
  // A batch takes two writes, and three with a configuration. Both together stay below the 1.5 s after which a replica counts as silent.
  for (const name of 'bcdef') cluster.disk(name).writeMs = [250, 295];
  const replies: string[] = [];
  let longestMs = 0;
  for (let i = 0; i < 60; i++) {
    const sets = times(16, (j) => `SET k${i}:${j} v`);
    const startMs = cluster.clock.monotonicMs();
    replies.push(...(await cluster.until(ask(clients[0]!, sets))));
    longestMs = Math.max(longestMs, cluster.clock.monotonicMs() - startMs);
  }
  t.ok(longestMs > 2000, `a pipeline has outlasted the default timeout: ${longestMs} ms`);
  t.strictSame(new Set(replies), new Set(['+OK']));
});
