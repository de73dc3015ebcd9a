/** A script that exceeds a limit is stopped, and the next one runs. Each endless script takes the full budget, so most run only in the long form. */
import t from 'tap';
import { latin1Bytes } from '../../src/base/bytes.ts';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { COMMAND_STEPS, REPLY_DEPTH_MAX, SCRIPT_STEPS_MAX } from '../../src/scripting/limits.ts';
import { inLong } from '../support/long.ts';
import { answer, engine, run, show } from './rig.ts';

const STEPS = /^-ERR Script exceeded the limit of 20000000 steps; .* script: \w{40}$/;
const MEMORY = /^-ERR Script exceeded the memory limit of 64 MiB; /;
const STACK = /^-ERR .*stack overflow/;
/** A table with 2^60 leaves. */
const EXPLOSION = 'local t = {} for i = 1, 60 do t = {t, t} end';

type Case = [script: string, message: RegExp];

const ALWAYS: Case[] = [
  ['while true do pcall(function() while true do end end) end', STEPS],
  [`return string.find(string.rep('a', 1e5), '.-.-.-.-b')`, STEPS],
  [`local s = 'x' while true do pcall(function() s = s .. s end) end`, MEMORY],
  [`return string.rep('x', 2^40)`, MEMORY],
  ['local function f() return 1 + f() end return f()', STACK],
  [`local function f() string.gsub('a', 'a', f) end f()`, STACK],
  ['local function f() coroutine.wrap(f)() end f()', STACK],
  ['local function f() return 1 + f() end coroutine.wrap(f)()', STACK],
  [`return pcall(string.find, string.rep('a', 1e5), string.rep('a?', 1e5))`, STACK],
  [`return cmsgpack.unpack(string.rep('\\145', 1e5))`, STACK],
  ['local t = {} t[1] = t return t', /nested more than 100 deep/],
  ['local t = {} t.map = {[t] = t} return t', /nested more than 100 deep/],
];

const LONG: Case[] = [
  ['local t = {} for i = 1, 1e9 do t[i] = i end', MEMORY],
  ...[
    'while true do end',
    'while true do pcall(error) end',
    'xpcall(error, function() while true do end end)',
    'while true do coroutine.resume(coroutine.create(function() while true do end end)) end',
    'local function f() return f() end f()',
    'local function f() pcall(f) pcall(f) end f()',
    'local t = setmetatable({}, {__index = function(t) return t.x end}) while true do pcall(function() return t.x end) end',
    `return string.match(string.rep('a', 1e5), '(.*)(.*)(.*)b')`,
    `for _ in string.gmatch(string.rep('a', 1e5), '.-.-b') do end`,
    `return string.gsub(string.rep('(', 1e6), '%b()', '')`,
    `return string.find(string.rep('a', 1e7), string.rep('a', 1e6) .. 'b', 1, true)`,
    `while true do string.rep('a', 1e6) end`,
    `return string.format(string.rep('%%', 1e7))`,
    'local t = {} for i = 1, 1e5 do t[i] = -i end while true do table.sort(t) end',
    `local t = {} for i = 1, 1e5 do t[i] = 'abc' end while true do table.concat(t) end`,
    'local t = {} for i = 1, 1e5 do t[i] = {} end while true do collectgarbage() end',
    `local s = string.rep('a = 1 ', 1e5) while true do loadstring(s) end`,
    `local s = string.rep('a', 1e6) while true do redis.sha1hex(s) end`,
    `local s = string.rep('a', 1e6) while true do redis.call('echo', s) end`,
    `local s, t = string.rep('a', 1e6), {} for i = 1, 1e4 do t[i] = s end return t`,
    `local s = '[' .. string.rep('1,', 1e4) .. '1]' while true do cjson.decode(s) end`,
    'while true do cjson.new().encode_sparse_array(true, 1, 1) end',
    'cjson.encode_sparse_array(false, 0) return cjson.encode({[2^30] = 1})',
    `${EXPLOSION} return t`,
    `${EXPLOSION} return cjson.encode(t)`,
    'local t = {} for i = 1, 9 do t[i] = t end return cmsgpack.pack(t)',
  ].map((script): Case => [script, STEPS]),
];

