/** Legal requests keep a node within its memory budget, and still get their answers. */

import t, { type Test } from 'tap';
import { WATCH } from '../../src/wire/message-type.ts';
import { collectGarbage } from '../support/collect-garbage.ts';
import { encodeCommand } from '../support/resp-client.ts';
import { type BudgetRig, budgetRig, LIMIT, times, VALUE, type Words } from './rig.ts';

const KEYS = times(24, (i) => `k${i}`);

async function filled(...args: Parameters<typeof budgetRig>): Promise<BudgetRig> {
  const rig = await budgetRig(...args);
  for (const key of KEYS) await rig.admin.run('SET', key, VALUE);
  await rig.admin.run('SET', 'cached', VALUE.slice(0, 12_000));
  await rig.admin.run('HSET', 'h', 'f', VALUE);
  return rig;
}

async function checkBudget(t: Test, { cluster, memory }: BudgetRig, disconnects = 0): Promise<void> {
  await cluster.run(200);
  const status = memory.status();
  t.ok(status.peakBytes <= 2.5 * LIMIT, `the peak is ${status.peakBytes} bytes`);
  t.matchStrict(status, { usedBytes: 0, disconnects });
}

const valuesIn = (text: string): number => Math.floor(text.replace(/[^x]+/g, '').length / VALUE.length);
const gets = (keys: readonly string[]): Words[] => keys.map((key) => ['GET', key]);
const scripts = (count: number): Words[] =>
  times(count, (i) => ['EVAL', "return redis.call('GET', KEYS[1])", '1', `k${i}`]);

const READERS: readonly (readonly [name: string, values: number, commands: readonly Words[]])[] = [
  ['fenced GETs', 12, [['QUORAL', 'PIPELINE', 'fenced'], ...gets(KEYS.slice(12))]],
  ['GETs that share a read', 12, gets(times(12, () => 'k0'))],
  ['GETs of a cached value', 9, gets(times(100, () => 'cached'))],
  ['strict GETs', 12, [['QUORAL', 'PIPELINE', 'strict'], ...gets(KEYS.slice(12))]],
  ['HGETALLs', 12, times(12, () => ['HGETALL', 'h'])],
  [
    'writes that return values, before GETs',
    12,
    [...times(3, () => ['GETEX', 'k0', 'PERSIST']), ...gets(KEYS.slice(15))],
  ],
  ['an MGET above the budget', 10, [['MGET', ...KEYS.slice(14)]]],
  ['a read-only MULTI', 4, [['MULTI'], ...gets(KEYS.slice(20)), ['EXEC']]],
  ['a writing MULTI', 4, [['MULTI'], ['INCR', 'n'], ...gets(KEYS.slice(20)), ['EXEC']]],
  ['fenced scripts', 6, [['QUORAL', 'PIPELINE', 'fenced'], ...scripts(6)]],
  ['scripts that share a transaction', 4, scripts(4)],
];

// With five nodes, the coordinator has no replica of some keys, and so does not know their sizes.
for (const nodes of ['abc', 'abcde']) {
  const rig = await filled([...nodes]);
  for (const [name, values, commands] of READERS)
    await t.test(`${nodes.length} nodes: ${name} wait for clients that pause`, async (t) => {
      const clients = await rig.flood(8, () => commands);
      await rig.cluster.run(600);
      t.ok(rig.unsentBytes() <= 2 * LIMIT, `${rig.unsentBytes()} bytes are unsent`);
      t.equal(await rig.admin.run('SET', 'small', '1'), '+OK');
      await rig.drain(clients, commands.length);
      t.strictSame(
        clients.map(({ replies }) => valuesIn(replies.join())),
        times(8, () => values),
      );
      await checkBudget(t, rig);
    });
  t.equal(await rig.admin.run('INCR', 'n'), ':9', 'each transaction that waited took effect once');
}

t.test('a client that does not read is disconnected only when another needs its memory', async (t) => {
  const rig = await filled();
  const [modest] = await rig.flood(1, () => gets(['k0']));
  const [greedy] = await rig.flood(1, () => gets(KEYS));
  await rig.cluster.run(15_000);
  t.equal(rig.memory.counters.disconnects, 0);
  t.equal(valuesIn(await rig.admin.run('MGET', 'k1', 'k2')), 2);
  await rig.drain([modest!], 1);
  t.strictSame([greedy!.isClosed, modest!.isClosed], [true, false]);
  await checkBudget(t, rig, 1);
});

