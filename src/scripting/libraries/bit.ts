/** The `bit` table: the operations of LuaBitOp on signed 32-bit integers (https://bitop.luajit.org/api.html). */
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import type { HostFunction, Library } from './library.ts';

/** Adding this rounds a number to the nearest integer, which is then in the low bits of the sum. */
const ROUNDING_BIAS = 2 ** 52 + 2 ** 51;
const HEX_DIGITS_MAX = 8;
const ARGUMENT_STEPS = 4;

const sum = new DataView(new ArrayBuffer(8));

function bitsOf(lua: LuaStack, index: number): number {
  lua.machine.charge(ARGUMENT_STEPS);
  sum.setFloat64(0, lua.numberArgument(index) + ROUNDING_BIAS);
  return sum.getInt32(4);
}

function unary(operate: (x: number) => number): HostFunction {
  return (lua) => {
    lua.pushNumber(operate(bitsOf(lua, 1)));
    return 1;
  };
}

function shift(operate: (x: number, places: number) => number): HostFunction {
  return (lua) => {
    lua.pushNumber(operate(bitsOf(lua, 1), bitsOf(lua, 2)) | 0);
    return 1;
  };
}

function folding(operate: (a: number, b: number) => number): HostFunction {
  return (lua) => {
    let result = bitsOf(lua, 1);
    for (let index = lua.top; index > 1; index--) result = operate(result, bitsOf(lua, index));
    lua.pushNumber(result);
    return 1;
  };
}

/** A negative number of digits asks for upper case. */
const tohex: HostFunction = (lua) => {
  const hex = (bitsOf(lua, 1) >>> 0).toString(16).padStart(HEX_DIGITS_MAX, '0');
  const count = lua.type(2) === TYPE.none ? HEX_DIGITS_MAX : bitsOf(lua, 2);
  const digits = hex.slice(Math.max(0, HEX_DIGITS_MAX - Math.abs(count)));
  lua.pushText(count < 0 ? digits.toUpperCase() : digits);
  return 1;
};

// JavaScript, like LuaBitOp, uses only the low five bits of a shift count.
export const BIT: Library = {
  tobit: unary((x) => x),
  bnot: unary((x) => ~x),
  bswap: unary((x) => (x << 24) | ((x & 0xff00) << 8) | ((x >>> 8) & 0xff00) | (x >>> 24)),
  band: folding((a, b) => a & b),
  bor: folding((a, b) => a | b),
  bxor: folding((a, b) => a ^ b),
  lshift: shift((x, places) => x << places),
  rshift: shift((x, places) => x >>> places),
  arshift: shift((x, places) => x >> places),
  rol: shift((x, places) => (x << places) | (x >>> -places)),
  ror: shift((x, places) => (x >>> places) | (x << -places)),
  tohex,
};
