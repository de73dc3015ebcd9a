/** How many runs a script needs to discover its undeclared keys. Its node is a replica of only some of them, and has not seen the others. */
import t, { type Test } from 'tap';
import { TRANSACTION_KEYS_MAX } from '../../../src/base/limits.ts';
import { LuaEngine } from '../../../src/scripting/lua-engine.ts';
import { SMALL_LIMITS } from '../../../src/transactions/limits.ts';
import { Cluster } from '../../support/cluster.ts';
import { checkAtMost } from '../../support/cost-bounds.ts';
import { RespClient } from '../../support/resp-client.ts';

const KEYS = 100;
const SUM = (KEYS * (KEYS + 1)) / 2;

const cluster = await Cluster.formed({
  nodes: [...'abcd'],
  options: { transactionLimits: { large: SMALL_LIMITS } },
});
const [client, writer] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
const FILL = `for i = 1, 1000 do redis.call('set', 'n' .. i, i) end
  for i = 1, ${KEYS} do
    redis.call('set', 'json' .. i, cjson.encode({ a = { b = i } }))
    redis.call('hset', 'hash' .. i, 'n', i, 'packed', cmsgpack.pack({ i }))
    redis.call('zadd', 'zset' .. i, i, 'm')
    redis.call('set', string.rep('x', i), i)
  end`;
await cluster.eventually(async () => (await writer.run('EVAL', FILL, '0')) === '$-1');

const summing = (term: string, count = KEYS) =>
  `local n, call = 0, redis.call for i = 1, ${count} do n = n + ${term} end return n`;

/** Returns a function that counts the runs since its last call. */
function countRuns(t: Test): () => number {
  const calls = t.capture(LuaEngine.prototype, 'run', LuaEngine.prototype.run);
  return () => calls().length;
}

t.test('a sum of 1,000 keys needs few runs, even if it fails on absent keys', async (t) => {
  const runs = countRuns(t);
  t.equal(await client.run('EVAL_RO', summing("(call('get', 'n' .. i) or 0)", 1000), '0'), ':500500');
  checkAtMost(t, runs(), 4, 'runs');
  t.equal(await client.run('EVAL', summing("call('get', 'n' .. i)", 1000), '0'), ':500500');
  checkAtMost(t, runs(), 14, 'runs, including those on wrong predictions');
});

t.test('the number of runs does not depend on the form of the replies', async (t) => {
  const runs = countRuns(t);
  for (const term of [
    "tonumber(call('get', 'n' .. i))",
    "('0' .. call('get', 'n' .. i))",
    "call('get', string.rep('x', i))",
    "call('hget', 'hash' .. i, 'n')",
    "call('hgetall', 'hash' .. i)[2]",
    "call('zscore', 'zset' .. i, 'm')",
    "call('mget', 'json' .. i, 'n' .. i)[2]",
    "cjson.decode(call('get', 'json' .. i)).a.b",
    "2 * cjson.decode(call('get', 'json' .. i)).a.b - call('get', 'n' .. i)",
    "2 * cmsgpack.unpack(call('hget', 'hash' .. i, 'packed'))[1] - call('hget', 'hash' .. i, 'n')",
    "i if call('exists', 'n' .. i) == 0 then return 'absent' end",
  ]) {
    t.equal(await client.run('EVAL_RO', summing(term), '0'), `:${SUM}`, term);
    checkAtMost(t, runs(), 10, 'runs');
  }
});

t.test('the scripts of a MULTI each discover their keys', async (t) => {
  const runs = countRuns(t);
  await client.run('MULTI');
  await client.run('EVAL', summing("call('get', 'n' .. i)"), '0');
  await client.run('EVAL', summing("call('hget', 'hash' .. i, 'n')"), '0');
  t.equal(await client.run('EXEC'), `[:${SUM}, :${SUM}]`);
  checkAtMost(t, runs(), 2 * 10, 'runs');
});

t.test('a key that is really absent raises, and no guess is written', async (t) => {
  const copy = "for i = 991, 1010 do redis.call('set', 'copy' .. i, redis.call('get', 'n' .. i) + 0) end";
  t.matchStrict(await client.run('EVAL', copy, '0'), /^-ERR .* arithmetic on a boolean/);
  t.equal(await client.run('MGET', 'copy999', 'copy1000', 'copy1001'), '["999", "1000", $-1]');
});

t.test('wrong guesses do not push a script over the key limit', async (t) => {
  const declared = Array.from({ length: TRANSACTION_KEYS_MAX - 7 }, (_, i) => `declared${i}`);
  const search = "local i = 1 while redis.call('get', 'n' .. i) + 0 < 6 do i = i + 1 end";
  const source = `${search} return redis.call('incrby', 'found', i)`;
  t.equal(await client.run('EVAL', source, `${declared.length}`, ...declared), ':6');
});
