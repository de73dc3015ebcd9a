/** EVAL and SCRIPT on a virtual cluster: what differs from Redis, or has no counterpart there. The rest is in the differential test. */
import { createHash } from 'node:crypto';
import t from 'tap';
import { SCRIPT_BYTES_MAX } from '../../../src/service/scripts/script-cache.ts';
import { ReplyWriter } from '../../../src/wire/resp/reply-writer.ts';
import { Cluster } from '../../support/cluster.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { SecuredRig } from './secured-rig.ts';

const NO_SCRIPT = '-NOSCRIPT No matching script. Please use EVAL.';
const INCR = "return redis.call('incr', KEYS[1])";
const ENDLESS = "redis.call('set', KEYS[1], 'lost') while true do end";
const OVER_LIMIT = /^-ERR Script exceeded the limit of \d+ steps/;

type Words = readonly string[];

const shaOf = (source: string) => createHash('sha1').update(source).digest('hex');

const rig = await SecuredRig.formed(['a', 'b', 'c'], { workLimits: { longSteps: 20_000_000 } });
const { cluster, admin: a } = rig;
const [b, c] = [await logIn('b'), await logIn('c')];

async function logIn(node: string): Promise<RespClient> {
  const client = await rig.connect(node);
  await client.run('AUTH', 'secret-of-default');
  return client;
}

/** Sends all commands in one write. */
async function pipeline(client: RespClient, commands: readonly Words[], on = cluster): Promise<string[]> {
  client.replies.length = 0;
  client.send(Buffer.concat(commands.map(encodeCommand)));
  await on.eventually(() => client.replies.length === commands.length);
  return [...client.replies];
}

async function multi(client: RespClient, ...commands: readonly Words[]): Promise<string> {
  return (await pipeline(client, [['MULTI'], ...commands, ['EXEC']])).at(-1)!;
}

t.test('a script uses declared and undeclared keys, and its commands are counted once', async (t) => {
  await a.lines('MSET p1 p2 p2 p3 p3 7', 'CONFIG RESETSTAT');
  const chase = "local k = KEYS[1] for _ = 1, 2 do k = redis.call('get', k) end return redis.call('incr', k)";
  t.equal(await a.run('EVAL', chase, '1', 'p1'), ':8');
  t.equal(await a.run('EVAL', "return redis.call('incr', 'p3')", '0'), ':9');
  const stats = await a.run('INFO', 'commandstats', 'errorstats');
  t.matchStrict(stats, /cmdstat_get:calls=2,/);
  t.matchStrict(stats, /cmdstat_incr:calls=2,/);
  t.notMatch(stats, /errorstat_/);
  t.equal(await b.run('EVAL_RO', "return redis.call('mget', 'p1', 'p3')", '0'), '["p2", "9"]');
});

t.test('a run that lacks a key ends early, although it would loop forever', async (t) => {
  await a.run('SET', 'ready', '1');
  t.equal(await a.run('EVAL', "while not redis.call('get', 'ready') do end return 1", '0'), ':1');
  const many = "for i = 1, 300 do redis.call('set', 'many' .. i, i) end return redis.call('get', 'many300')";
  t.equal(await a.run('EVAL', many, '0'), '"300"');
});

t.test('every run of a request draws the same random numbers, and the next request others', async (t) => {
  // With a new seed, each run would discover another key, and none would count.
  const draw = "local k = 'r' .. math.random(1e9) redis.call('set', k, 1) return k";
  const drawn = [await a.run('EVAL', draw, '0'), (await multi(a, ['EVAL', draw, '0'])).slice(1, -1)];
  t.not(drawn[0], drawn[1]);
  t.equal(await a.run('EXISTS', ...drawn.map((key) => JSON.parse(key))), ':2');
});

