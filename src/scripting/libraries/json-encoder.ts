/** `cjson.encode`, with the output and the messages of Lua CJSON 2.1. Strings are bytes, not Unicode. */
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { ARRAY_MARK, AS_NULL, JSON_DEPTH_MAX, OFF, SETTING, settingOf } from './json-settings.ts';
import type { HostFunction } from './library.ts';
import { formatGeneral, formattingSteps } from './numbers.ts';
import { Output } from './output.ts';
import { integerKeys } from './table-keys.ts';

const VALUE_STEPS = 15;
const ESCAPE_STEPS = 4;

/** The escape sequence of each byte that needs one. */
const ESCAPES = Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  if (character === '/') return '\\/';
  if (byte === 0x7f) return '\\u007f';
  const escaped = JSON.stringify(character).slice(1, -1);
  return escaped === character ? undefined : escaped;
});

export const encodeJson: HostFunction = (lua) => {
  if (lua.top !== 1) lua.raiseArgumentError(1, 'expected 1 argument');
  const output = new Output(lua);
  writeValue(lua, output, 0);
  output.push();
  return 1;
};

/** Writes the last value of the stack. */
function writeValue(lua: LuaStack, output: Output, depth: number): void {
  lua.machine.charge(VALUE_STEPS);
  switch (lua.type(-1)) {
    case TYPE.string:
      return writeString(lua, output, -1);
    case TYPE.number:
      return writeNumber(lua, output, -1);
    case TYPE.boolean:
      return output.text(String(lua.boolean(-1)));
    case TYPE.nil:
    case TYPE.lightUserdata:
      return output.text('null');
    case TYPE.table:
      return writeTable(lua, output, depth + 1);
    default:
      refuse(lua, -1, 'type not supported');
  }
}

function writeString(lua: LuaStack, output: Output, index: number): void {
  const bytes = lua.view(index);
  let written = 0;
  output.text('"');
  for (let i = 0; i < bytes.length; i++) {
    const sequence = ESCAPES[bytes[i]!];
    if (sequence === undefined) continue;
    lua.machine.charge(ESCAPE_STEPS);
    output.bytes(bytes, written, i);
    output.text(sequence);
    written = i + 1;
  }
  output.bytes(bytes, written);
  output.text('"');
}

function writeNumber(lua: LuaStack, output: Output, index: number): void {
  const x = lua.number(index);
  if (!Number.isFinite(x)) {
    const mode = settingOf(lua, SETTING.encodesInvalidNumbers);
    if (mode === OFF) refuse(lua, index, 'must not be NaN or Inf');
    if (mode === AS_NULL) return output.text('null');
  }
  const precision = settingOf(lua, SETTING.precision);
  lua.machine.charge(formattingSteps(x, precision));
  output.text(formatGeneral(x, precision));
}

function writeTable(lua: LuaStack, output: Output, depth: number): void {
  if (depth > Math.min(JSON_DEPTH_MAX, settingOf(lua, SETTING.encodeDepth)))
    lua.raise(`Cannot serialise, excessive nesting (${depth})`);
  lua.descend(depth);
  const length = arrayLength(lua);
  if (length === undefined) return writeObject(lua, output, depth);
  output.text('[');
  for (let position = 1; position <= length; position++) {
    if (position > 1) output.text(',');
    lua.pushItem(-1, position);
    writeValue(lua, output, depth);
    lua.pop();
  }
  output.text(']');
}

function writeObject(lua: LuaStack, output: Output, depth: number): void {
  output.text('{');
  lua.pushNil();
  for (let isFirst = true; lua.next(-2); isFirst = false) {
    if (!isFirst) output.text(',');
    writeKey(lua, output);
    output.text(':');
    writeValue(lua, output, depth);
    lua.pop();
  }
  output.text('}');
}

function writeKey(lua: LuaStack, output: Output): void {
  const type = lua.type(-2);
  if (type === TYPE.string) return writeString(lua, output, -2);
  if (type !== TYPE.number) refuse(lua, -2, 'table key must be a number or string');
  output.text('"');
  writeNumber(lua, output, -2);
  output.text('"');
}

/** The length of the last table; undefined if it is to be written as an object. */
function arrayLength(lua: LuaStack): number | undefined {
  if (isMarkedAsArray(lua)) return lua.api.lua_objlen(lua.state, -1);
  const { count, largest } = integerKeys(lua) ?? { count: 0, largest: 0 };
  // A key such as a time in milliseconds overflows CJSON's `int`, and Redis on x86-64 then writes an object.
  if (count === 0 || largest >= 2 ** 31) return undefined;
  const ratio = settingOf(lua, SETTING.sparseRatio);
  if (ratio === 0 || largest <= ratio * count || largest <= settingOf(lua, SETTING.sparseSafeLength))
    return largest;
  if (settingOf(lua, SETTING.convertsSparse) === OFF) refuse(lua, -1, 'excessively sparse array');
  return undefined;
}

function isMarkedAsArray(lua: LuaStack): boolean {
  if (lua.api.lua_getmetatable(lua.state, -1) === 0) return false;
  lua.pushField(lua.top, ARRAY_MARK);
  const isMarked = lua.boolean(-1);
  lua.pop(2);
  return isMarked;
}

function refuse(lua: LuaStack, index: number, reason: string): never {
  lua.raise(`Cannot serialise ${lua.typeName(index)}: ${reason}`);
}
