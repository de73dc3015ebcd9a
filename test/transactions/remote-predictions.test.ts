/** Predictions for keys that the coordinator does not store: a wrong one costs runs, and has no other effect. */
import t, { type Test } from 'tap';
import { TRANSACTION_KEYS_MAX } from '../../src/base/limits.ts';
import { LuaEngine } from '../../src/scripting/lua-engine.ts';
import { SMALL_LIMITS } from '../../src/transactions/limits.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { CREDENTIALS, PASSWORD } from '../gateway/redis/secured-rig.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { RespClient } from '../support/resp-client.ts';

const cluster = await Cluster.formed({
  nodes: [...'abcde'],
  credentials: { ...CREDENTIALS, passwords: [] },
  options: { transactionLimits: { large: SMALL_LIMITS } },
});
const connect = (node: string) => RespClient.connect(cluster, node);
const [a, b] = [await connect('a'), await connect('b')];
let names = 0;

/** A new key that holds 1, and that node `a` neither stores nor has seen. */
async function remoteKey(): Promise<string> {
  for (;;) {
    const key = `key${names++}`;
    await b.run('SET', key, '1');
    await cluster.run(20);
    if (cluster.stored('a', key) === undefined) return key;
  }
}

/** Runs a script whose arguments are undeclared keys. @returns its reply, and its runs. */
async function evaluate(t: Test, source: string, args: readonly string[], client = a) {
  const calls = t.capture(LuaEngine.prototype, 'run', LuaEngine.prototype.run);
  const reply = await client.run('EVAL', source, '2', `${t.name}:1`, `${t.name}:2`, ...args);
  const runs = calls().length;
  calls.restore();
  return [reply, runs];
}

t.test('a node predicts the state that it has last read or written', async (t) => {
  const keys = [await remoteKey(), await remoteKey()];
  const add = () =>
    evaluate(t, "return redis.call('incrby', ARGV[1], redis.call('get', ARGV[2]) or 0)", keys);
  t.strictSame(await add(), [':2', 2]);
  t.strictSame(await add(), [':3', 1]);
  await b.run('SET', keys[1]!, '10');
  t.strictSame(await add(), [':13', 2], 'another node has changed a key');
  await a.run('EVAL', "redis.call('set', KEYS[1], 20)", '1', keys[0]!);
  t.strictSame(await add(), [':30', 1], 'a script on one key has changed it');
});

t.test('a run on a wrong guess leaves no write, message, error or log entry', async (t) => {
  const rules = ['on', `>${PASSWORD}`, '~*', '&*', '+@all', '-append'];
  await cluster.eventually(async () => (await a.run('ACL', 'SETUSER', 'app', ...rules)) === '+OK');
  const [user, subscriber] = [await connect('a'), await connect('c')];
  t.equal(await user.run('AUTH', 'app', PASSWORD), '+OK');
  await subscriber.run('SUBSCRIBE', 'news');
  await a.run('ACL', 'LOG', 'RESET');
  await cluster.run(100);
  const source = `if redis.call('get', ARGV[1]) then redis.call('publish', 'news', 'present') return 1 end
    redis.call('publish', 'news', 'absent') redis.call('set', 'stray', 1)`;
  const denied = `${source} redis.call('append', 'stray', 1)`;
  for (const each of [`${source} error('absent')`, denied])
    t.strictSame(await evaluate(t, each, [await remoteKey()], user), [':1', 2]);
  await cluster.run(100);
  t.strictSame(subscriber.replies.slice(1), Array(2).fill('["message", "news", "present"]'));
  t.strictSame(await a.lines('GET stray', 'ACL LOG'), ['$-1', '[]']);

  await evaluate(t, denied, ['missing'], user);
  t.matchStrict(await a.run('ACL', 'LOG'), /^\[\["count", :1, /, 'a denial after a right guess is logged');
});

t.test('a search that misses its key locks few others', async (t) => {
  const key = await remoteKey();
  const locks = t.capture(Steps.prototype, 'lock', Steps.prototype.lock);
  const search = `local key, i = ARGV[1], 0
    while i < 5000 and not redis.call('get', key) do i = i + 1 key = 'slot' .. i end return i`;
  t.strictSame(await evaluate(t, search, [key]), [':0', 2]);
  const count = locks().length;
  t.ok(count < 100, `${count} locks`);
});

longTest('the keys of a wrong prediction do not push a script over the key limit', async (t) => {
  const half = TRANSACTION_KEYS_MAX / 2;
  const source = `if redis.call('get', ARGV[1]) then
      for i = 1, ${half + 100} do redis.call('get', 'needed' .. i) end return 1
    end
    for i = 1, ${half - 10} do redis.call('set', 'needless' .. i, 1) end`;
  t.equal((await evaluate(t, source, [await remoteKey()]))[0], ':1');
});