t.test('an error keeps the earlier writes, and a limit discards them', async (t) => {
  await a.run('CONFIG', 'RESETSTAT');
  t.matchStrict(
    await a.run('EVAL', "redis.call('set', KEYS[1], 'kept') error('x')", '1', 'e'),
    /^-ERR user_s/,
  );
  t.matchStrict(await a.run('INFO', 'commandstats'), /cmdstat_eval:calls=1,[^\\]*failed_calls=1/);
  t.matchStrict(await a.run('EVAL', ENDLESS, '1', 'e'), OVER_LIMIT);
  t.matchStrict(
    await multi(a, ['SET', 'e2', 'x'], ['EVAL', ENDLESS, '1', 'e'], ['EVAL', INCR, '1', 'e3'], ['GET', 'e']),
    /^-EXECABORT .* Script exceeded the limit/,
  );
  t.equal(await b.run('MGET', 'e', 'e2', 'e3'), '["kept", $-1, $-1]');
});

t.test('the bytes that commands scan count as steps', async (t) => {
  const count = "redis.call('setbit', KEYS[1], 8e6, 1) for _ = 1, 500 do redis.pcall(ARGV[1], KEYS[1]) end";
  for (const name of ['mget', 'bitcount', 'incr'])
    t.matchStrict(await a.run('EVAL', count, '1', 'bits', name), OVER_LIMIT, name);
  t.equal(await a.run('EVAL', count, '1', 'bits', 'strlen'), '$-1');
});

t.test('MGET pays for every mention of a key, and its reply must fit into the memory', async (t) => {
  await a.run('SETRANGE', 'wide', `${256 * 1024 - 1}`, 'x');
  const mget = `local keys = {} for i = 1, ARGV[1] do keys[i] = KEYS[1] end
    for _ = 1, ARGV[2] do redis.pcall('mget', unpack(keys)) end`;
  const reply = t.capture(ReplyWriter.prototype, 'array', ReplyWriter.prototype.array);
  const encoded = (count: number) => reply().filter(({ args }) => args[0] === count).length;
  t.matchStrict(await a.run('EVAL', mget, '1', 'wide', '900', '1'), /^-ERR Script exceeded the memory limit/);
  t.equal(encoded(900), 0);
  t.matchStrict(await a.run('EVAL', mget, '1', 'wide', '20', '30'), OVER_LIMIT);
  t.equal(await a.run('EVAL', mget, '1', 'wide', '20', '2'), '$-1');
});

t.test('commands that cannot run on a view are refused', async (t) => {
  for (const call of ["'flushall'", "'info'", "'quoral', 'status'"])
    t.matchStrict(
      await a.run('EVAL', `return redis.pcall(${call})`, '0'),
      /^-ERR This Redis command is not allowed from script/,
      call,
    );
  const time = "redis.call('set', KEYS[1], 1, 'px', 5000) local s = redis.call('time')";
  const left = "return redis.call('pexpiretime', KEYS[1]) - s[1] * 1000 - math.floor(s[2] / 1000)";
  t.equal(await a.run('EVAL', `${time} ${left}`, '1', 'timed'), ':5000');
});

