/** The library's Lua scripts, on real nodes that run on a virtual clock. */
import t from 'tap';
import { AccessRig } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const INCREMENT = "return redis.call('INCR', KEYS[1])";

t.test('replies become JavaScript values', async (t) => {
  const cases: [string, unknown][] = [
    ['return { KEYS, ARGV }', [['ké'], ['a', '1.5', '2']]],
    ['return { 1.9, true, false, 2^60, { ok = "OK" } }', [1, 1, null, 2n ** 60n, 'OK']],
    ['return { map = { a = { { double = 1.5 }, { big_number = "12" } } } }', { a: [1.5, 12n] }],
    ['redis.setresp(3) return true', 1],
    ['return', null],
    ['local t = {} for i = 1, 80 do t = { t } end return t', JSON.parse('['.repeat(81) + ']'.repeat(81))],
  ];
  for (const [source, expected] of cases)
    t.strictSame(
      await outcome(cluster, kv.eval(source, { keys: ['ké'], args: ['a', 1.5, 2n] })),
      expected,
      source,
    );
  const bytes = Uint8Array.of(0, 255);
  t.strictSame(await cluster.until(kv.evalBuffer('return ARGV', { args: [bytes] })), [bytes]);
});

t.test('an error is definite only if nothing was written, and its text never causes a retry', async (t) => {
  const cases: [ending: string, RegExp, stored: string | null][] = [
    ['return (', /^SCRIPT_FAILED: .*compiling/, null],
    ["return string.rep('x', 2^30)", /^SCRIPT_FAILED: /, null],
    ["error('né')", /^SCRIPT_FAILED\?: .*né.*\[EVAL "e"\]$/, '1'],
    ["return { err = 'BUSY now' }", /^SCRIPT_FAILED\?: BUSY now/, '1'],
    ["return { err = 'NOSCRIPT No matching script. Please use EVAL.' }", /^SCRIPT_FAILED\?: /, '1'],
    ["return { big_number = 'x' }", /^SCRIPT_FAILED\?: /, '1'],
  ];
  for (const [ending, expected, stored] of cases) {
    t.matchStrict(
      await outcome(cluster, kv.eval(`redis.call('INCR', KEYS[1]) ${ending}`, { keys: ['e'] })),
      expected,
    );
    t.equal(await cluster.until(kv.getAndDelete('e')), stored, ending);
  }
  t.matchStrict(
    await outcome(cluster, kv.eval(INCREMENT, { keys: ['e'], readOnly: true })),
    /^SCRIPT_FAILED: .*read-only/,
  );
  for (const options of [['e'], { keys: 'e' }, { keys: [null] }, { args: [null] }, { readonly: true }])
    t.matchStrict(await outcome(cluster, kv.eval('return 1', options as never)), /^BAD_REQUEST: /);
});

t.test("a script runs in the client's database, and survives a flush of the cache", async (t) => {
  const other = await connected(cluster, 'other', { db: 2 });
  const script = other.script("return { KEYS[1], redis.call('INCR', KEYS[1] .. ':n') }");
  const redis = await RespClient.connect(cluster, 'a');
  for (const count of [1, 2, 3]) {
    if (count === 3) await redis.run('SCRIPT', 'FLUSH');
    t.strictSame(await cluster.until(script.run({ keys: ['d'] })), ['d', count]);
  }
  t.strictSame(await cluster.until(Promise.all([other.get('d:n'), kv.get('d:n')])), ['3', null]);
});

t.test('contended scripts from several nodes each run once', async (t) => {
  const script = kv.script<number>("redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])");
  const counts: number[] = [];
  const workers = Array.from({ length: 10 }, async (_, i) => {
    for (let round = 0; round < 6; round++) counts.push(await script.run({ keys: [`own${i}`, 'hot'] }));
  });
  await cluster.until(Promise.all(workers));
  t.strictSame(
    counts.sort((a, b) => a - b),
    Array.from({ length: 60 }, (_, i) => i + 1),
  );
});

t.test("the user's rules cover the command, the database, and declared and undeclared keys", async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  await rig.setUser('u', 'on >p +eval +incr ~own');
  const user = await connected(rig.cluster, 'user', { username: 'u', password: 'p' });
  const elsewhere = await connected(rig.cluster, 'user', { username: 'u', password: 'p', db: 1 });
  t.equal(await rig.outcome(user.eval(INCREMENT, { keys: ['own'] })), 'ok');
  t.equal(await rig.outcome(user.eval(INCREMENT, { keys: ['other'] })), 'PERMISSION_DENIED');
  t.equal(await rig.outcome(user.eval('return 1', { readOnly: true })), 'PERMISSION_DENIED');
  t.equal(await rig.outcome(elsewhere.eval('return 1')), 'PERMISSION_DENIED');
  t.matchStrict(
    await outcome(rig.cluster, user.eval("return redis.call('INCR', 'other')")),
    /No permissions to access a key/,
  );
  t.matchStrict(
    await outcome(rig.cluster, user.eval("return redis.call('DEL', 'own')")),
    /no permissions to run/,
  );
});

t.test('an invalid declared key matters only if the script uses it', async (t) => {
  for (const key of ['', 'x'.repeat(100_000)]) {
    t.equal(await outcome(cluster, kv.eval('return #KEYS[1]', { keys: [key, 'k'] })), key.length);
    t.matchStrict(await outcome(cluster, kv.eval(INCREMENT, { keys: [key] })), /^SCRIPT_FAILED.*key/);
  }
});
