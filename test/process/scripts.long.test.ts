/** Scripts on real nodes: a hot key, a flood of endless loops, and the HTTP routes. */
import { createHash } from 'node:crypto';
import t from 'tap';
import { encodeCommand, RespClient } from '../clients/resp-client.ts';
import { show } from '../clients/resp-reply.ts';
import { formHttpCluster } from './http-cluster.ts';
import { until } from './program.ts';

const LIMITER = `local n = redis.call('incr', KEYS[1])
  if n == 1 then redis.call('pexpire', KEYS[1], ARGV[1]) end
  return n`;
const LIMITER_SHA = createHash('sha1').update(LIMITER).digest('hex');
const HOUR_MS = 3_600_000;
const TIMEOUT_MS = 60_000;

const { cluster, urls } = await formHttpCluster(t, ['--max-script-steps', '20000000']);
const connect = (node: number) => RespClient.open(t, cluster.addresses[node % 3]!);
const first = await connect(0);
await until('the cluster has the feature level of transactions', async () => {
  return show(await first.command('EVAL', 'return 1', 2, 'a', 'b')) === ':1';
});

async function post(path: string, body: unknown, node = 0): Promise<unknown> {
  return (await fetch(`${urls[node]}/redis${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
}

t.test('30 clients count on one key through all nodes, without an error or a gap', async (t) => {
  const [clients, calls] = [30, 20];
  await first.command('SCRIPT', 'LOAD', LIMITER);
  // Each node loads Lua on first use.
  for (const node of [1, 2]) await (await connect(node)).command('EVALSHA', LIMITER_SHA, 1, 'cold', HOUR_MS);
  const replies: string[] = [];
  const count = async (node: number): Promise<void> => {
    const client = await connect(node);
    for (let i = 0; i < calls; i++)
      replies.push(show(await client.command('EVALSHA', LIMITER_SHA, 1, 'hot', HOUR_MS)));
  };
  await Promise.all(Array.from({ length: clients }, (_, i) => count(i)));
  t.strictSame(replies.sort(), Array.from({ length: clients * calls }, (_, i) => `:${i + 1}`).sort());
});

t.test('scripts run over HTTP, also in a pipeline and in a transaction', async (t) => {
  const limit = (key: string) => ['EVALSHA', LIMITER_SHA, 1, key, HOUR_MS];
  t.strictSame(await post('', limit('web'), 1), { result: 1 });
  t.strictSame(await post('/pipeline', [limit('web'), ['EVAL', 'return {err = "NO way"}', 0]], 2), [
    { result: 2 },
    { error: 'NO way' },
  ]);
  t.strictSame(await post('/multi-exec', [limit('web'), limit('other')]), [{ result: 3 }, { result: 1 }]);
  const status = async (name: string) =>
    (await fetch(`${urls[0]}/redis/${name}/return/0`, { method: 'HEAD' })).status;
  t.strictSame([await status('eval'), await status('eval_ro')], [405, 200]);
});

t.test('HTTP copes with replies that only a script can give', async (t) => {
  const deep = await post('', ['EVAL', 'local r = 1 for _ = 1, 90 do r = {r} end return r', 0]);
  t.equal(JSON.stringify(deep), `{"result":${'['.repeat(90)}1${']'.repeat(90)}}`);
  t.strictSame(await post('', ['EVAL', "return {ok = ('x'):rep(1e5)}", 0]), { result: 'x'.repeat(1e5) });
  const malformed = await post('/pipeline', [
    ['HELLO', 3],
    ['EVAL', "return {big_number = 'x'}", 0],
  ]);
  t.matchStrict((malformed as unknown[])[1], { error: /^PROTOCOL .* big number/ });
});

t.test('a long script runs on the worker thread, on pages from its peers', async (t) => {
  await first.command('RPUSH', 'numbers', ...Array.from({ length: 10_000 }, (_, i) => i));
  const source = `local n = 0 for i = 0, 9999 do n = n + redis.call('lindex', KEYS[1], i) end
    redis.call('rpush', KEYS[1], n) return n`;
  t.equal(show(await (await connect(1)).command('EVAL', source, 1, 'numbers')), ':49995000');
  t.equal(show(await first.command('LINDEX', 'numbers', -1)), '"49995000"');
  t.matchStrict(
    await (await fetch(`${urls[1]}/metrics`)).text(),
    /^quoral_transaction_long_runs_total [1-9]/m,
  );
});

t.test('a node keeps serving under a flood of endless scripts', async (t) => {
  const startTime = new Date().toISOString();
  const endless = (...keys: string[]) =>
    encodeCommand(['EVAL', "redis.call('set', KEYS[1], 1) while true do end", keys.length, ...keys]);
  const clients = await Promise.all(Array.from({ length: 33 }, () => connect(0)));
  const [pipelined, queued, severalKeys, ...onOneKey] = clients;
  for (const client of onOneKey) client.send(endless('loop'));
  pipelined!.send(Buffer.concat(Array.from({ length: 10 }, (_, i) => endless(`loop${i}`))));
  queued!.send(
    Buffer.concat([encodeCommand(['MULTI']), ...Array(100).fill(endless('loop')), encodeCommand(['EXEC'])]),
  );
  severalKeys!.send(endless('loop', 'loop0'));
  const replies: string[] = [];
  const ended = Promise.all(
    onOneKey.map(async (client) => replies.push(show(await client.reply(TIMEOUT_MS)))),
  );
  await until('the flood has begun', async () => replies.length > 0);
  await until(
    'a short script runs',
    async () => show(await first.command('EVAL', 'return 1', 1, 'beside')) === ':1',
  );
  const stopped = replies.filter((reply) => reply.startsWith('-ERR Script exceeded')).length;
  t.ok(stopped < onOneKey.length / 2, `the short script waited for ${stopped} endless ones`);
  const readAll = async (client: RespClient, count: number) => {
    for (let i = 0; i < count; i++) await client.reply(TIMEOUT_MS);
  };
  await Promise.all([ended, readAll(pipelined!, 10), readAll(queued!, 102), readAll(severalKeys!, 1)]);
  t.strictSame(
    replies.filter((reply) => !/^-(ERR Script exceeded|BUSY|QUORUM_)/.test(reply)),
    [],
  );
  await until(
    'nothing was written',
    async () => show(await first.command('EXISTS', 'loop', 'loop0', 'loop1')) === ':0',
  );
  // A mere suspicion can also come from a starved machine.
  const logs = cluster.nodes.map(({ program }) => `${program.stdout}${program.stderr}`).join('\n');
  const verdicts = [...logs.matchAll(/"time":"([^"]+)".*(?:n1 is down|cannot reach n1)/g)];
  t.strictSame(
    verdicts.map(([, time]) => time!).filter((time) => time > startTime),
    [],
  );
});
