/** A script reaches nothing outside of its own run. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { latin1Bytes } from '../../src/base/bytes.ts';
import { installedLuaBinary } from '../../src/os/lua-binary.ts';
import { Machine } from '../../src/scripting/interpreter/machine.ts';
import { Sandbox } from '../../src/scripting/sandbox.ts';
import { collectGarbage } from '../support/collect-garbage.ts';
import { answer, engine, REQUEST, run, show } from './rig.ts';

t.test('these are all the globals', async (t) => {
  t.equal(
    answer(
      `local names = {} for name in pairs(_G) do names[#names + 1] = name end table.sort(names) return table.concat(names, ' ')`,
    ),
    '<ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error gcinfo getmetatable ipairs loadstring math ' +
      'next os pairs pcall rawequal rawget rawset redis select setmetatable string struct table tonumber tostring type unpack xpcall>',
  );
});

t.test('bytecode is neither produced nor loaded', async (t) => {
  t.equal(answer('return type(string.dump)'), '<nil>');
  t.matchStrict(answer(`return select(2, loadstring('\\27LuaQ\\0'))`), /unexpected symbol near 'char\(27\)'/);
  t.matchStrict(answer('\x1bLuaQ\0'), /^-ERR Error compiling script.*unexpected symbol/);
});

t.test('nothing that a script changes is there in the next run', async (t) => {
  const observe = `{rawget(_G, 'x') or 0, type(string.len), ('a'):upper(), type(redis.call), type(getmetatable(_G)), math.pi,
    collectgarbage('setpause', 200), tostring({}), gcinfo(), math.random(1e9), redis.call('get', 'k') == false, cjson.encode(1/3)}`;
  const script = `local seen = ${observe}
    rawset(_G, 'x', 1) string.len = nil getmetatable('').__index = {} math.pi = 0 math.randomseed(9) redis.setresp(3)
    redis = nil setmetatable(_G, nil) collectgarbage('setpause', 1) collectgarbage('stop') cjson.encode_number_precision(2)
    if ARGV[1] == 'raise' then error('x') elseif ARGV[1] == 'stop' then string.rep('x', 1e9) end
    return seen`;
  const [first, other] = [run(script), answer(`return ${observe}`)];
  t.equal(first.outcome, 'returned');
  for (const [ending, outcome] of [
    ['return', 'returned'],
    ['raise', 'raised'],
    ['stop', 'stopped'],
  ] as const) {
    t.equal(run(script, { argv: [latin1Bytes(ending)] }).outcome, outcome);
    t.strictSame(run(script), first, `the same script, after a ${ending}`);
    t.equal(answer(`return ${observe}`), other, `another script, after a ${ending}`);
  }
});

t.test("each call of a function starts with the cjson settings of its library's top level", async (t) => {
  const source = latin1Bytes(`#!lua name=lib
    cjson.encode_number_precision(3)
    redis.register_function('f', function() return {cjson.encode(1/3), cjson.encode_number_precision(1)} end)`);
  const script = { sha: engine.shaOf(source), source, flags: undefined, functionName: 'f' };
  const call = () => show(engine.run(script, REQUEST).reply);
  t.strictSame(
    [call(), answer('return cjson.encode(1/3)'), call()],
    ['[<0.333> 1]', '<0.33333333333333>', '[<0.333> 1]'],
  );
});

t.test('restoring an image erases the heap and the C stack, and at last returns grown memory', async (t) => {
  const machine = new Machine(installedLuaBinary.read());
  const sandbox = new Sandbox(machine, () => 1);
  const initialBytes = machine.bytes.length;
  const lua = sandbox.stack();
  lua.load(latin1Bytes(`return string.rep('secret', 2e6), string.upper('on the stack')`), '=test');
  lua.api.lua_call(lua.state, 0, 0);
  const traces = () => ['secret', 'ON THE STACK'].map((text) => machine.bytes.includes(text));
  t.strictSame(traces(), [true, true]);
  sandbox.reset();
  t.strictSame(traces(), [false, false]);
  t.ok(machine.bytes.length > initialBytes);

  for (let i = 0; i < 100; i++) sandbox.reset();
  t.equal(machine.bytes.length, initialBytes);
  const next = sandbox.stack();
  next.load(latin1Bytes('return bit.bor(1, 2)'), '=test');
  next.api.lua_call(next.state, 0, 1);
  t.equal(next.number(-1), 3, 'the new instance has the host functions');
});

t.test('a replaced instance is freed', async (t) => {
  const machine = new Machine(installedLuaBinary.read());
  const sandbox = new Sandbox(machine, () => 1);
  machine.allocate(25e6);
  const memory = new WeakRef(machine.bytes.buffer);
  for (let i = 0; i <= 100; i++) sandbox.reset();
  // A WeakRef holds its target until the turn ends, and a compiler thread may hold it for a while.
  for (let i = 0; i < 100 && memory.deref() !== undefined; i++) {
    await setImmediate();
    collectGarbage();
  }
  t.ok(memory.deref() === undefined);
  t.equal(sandbox.stack().top, 1, 'the sandbox is still in use');
});
