/** What passes between the engine and its caller. */

import t, { type Test } from 'tap';
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import { installedLuaBinary } from '../../src/os/lua-binary.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import { LuaEngine } from '../../src/scripting/lua-engine.ts';
import type { ScriptValue } from '../../src/scripting/script.ts';
import type { RequestArguments } from '../../src/wire/resp/request-arguments.ts';
import { fc } from '../support/fast-check.ts';
import { answer, engine, run, show } from './rig.ts';

const holds = <T>(t: Test, arbitrary: fc.Arbitrary<T>, isTrue: (value: T) => boolean) =>
  t.resolves(fc.assert(fc.property(arbitrary, isTrue), { numRuns: 100 }));

t.test('the binary is read once, on first use', async (t) => {
  let reads = 0;
  const read = () => {
    reads++;
    return installedLuaBinary.read();
  };
  const fresh = new LuaEngine({ luaBinary: { read }, crypto: systemCrypto });
  fresh.shaOf(latin1Bytes('return 1'));
  t.equal(reads, 0);
  for (const source of ['return 1', 'return 2']) fresh.compile(latin1Bytes(source));
  t.equal(reads, 1);
});

t.test('a script has its SHA-1, its flags and a copy of its source', async (t) => {
  const source = latin1Bytes('return 1');
  const script = engine.compile(source);
  source.fill(0);
  t.strictSame(script, {
    sha: 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db',
    source: latin1Bytes('return 1'),
    flags: undefined,
  });
  const { flags } = engine.compile(latin1Bytes('#!lua flags=allow-key-locking,no-writes\r\nreturn 1'));
  t.strictSame(flags, new Set(['allow-key-locking', 'no-writes']));
});

t.test('a script still runs after many others have displaced its image', async (t) => {
  const first = engine.compile(latin1Bytes('return tostring({}) .. #ARGV'));
  const request = { keys: [], argv: [], seed: 1, call: () => null };
  // A first run may change the version, and so compile the script again.
  engine.run(first, request);
  const before = engine.run(first, request);
  for (let i = 0; i < 400; i++) engine.compile(latin1Bytes(`return ${i}`));
  const recompiled = engine.run(first, request);
  t.strictSame(recompiled.reply, before.reply);
  t.ok(recompiled.steps > before.steps, 'compiling it again counts as work');
  t.strictSame(engine.run(first, request), before);
});

t.test('a script that is too large for an image runs', async (t) => {
  t.equal(answer(`return #[[${'a'.repeat(1_500_000)}]]`), '1500000');
});

t.test('the outcome tells a returned error from a raised one', async (t) => {
  t.equal(run(`return redis.pcall('incr', 'hash')`).outcome, 'returned');
  t.equal(run(`return redis.call('incr', 'hash')`).outcome, 'raised');
  t.equal(answer('error({})'), '-ERR unknown error @1');
});

t.test('a command gets its arguments and the protocol of the script', async (t) => {
  const calls: string[] = [];
  const call = (args: RequestArguments, protocol: number) =>
    calls.push(`${protocol} ${args.copiesFrom(0).map((bytes) => latin1(bytes))}`);
  const request = { keys: [latin1Bytes('k')], argv: [latin1Bytes('v')], call };
  run(
    `redis.call('set', KEYS[1], ARGV[1]) redis.setresp(3) redis.pcall('pexpireat', 'k', 1798198177123456)`,
    request,
  );
  run(`redis.call('ping')`, request);
  t.strictSame(calls, ['2 set,k,v', '3 pexpireat,k,1798198177123456', '2 ping']);
});

t.test('every type of reply passes through a script', async (t) => {
  const reply: ScriptValue = [
    true,
    2n ** 60n,
    { type: 'bigNumber', text: '123456789012345678901234567890' },
    { type: 'verbatim', format: 'txt', text: 'a\r\n\xff' },
    { type: 'map', items: [1, [{ type: 'error', text: 'MY error' }]] },
  ];
  t.strictSame(run(`redis.setresp(3) return redis.call('x')`, { call: () => reply }).reply, reply);
});