// A run that changes the interpreter's Redis version compiles its script again, and those steps come on top of the limit.
run('');

for (const [script, message] of inLong([...ALWAYS, ...LONG], ALWAYS))
  t.test(`stopped: ${script}`, async (t) => {
    const { outcome, reply, steps } = run(script);
    t.equal(outcome, 'stopped');
    t.matchStrict(show(reply), message);
    t.ok(steps <= SCRIPT_STEPS_MAX);
    t.equal(answer(`return redis.call('echo', 'next')`), '<next>');
  });

t.test("a script's own error is no limit, whatever it says", async (t) => {
  for (const script of [
    `error('undo stack overflow')`,
    `error('stack overflow')`,
    `local fail = error return fail('C stack overflow', 0)`,
    `assert(false, 'stack overflow')`,
    `error({err = 'stack overflow'})`,
    `coroutine.wrap(function() error('undo stack overflow') end)()`,
  ])
    t.equal(run(script).outcome, 'raised', script);
});

t.test('cjson nests at most 2,000 deep, whatever its settings', async (t) => {
  const unlimited = 'cjson.encode_max_depth(1e9) cjson.decode_max_depth(1e9)';
  t.matchStrict(answer(`${unlimited} local t = {} t.t = t cjson.encode(t)`), /excessive nesting \(2001\)/);
  t.matchStrict(
    answer(`${unlimited} cjson.decode(string.rep('{"t":', 3000))`),
    /nested data structures \(2001\)/,
  );
});

t.test("an encoder's output counts as memory, however many steps the run has", async (t) => {
  const script = `local s, t = string.rep('a', 2^20), {} for i = 1, 999 do t[i] = s end cmsgpack.pack(t)`;
  t.matchStrict(show(run(script, { stepsMax: 1e8 }).reply), MEMORY);
});

t.test('restoring a large script is charged', async (t) => {
  const stepsWith = (bytes: number) => run(`local s = '${'x'.repeat(bytes)}'`).steps;
  t.ok(stepsWith(1000) < 1000);
  t.ok(stepsWith(300_000) > 300_000 / 16);
});

t.test('commands are charged', async (t) => {
  let calls = 0;
  t.equal(run(`while true do redis.pcall('x') end`, { call: () => ++calls }).outcome, 'stopped');
  t.ok(calls <= SCRIPT_STEPS_MAX / COMMAND_STEPS, `${calls} calls`);
});

t.test('compilation has the same limits', async (t) => {
  t.throws(() => engine.compile(new Uint8Array(64 * 2 ** 20)), {
    name: 'CompileError',
    message: /memory limit/,
  });
  t.matchStrict(answer(`return ${'('.repeat(1000)}`), /^-ERR Error compiling script.*too many syntax levels/);
});

t.test('ordinary work fits', async (t) => {
  t.equal(answer('local n = 0 for i = 1, 1e5 do n = n + i % 2 end return n'), '50000');
  t.equal(answer(`for i = 1, 1e4 do redis.call('echo', 'key:' .. i, i) end return 1`), '1');
  t.equal(
    answer(
      `local function f(n) return n == 0 and 'x' or string.gsub('a', 'a', function() return f(n - 1) end) end return (f(150))`,
    ),
    '<x>',
  );
  t.equal(run(`local t = {} for i = 2, ${REPLY_DEPTH_MAX} do t = {t} end return t`).outcome, 'returned');
  const largest = Buffer.alloc(VALUE_BYTES_MAX, 'abc');
  const { reply } = run(`return redis.call('echo', ARGV[1])`, { argv: [largest] });
  t.ok(reply instanceof Uint8Array && largest.equals(reply), 'the largest value passes in and out twice');
});

t.test('the steps of a run depend only on its input', async (t) => {
  const stepsFor = (count: number) =>
    run('for i = 1, ARGV[1] do pcall(error) end', { argv: [latin1Bytes(`${count}`)] }).steps;
  const first = stepsFor(10);
  t.ok(stepsFor(20) > first);
  t.equal(stepsFor(10), first);
});
