/** CLIENT LIST, KILL and UNBLOCK across nodes. Node `d` has `--redis-client-list node`. */
import t from 'tap';
import type { RespClient } from '../../support/resp-client.ts';
import { formCluster, pipeline, subscriber } from './pubsub-rig.ts';
import { SecuredRig } from './secured-rig.ts';

const cluster = await formCluster({
  nodes: [...'abcd'],
  optionsOf: (name) => (name === 'd' ? { redisClientList: 'node' } : {}),
});
const named = (node: string, name = node) => subscriber(cluster, node, `CLIENT SETNAME ${name}`);
const idOf = async (client: RespClient) => (await client.run('CLIENT', 'ID')).slice(1);
const [a, b, c, d] = [await named('a'), await named('b'), await named('c'), await named('d')];

async function listed(client: RespClient, field: string, ...filter: string[]): Promise<string[]> {
  const reply = await cluster.until(client.ask('CLIENT', 'LIST', ...filter));
  const text = reply?.kind === 'bulk' ? reply.bytes.toString() : '';
  return [...text.matchAll(new RegExp(`(?:^| )${field}=(\\S*)`, 'gm'))].map(([, value]) => value!);
}

t.test('the list covers all nodes, with filters and in MULTI', async (t) => {
  t.strictSame(await listed(b, 'name'), [...'bacd']);
  t.strictSame(await listed(d, 'name'), ['d']);
  t.strictSame(await listed(a, 'id'), [await idOf(a), await idOf(b), await idOf(c), '0']);
  t.strictSame(await listed(a, 'name', 'ID', await idOf(c), await idOf(d), '-1', '9223372036854775807'), [
    'c',
  ]);
  const listener = await subscriber(cluster, 'c', 'SUBSCRIBE news');
  t.strictSame(await listed(a, 'laddr', 'TYPE', 'pubsub'), ['c:7400']);
  listener.close();
  t.matchStrict((await a.lines('MULTI', 'SET k v', 'CLIENT LIST', 'EXEC'))[3], /^\[\+OK, .*name=d /s);
  t.matchStrict(await a.run('CLIENT', 'LIST', 'ID', ...Array(10_001).fill('1')), /at most 10000 ids/);
});

t.test('an id selects its own client through any node, and never another', async (t) => {
  const worker = await named('c', 'worker');
  const id = await idOf(worker);
  worker.send('BLPOP jobs 0\r\n');
  await cluster.run(100);
  t.strictSame(await a.lines(`CLIENT UNBLOCK ${id} ERROR`, `CLIENT UNBLOCK ${id}`), [':1', ':0']);
  t.matchStrict(worker.replies.at(-1), /^-UNBLOCKED/);
  t.strictSame(await d.lines(`CLIENT KILL ID ${id}`), [':0']);
  t.strictSame(
    await b.lines(
      `CLIENT KILL ID ${await idOf(d)}`,
      `CLIENT KILL ID ${id} TYPE pubsub`,
      'CLIENT UNBLOCK -1',
      `CLIENT KILL ID ${id}`,
    ),
    [':0', ':0', ':0', ':1'],
  );
  await cluster.run(100);
  t.strictSame(
    [a, b, c, d, worker].map(({ isClosed }) => isClosed),
    [false, false, false, false, true],
  );
});

t.test('every filter of KILL covers all nodes', async (t) => {
  const listeners = [];
  for (const node of 'abcd') listeners.push(await subscriber(cluster, node, 'SUBSCRIBE news'));
  t.strictSame(await a.lines('CLIENT KILL TYPE pubsub LADDR b:7400', 'CLIENT KILL TYPE pubsub'), [
    ':1',
    ':3',
  ]);
  for (const [form, expected] of [
    [[], '+OK'],
    [['ADDR'], ':1'],
  ] as const) {
    const victim = await named('c', 'victim');
    listeners.push(victim);
    const [address] = await listed(a, 'addr', 'ID', await idOf(victim));
    t.equal(await a.run('CLIENT', 'KILL', ...form, address!), expected);
  }
  t.equal(await a.run('CLIENT', 'KILL', 'nowhere:1'), '-ERR No such client');
  await cluster.run(100);
  t.ok(listeners.every(({ isClosed }) => isClosed));
  t.strictSame(await listed(a, 'name'), [...'abcd']);
});

t.test('a list of several pages has each client once, also in a pipeline', async (t) => {
  const names = Array.from({ length: 100 }, (_, i) => `${i}`.padEnd(i === 50 ? 200_000 : 3000, 'x'));
  const workers: RespClient[] = [];
  for (const name of names) workers.push(await named('b', name));
  t.strictSame(await listed(a, 'name'), ['a', 'b', ...names.map((name) => name.slice(0, 4096)), 'c', 'd']);
  for (const worker of workers) worker.close();
  await cluster.run(100);
  const replies = await pipeline(cluster, a, Array(200).fill('CLIENT LIST'));
  t.equal(replies.filter((reply) => reply.includes('name=d ')).length, 200);
});

t.test('a frozen and a dead peer are left out, and ids do not return with a restart', async (t) => {
  const id = await idOf(c);
  cluster.pause('c');
  b.send(`CLIENT KILL ID ${id}\r\n`);
  t.strictSame(await listed(a, 'name'), [...'abd']);
  await cluster.run(100);
  t.matchStrict(b.replies.at(-1), /^-.*c did not answer/);
  t.matchStrict(await b.run('CLIENT', 'KILL', 'TYPE', 'pubsub'), /^-.*c did not answer/);
  cluster.crash('c');
  t.strictSame(await listed(a, 'name'), [...'abd']);
  await cluster.until(cluster.start('c'));
  await cluster.linked();
  for (let i = 0; i < 5; i++) await named('c');
  t.strictSame(await a.lines(`CLIENT KILL ID ${id}`), [':0']);
});

t.test("a user who may only list cannot end another node's client", async (t) => {
  const rig = await SecuredRig.formed(['a', 'b']);
  const id = await idOf(rig.admin);
  const lines = ['CLIENT LIST', `CLIENT KILL ID ${id}`, `CLIENT UNBLOCK ${id}`];
  t.matchStrict(await (await rig.user('app', '+@all -@admin', 'b')).lines(...lines), [
    /^-NOPERM/,
    /^-NOPERM/,
    /^-NOPERM/,
  ]);
  t.matchStrict(await (await rig.user('board', '+client|list', 'b')).lines(...lines), [
    /laddr=a:7400/,
    /^-NOPERM/,
    /^-NOPERM/,
  ]);
  t.strictSame(await rig.admin.lines('CLIENT KILL USER app'), [':1'], 'but an administrator can');
});