t.test('the error for an unknown command names it, on one short line', async (t) => {
  for (const [words, shown] of [
    [['nothing', 'secret'], "'nothing'"],
    [['CONFIG', 'nothing'], "'config|nothing'"],
    [["a\r\n\0\x1b'b"], "'a?????b'"],
    [['x'.repeat(1000)], `'${'x'.repeat(128)}'`],
  ] as const)
    t.equal(
      await a.run('EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...words),
      `-ERR Unknown Redis command called from script: ${shown}`,
    );
});

t.test('a script from one node runs on the others, until it is flushed on any', async (t) => {
  const [loaded, evaluated] = ['return 11', 'return 12'];
  t.equal(await a.run('SCRIPT', 'FLUSH'), '+OK');
  t.equal(await a.run('SCRIPT', 'LOAD', loaded), `"${shaOf(loaded)}"`);
  t.matchStrict(await c.run('INFO', 'memory'), /number_of_cached_scripts:1\\r\\nused_memory_scripts:9\\r/);
  t.equal(await a.run('EVAL', evaluated, '0'), ':12');
  t.equal(await b.run('EVALSHA', shaOf(evaluated).toUpperCase(), '0'), ':12');
  t.equal(
    await c.run('SCRIPT', 'EXISTS', shaOf(evaluated), shaOf('x'), 'x', shaOf(loaded)),
    '[:1, :0, :0, :1]',
  );
  t.equal(await c.run('EVALSHA', shaOf(loaded), '0'), ':11');
  t.equal(await b.run('SCRIPT', 'FLUSH', 'ASYNC'), '+OK');
  for (const client of [a, b, c]) t.equal(await client.run('EVALSHA', shaOf(loaded), '0'), NO_SCRIPT);
  t.matchStrict(
    await a.run('EVAL', ' '.repeat(SCRIPT_BYTES_MAX + 1), '0'),
    /^-ERR the script is over the limit/,
  );
});

t.test('inside MULTI, the commands see the cache in order, and scripts of other nodes', async (t) => {
  const [fresh, remote] = ["return redis.call('append', KEYS[1], 'x')", 'return 21'];
  await b.run('EVAL', remote, '0');
  const run = ['EVALSHA', shaOf(fresh), '1', 'm'];
  t.equal(
    await multi(
      a,
      run,
      ['SCRIPT', 'LOAD', fresh],
      run,
      ['EVALSHA', shaOf(remote), '0'],
      ['SCRIPT', 'FLUSH'],
      run,
    ),
    `[${NO_SCRIPT}, "${shaOf(fresh)}", :1, :21, +OK, ${NO_SCRIPT}]`,
  );
  await a.run('WATCH', 'm');
  await b.run('SET', 'm', '1');
  t.equal(await multi(a, ['EVAL', INCR, '1', 'm']), '*-1');
});

t.test("a script has its caller's permissions, and a denial is logged once", async (t) => {
  const user = await rig.user('app', '~app:* %R~shared +@all -append');
  await a.lines('ACL LOG RESET', 'SET shared s');
  const call = (words: string) => user.run('EVAL', `return redis.pcall(${words})`, '0');
  // It runs three times, because each key is undeclared.
  const denied =
    "redis.pcall('get', 'other') redis.call('get', redis.call('get', 'shared') and 'app:1' or 'app:2')";
  await user.run('EVAL', denied, '0');
  t.matchStrict(await a.run('ACL', 'LOG'), /^\[\["count", :1, "reason", "key", [^[]*\]\]$/);
  t.equal(await call("'get', 'shared'"), '"s"');
  t.matchStrict(
    await call("'set', 'shared', 1"),
    /^-ERR ACL failure in script: No permissions to access a key/,
  );
  t.matchStrict(
    await call("'append', 'app:1', 1"),
    /^-ERR ACL failure in script: User app has no permissions to run/,
  );
  t.matchStrict(await user.run('EVAL', 'return 1', '2', 'app:1', 'shared'), /^-NOPERM .* a key/);
  t.equal(await user.run('EVAL_RO', 'return 1', '1', 'shared', 'other'), ':1');
  const reader = await rig.user('reader', '~* +@read');
  t.matchStrict(await reader.run('EVAL_RO', 'return 1', '0'), /^-NOPERM .* 'eval_ro'/);
});

t.test('in a fenced pipeline, a script is a fence, except within a long run of one script', async (t) => {
  const slow = await Cluster.formed({ delayMs: [10, 10], options: { redisPipeline: 'fenced' } });
  const client = await RespClient.connect(slow, 'a');
  let keys = 0;
  const elapsedMs = async (scriptAt: (i: number) => string): Promise<number> => {
    const startMs = slow.clock.monotonicMs();
    await pipeline(
      client,
      Array.from({ length: 32 }, (_, i) => ['EVAL', scriptAt(i), '1', `k${keys++}`]),
      slow,
    );
    return slow.clock.monotonicMs() - startMs;
  };
  const [same, mixed] = [await elapsedMs(() => INCR), await elapsedMs((i) => `${INCR} -- ${i % 2}`)];
  t.ok(mixed >= 32 * 20 && same < mixed / 4, `virtual time: ${same} ms for one script, ${mixed} ms for two`);
  const undeclared = ['EVAL_RO', "return redis.call('get', 'u')", '1', 'k0'];
  t.strictSame(await pipeline(client, [['INCR', 'u'], undeclared, ['INCR', 'u'], undeclared], slow), [
    ':1',
    '"1"',
    ':2',
    '"2"',
  ]);
});