t.test('an exception of a command passes every pcall, and the engine stays usable', async (t) => {
  for (const thrown of [new Error('void'), new RangeError('Maximum call stack size exceeded'), 'text']) {
    const call = () => {
      throw thrown;
    };
    let caught: unknown;
    try {
      run(`pcall(coroutine.wrap(function() string.gsub('a', 'a', function() redis.pcall('x') end) end))`, {
        call,
      });
    } catch (error) {
      caught = error;
    }
    t.equal(caught, thrown);
    t.equal(answer('return 1'), '1');
  }
});

t.test('a command may not use the engine', async (t) => {
  t.throws(() => run(`redis.call('x')`, { call: () => run('return 1').reply }), /no script is running/);
  t.equal(answer('return 1'), '1');
});

t.test('math.random follows from the seed', async (t) => {
  const draw = (seed: number, prefix = '') =>
    show(
      run(`${prefix} return {math.random(1e9), math.random(2^40, 2^41), math.random() * 1e9}`, { seed })
        .reply,
    );
  t.equal(draw(1), draw(1));
  t.not(draw(1), draw(2));
  t.equal(draw(1, 'math.randomseed(7)'), draw(2, 'math.randomseed(7)'));
  t.equal(
    answer('local t = {} for i = 1, 200 do t[math.random(-1, 1) + 2] = 1 end return {t[0] or 0, t}'),
    '[0 [1 1 1]]',
  );
});

t.test('any bytes survive arguments, commands and encodings', async (t) => {
  const script = `return cmsgpack.unpack(cmsgpack.pack(cjson.decode(cjson.encode({redis.call('echo', ARGV[1])}))))[1]`;
  const all = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  const bytes = fc.oneof(fc.constant(all), fc.uint8Array({ maxLength: 3000, size: 'max' }));
  await holds(t, bytes, (value) => answer(script, [value]) === show(value));
});

t.test('any number reaches a command without loss', async (t) => {
  await holds(t, fc.double({ noNaN: true, noDefaultInfinity: true }), (x) => {
    const { reply } = run(`return redis.call('echo', tonumber(ARGV[1]))`, { argv: [latin1Bytes(String(x))] });
    return Number(latin1(reply as Uint8Array)) === x;
  });
});

t.test('cjson preserves empty arrays on request, like Redis 8', async (t) => {
  const recode = `return cjson.encode(cjson.decode('[[],{},[1]]'))`;
  t.equal(answer(`cjson.decode_array_with_array_mt(true) ${recode}`), '<[[],{},[1]]>');
  t.equal(answer(recode), '<[{},{},[1]]>');
});

t.test('cjson preserves any JSON document without empty arrays and long numbers', async (t) => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(fc.constant(null), fc.boolean(), fc.integer(), fc.string({ unit: 'grapheme' })),
      fc.array(tie('value'), { minLength: 1 }),
      fc.dictionary(fc.constant('key'), tie('value')),
    ),
  }));
  await holds(t, value, (document) => {
    const text = JSON.stringify(document);
    const { reply } = run('return cjson.encode(cjson.decode(ARGV[1]))', { argv: [Buffer.from(text)] });
    return JSON.stringify(JSON.parse(Buffer.from(reply as Uint8Array).toString())) === text;
  });
});

t.test('the decoders raise a Lua error for bad input, and never stop the script', async (t) => {
  const script = `pcall(cjson.decode, ARGV[1]) pcall(cmsgpack.unpack, ARGV[1]) pcall(struct.unpack, '!bc0sd', ARGV[1])
    pcall(struct.size, ARGV[1]) pcall(string.format, ARGV[1], 1) pcall(loadstring, ARGV[1]) return 1`;
  await holds(t, fc.uint8Array(), (bytes) => answer(script, [bytes]) === '1');
});