t.test('a request above the limit is refused, names the limit and changes nothing', async (t) => {
  const rig = await filled();
  t.matchStrict(await rig.admin.run('MGET', ...KEYS), /^-.* 2097152 bytes/);
  for (const first of ['INCR n', 'GET n']) {
    const replies = await rig.admin.lines('MULTI', first, ...KEYS.map((key) => `GET ${key}`), 'EXEC');
    t.matchStrict(replies.at(-1), /^-EXECABORT .* 2097152 bytes/);
  }
  t.equal(await rig.admin.run('EXISTS', 'n'), ':0');
  t.equal(rig.memory.status().usedBytes, 0);
});

for (const [line, body] of [
  ['POST /redis/pipeline', JSON.stringify(gets(times(48, () => 'k0')))],
  ['POST /v1/kv/batch', times(48, (i) => `{"op":"get","key":"k${i % 16 < 2 ? 0 : i % 16}"}`).join('\n')],
] as const)
  t.test(`${line} streams a long response`, async (t) => {
    const rig = await filled();
    const { text, chunkBytesMax } = await rig.cluster.until(rig.http(line, body, { pauseMs: 3000 }));
    t.equal(valuesIn(text), 48);
    t.ok(chunkBytesMax < LIMIT / 2, `the largest chunk has ${chunkBytesMax} bytes`);
    await checkBudget(t, rig);
  });

t.test('an HTTP pipeline finishes its writes after its client has gone', async (t) => {
  const rig = await filled();
  const body = JSON.stringify([...gets(times(300, (i) => `k${i % 24}`)), ['GETDEL', 'k0']]);
  await rig.cluster.until(rig.http('POST /redis/pipeline', body, { bytesMax: 1 }));
  await checkBudget(t, rig);
  t.equal(await rig.admin.run('EXISTS', 'k0'), ':0');
  t.matchStrict(await rig.admin.run('INFO', 'clients'), /connected_clients:1\b/);
});

t.test('subscribers that do not read are disconnected, and one that reads gets every message', async (t) => {
  const rig = await budgetRig();
  const [reader, ...stuck] = await rig.flood(11, () => [['SUBSCRIBE', 'c']]);
  await rig.drain([reader!], 1);
  let unsent = 0;
  for (let i = 0; i < 150; i++) {
    await rig.admin.run('PUBLISH', 'c', VALUE.slice(0, 10_000));
    unsent = Math.max(unsent, rig.unsentBytes());
  }
  t.ok(unsent < 1.5 * LIMIT, `${unsent} bytes were unsent`);
  t.equal(reader!.replies.length, 151);
  await checkBudget(t, rig, stuck.length);
});

t.test('a large message or watch event counts once for all its receivers', async (t) => {
  const rig = await filled();
  const { cluster } = rig;
  const subscribers = await rig.flood(30, () => [['SUBSCRIBE', 'c']]);
  const watchers = times(30, () => cluster.client('a'));
  for (const watcher of watchers) await cluster.until(watcher.connect());
  for (const watcher of watchers) {
    watcher.connection!.pause();
    void watcher.call(WATCH, { key: Buffer.from('k0') });
  }
  t.equal(await rig.admin.run('PUBLISH', 'c', VALUE), ':30');
  await cluster.run(500);
  t.ok(rig.unsentBytes() > 5 * LIMIT, 'the sockets refer to more than the budget');
  await rig.drain(subscribers, 2);
  for (const watcher of watchers) watcher.close();
  await cluster.run(100);
  const streams = times(30, () => rig.http('GET /v1/watch?key=k1', '', { bytesMax: VALUE.length + 100 }));
  t.ok((await cluster.until(Promise.all(streams))).every(({ text }) => valuesIn(text) === 1));
  await checkBudget(t, rig);
});

for (const end of ['closes', 'waits'])
  t.test(`the reads of a library client that ${end} without reading are dropped`, async (t) => {
    const rig = await filled(['a', 'b', 'c']);
    const client = rig.cluster.client('a');
    await rig.cluster.until(client.connect());
    client.connection!.pause();
    for (let i = 0; i < 400; i++) void client.get(KEYS[i % KEYS.length]!);
    await rig.cluster.run(100);
    t.ok(rig.unsentBytes() < 1.5 * LIMIT, `${rig.unsentBytes()} bytes are unsent`);
    if (end === 'closes') client.close();
    await rig.cluster.run(end === 'closes' ? 100 : 2100);
    t.ok(rig.memory.counters.dropped > 380);
    client.close();
    await checkBudget(t, rig);
  });

