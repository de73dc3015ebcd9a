/**
 * The `cmsgpack` table, with the output and the messages of Redis's (https://github.com/msgpack/msgpack/blob/master/spec.md). Like
 * it, this has no binary or extension types: strings are bytes.
 */
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { ScriptLimitError } from '../limits.ts';
import { Input } from './input.ts';
import type { HostFunction, Library } from './library.ts';
import { Output } from './output.ts';
import { countKeys, integerKeys } from './table-keys.ts';

/** A table that is nested deeper is packed as nil. */
const PACK_DEPTH_MAX = 16;
const UNPACK_DEPTH_MAX = 1000;
const VALUE_STEPS = 30;

const NIL = 0xc0;
const FALSE = 0xc2;
const TRUE = 0xc3;
const FLOAT_32 = 0xca;
const FLOAT_64 = 0xcb;
const NEGATIVE_FIXINT = 0xe0;

/** Formats for a number or a length. Small ones are added to `fixed`. The others follow a tag from `first` on, in one of `sizes`. */
interface Family {
  readonly fixed: number;
  readonly fixedCount: number;
  readonly first: number;
  readonly sizes: readonly number[];
}

const UNSIGNED: Family = { fixed: 0, fixedCount: 128, first: 0xcc, sizes: [1, 2, 4, 8] };
const SIGNED: Family = { fixed: 0, fixedCount: 0, first: 0xd0, sizes: [1, 2, 4, 8] };
const STRING: Family = { fixed: 0xa0, fixedCount: 32, first: 0xd9, sizes: [1, 2, 4] };
const ARRAY: Family = { fixed: 0x90, fixedCount: 16, first: 0xdc, sizes: [2, 4] };
const MAP: Family = { fixed: 0x80, fixedCount: 16, first: 0xde, sizes: [2, 4] };
const FAMILIES = [UNSIGNED, SIGNED, STRING, ARRAY, MAP];

const pack: HostFunction = (lua) => {
  const count = lua.top;
  if (count === 0) lua.raiseArgumentError(0, 'MessagePack pack needs input.');
  const output = new Output(lua);
  for (let index = 1; index <= count; index++) {
    lua.pushCopy(index);
    popPacked(lua, output, 0);
  }
  output.push();
  return 1;
};

function popPacked(lua: LuaStack, output: Output, depth: number): void {
  lua.machine.charge(VALUE_STEPS);
  const type = lua.type(-1);
  if (type === TYPE.string) {
    const bytes = lua.view(-1);
    writeHeader(output, STRING, bytes.length);
    output.bytes(bytes);
  } else if (type === TYPE.number) writeNumber(output, lua.number(-1));
  else if (type === TYPE.boolean) output.byte(lua.boolean(-1) ? TRUE : FALSE);
  else if (type === TYPE.table && depth < PACK_DEPTH_MAX) writeTable(lua, output, depth + 1);
  else output.byte(NIL);
  lua.pop();
}

function writeHeader(output: Output, family: Family, n: number): void {
  if (n >= 0 && n < family.fixedCount) return output.byte(family.fixed + n);
  const index = family.sizes.findIndex((size) => (n < 0 ? -2 * n <= 256 ** size : n < 256 ** size));
  output.byte(family.first + index);
  output.integer(BigInt(n), family.sizes[index]!);
}

function writeNumber(output: Output, x: number): void {
  if (!Number.isInteger(x) || x >= 2 ** 63 || x < -(2 ** 63)) {
    const isSingle = Math.fround(x) === x;
    output.byte(isSingle ? FLOAT_32 : FLOAT_64);
    output.float(x, isSingle ? 4 : 8);
  } else if (x >= 0) writeHeader(output, UNSIGNED, x);
  else if (x + 256 >= NEGATIVE_FIXINT) output.byte(x + 256);
  else writeHeader(output, SIGNED, x);
}

