/** What the sandbox changes in Lua's own libraries: it removes what is unsafe, and makes the rest behave as in Redis. */
import { SeededRandom } from '../../base/seeded-random.ts';
import { STATUS, TYPE } from '../interpreter/c-api.ts';
import type { HostFunction, Library, Wrapper } from './library.ts';
import { format, tonumber } from './wide-integers.ts';

/** Accepts source text only. Bytecode is not verified, and could corrupt the interpreter. */
const loadstring: HostFunction = (lua) => {
  lua.checkText(1);
  const nameIndex = lua.type(2) <= TYPE.nil ? 1 : 2;
  lua.checkText(nameIndex);
  if (lua.load(lua.bytes(1), lua.text(nameIndex)) === STATUS.ok) return 1;
  lua.pushNil();
  lua.pushCopy(-2);
  return 2;
};

/** `redis.call` raises a table. Scripts from before Redis 7 expect a string, so `pcall` returns the table's `err`. */
const pcall: Wrapper = (lua, original) => {
  const count = original(lua);
  if (lua.boolean(1) || lua.type(2) !== TYPE.table) return count;
  lua.pushField(2, 'err');
  if (lua.isText(-1)) lua.replace(2);
  else lua.pop();
  return count;
};

/** Lua's own overflows an `int` for a range of 2^31 entries, and then writes past its stack. */
const unpack: Wrapper = (lua, original) => {
  const bound = (index: number) => {
    const x = lua.number(index);
    return Math.abs(x) < 2 ** 31 ? x : -(2 ** 31);
  };
  if (lua.top > 1 && bound(3) - bound(2) >= 2 ** 30) lua.raise('too many results to unpack');
  return original(lua);
};

export const BASE: Library = {
  dofile: undefined,
  getfenv: undefined,
  load: undefined,
  loadfile: undefined,
  newproxy: undefined,
  print: undefined,
  setfenv: undefined,
  loadstring,
  pcall: { wrap: pcall },
  tonumber: { wrap: tonumber },
  unpack: { wrap: unpack },
};

/** The metatable of the globals. It reports mistakes as Redis does; isolation does not depend on it. */
export const GLOBALS_GUARD: Library = {
  __index: (lua) => lua.raise(`Script attempted to access nonexistent global variable '${lua.text(2)}'`),
  __newindex: (lua) => lua.raise('Attempt to modify a readonly table'),
};

/** Lua's own takes several steps per byte, too many for a large value. */
const rep: HostFunction = (lua) => {
  lua.checkText(1);
  const count = Math.max(0, lua.integerArgument(2));
  const pattern = lua.bytes(1);
  lua.pushRepeated(pattern, pattern.length * count);
  return 1;
};

export const STRING: Library = { dump: undefined, format: { wrap: format }, rep };

const random: HostFunction = (lua, run) => {
  run.random ??= new SeededRandom(run.request.seed);
  const fraction = run.random.next();
  const count = lua.top;
  if (count > 2) lua.raise('wrong number of arguments');
  if (count === 0) {
    lua.pushNumber(fraction);
    return 1;
  }
  const low = count === 2 ? lua.integerArgument(1) : 1;
  const high = lua.integerArgument(count);
  if (low > high) lua.raiseArgumentError(count, 'interval is empty');
  lua.pushNumber(low + Math.floor(fraction * (high - low + 1)));
  return 1;
};

const randomseed: HostFunction = (lua, run) => {
  run.random = new SeededRandom(lua.integerArgument(1));
  return 0;
};

export const MATH: Library = { random, randomseed };

/** A step takes a few nanoseconds. A clock that counts them advances as a loop runs, and gives every run of a script the same times. */
const SECONDS_PER_STEP = 1e-8;

export const OS: Library = {
  clock(lua) {
    lua.pushNumber(lua.machine.steps * SECONDS_PER_STEP);
    return 1;
  },
};