t.test('a half-closed connection gets the replies that waited for memory', async (t) => {
  const rig = await filled();
  const [client] = await rig.flood(1, () => gets(KEYS));
  client!.end();
  await rig.cluster.run(3000);
  await rig.drain([client!], KEYS.length);
  t.equal(valuesIn(client!.replies.join()), KEYS.length);
});

t.test('large requests take turns, and unfinished ones do not block them', async (t) => {
  const rig = await budgetRig();
  const request = (i: number) => ['SET', `k${i}`, VALUE.repeat(4)];
  const stuck = await rig.flood(3, () => []);
  for (const client of stuck) client.send(encodeCommand(request(0)).subarray(0, -1));
  await rig.cluster.run(100);
  const clients = await rig.flood(8, (i) => [request(i)]);
  await rig.drain(clients, 1);
  t.strictSame(
    clients.flatMap(({ replies }) => replies),
    times(8, () => '+OK'),
  );
  t.ok(stuck.some(({ isClosed }) => isClosed));
  t.ok(rig.memory.counters.peakBytes < 3.5 * LIMIT, `the peak is ${rig.memory.counters.peakBytes} bytes`);
});

t.test('the events of many watchers take turns with other work', async (t) => {
  const turnSteps = 20_000;
  const { cluster, admin, work } = await budgetRig(['a'], { workLimits: { turnSteps } });
  const client = cluster.client('a');
  await cluster.until(Promise.all(times(2000, () => client.call(WATCH, { key: Buffer.from('k') }))));
  await cluster.run(100);
  const before = { ...work.counters };
  await admin.run('SET', 'k', 'v');
  await cluster.run(100);
  t.ok(work.counters.steps - before.steps > 10 * turnSteps);
  t.ok(work.counters.turnStepsMax < 2 * turnSteps, `a turn took ${work.counters.turnStepsMax} steps`);
});

t.test('an idle connection does not keep the buffer of its last request', async (t) => {
  const rig = await budgetRig(['a'], { clientMemoryBytes: 64 * LIMIT });
  const value = VALUE.repeat(16);
  const heldAfterWrites = async (connections: number): Promise<number> => {
    for (let i = 0; i < connections; i++) await (await rig.connect()).run('SET', 'absent', value, 'XX');
    await rig.cluster.run(3000);
    await collectGarbage();
    await collectGarbage();
    return process.memoryUsage().arrayBuffers;
  };
  const before = await heldAfterWrites(4);
  const growth = (await heldAfterWrites(16)) - before;
  t.ok(growth < 8 * value.length, `16 connections keep ${growth} bytes`);
});

t.test(
  'a slow sender does not keep the turn, and a client that thinks inside WATCH stays connected',
  async (t) => {
    const rig = await budgetRig();
    const thinker = await rig.connect();
    await thinker.run('WATCH', ...times(100, (i) => `w${i}`));
    const request = encodeCommand(['SET', 'slow', VALUE.repeat(14)]);
    const [slow] = await rig.flood(1, () => []);
    let sent = LIMIT + 100_000;
    slow!.send(request.subarray(0, sent));
    await rig.cluster.run(200);
    const reply = (await rig.connect()).ask('SET', 'fast', VALUE);
    for (let i = 0; i < 20; i++, sent += 10_000) {
      slow!.send(request.subarray(sent, sent + 10_000));
      await rig.cluster.run(200);
    }
    t.equal(await rig.admin.run('EXISTS', 'fast', 'slow'), ':1');
    await reply;
    t.equal(rig.memory.counters.disconnects, 0);
  },
);

t.test('an HTTP pipeline with modest results has run when its response starts', async (t) => {
  const rig = await filled();
  const body = JSON.stringify([...gets(['k0', 'k1']), ['EVAL', 'return 7', 0]]);
  const { text } = await rig.cluster.until(rig.http('POST /redis/pipeline', body, { bytesMax: 1 }));
  t.ok(text.endsWith('{"result":7}]\n'));
});