function writeTable(lua: LuaStack, output: Output, depth: number): void {
  lua.descend(depth);
  const keys = integerKeys(lua);
  if (keys !== undefined && keys.count === keys.largest) {
    writeHeader(output, ARRAY, keys.count);
    for (let position = 1; position <= keys.count; position++) {
      lua.pushItem(-1, position);
      popPacked(lua, output, depth);
    }
    return;
  }
  writeHeader(output, MAP, countKeys(lua));
  lua.pushNil();
  while (lua.next(-2)) {
    lua.pushCopy(-2);
    popPacked(lua, output, depth);
    popPacked(lua, output, depth);
  }
}

function inputOf(lua: LuaStack): Input {
  return new Input(lua, 1, () => lua.raise('Missing bytes in input.'));
}

/** Pushes at most `limit` values, and returns their number. */
function pushValues(lua: LuaStack, input: Input, limit: number): number {
  let count = 0;
  for (; count < limit && input.at < input.length; count++) {
    lua.descend(0);
    pushValue(lua, input, 0);
  }
  return count;
}

/** Returns the offset of the rest, or -1 at the end, and then the values. */
function unpackSome(lua: LuaStack, limit: number, offset: number): number {
  const input = inputOf(lua);
  const { length } = input;
  if (offset < 0 || limit < 0)
    lua.raise(`Invalid request to unpack with offset of ${offset} and limit of ${limit}.`);
  if (offset > length) lua.raise(`Start offset ${offset} greater than input length ${length}.`);
  input.at = offset;
  const count = pushValues(lua, input, limit);
  lua.pushNumber(input.at === length ? -1 : input.at);
  lua.api.lua_insert(lua.state, -count - 1);
  return count + 1;
}

function pushValue(lua: LuaStack, input: Input, depth: number): void {
  lua.machine.charge(VALUE_STEPS);
  const tag = input.byte();
  if (tag === NIL) return lua.pushNil();
  if (tag === FALSE || tag === TRUE) return lua.pushBoolean(tag === TRUE);
  if (tag === FLOAT_32 || tag === FLOAT_64) return lua.pushNumber(input.float(tag === FLOAT_32 ? 4 : 8));
  if (tag >= NEGATIVE_FIXINT) return lua.pushNumber(tag - 256);
  for (const family of FAMILIES) {
    const n = readHeader(input, family, tag);
    if (n === undefined) continue;
    if (family === STRING) return input.pushString(n);
    if (family !== ARRAY && family !== MAP) return lua.pushNumber(n);
    return pushTable(lua, input, { isMap: family === MAP, count: n, depth: depth + 1 });
  }
  lua.raise('Bad data format in input.');
}

/** Undefined if the tag is not of this family. */
function readHeader(input: Input, family: Family, tag: number): number | undefined {
  if (tag >= family.fixed && tag < family.fixed + family.fixedCount) return tag - family.fixed;
  const size = tag < family.first ? undefined : family.sizes[tag - family.first];
  return size === undefined ? undefined : input.integer(size, family === SIGNED);
}

function pushTable(
  lua: LuaStack,
  input: Input,
  { isMap, count, depth }: { isMap: boolean; count: number; depth: number },
): void {
  if (depth > UNPACK_DEPTH_MAX) throw new ScriptLimitError('stack');
  lua.descend(depth);
  lua.pushTable();
  for (let position = 1; position <= count; position++) {
    if (isMap) pushValue(lua, input, depth);
    else lua.pushNumber(position);
    pushValue(lua, input, depth);
    lua.setEntry(-3);
  }
}

export const CMSGPACK: Library = {
  pack,
  unpack: (lua) => pushValues(lua, inputOf(lua), Number.POSITIVE_INFINITY),
  unpack_one: (lua) => unpackSome(lua, 1, lua.integerArgument(2, 0)),
  unpack_limit: (lua) => unpackSome(lua, lua.integerArgument(2), lua.integerArgument(3, 0)),
};
