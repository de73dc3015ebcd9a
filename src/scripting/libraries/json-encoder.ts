/** `cjson.encode`, with the output and the messages of Lua CJSON 2.1 at its default settings. Strings are bytes, not Unicode. */
import { TYPE } from '../interpreter/c-api.js';
import type { LuaStack } from '../interpreter/lua-stack.js';
import type { HostFunction } from './library.js';
import { formatGeneral, formattingSteps } from './numbers.js';
import { Output } from './output.js';
import { integerKeys } from './table-keys.js';

export const JSON_DEPTH_MAX = 1000;

const NUMBER_DIGITS = 14;
/** An array longer than this must have at least half of its entries. */
const SPARSE_LENGTH_MAX = 10;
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
  if (!Number.isFinite(x)) refuse(lua, index, 'must not be NaN or Inf');
  lua.machine.charge(formattingSteps(x));
  output.text(formatGeneral(x, NUMBER_DIGITS));
}

function writeTable(lua: LuaStack, output: Output, depth: number): void {
  if (depth > JSON_DEPTH_MAX) lua.raise(`Cannot serialise, excessive nesting (${depth})`);
  lua.descend(depth);
  const length = arrayLength(lua);
  if (length === 0) return writeObject(lua, output, depth);
  for (let position = 1; position <= length; position++) {
    output.text(position === 1 ? '[' : ',');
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

/** The largest key of the last table if all its keys are positive integers, or else zero. */
function arrayLength(lua: LuaStack): number {
  const { count, largest } = integerKeys(lua) ?? { count: 0, largest: 0 };
  if (largest > SPARSE_LENGTH_MAX && largest > 2 * count) refuse(lua, -1, 'excessively sparse array');
  return largest;
}

function refuse(lua: LuaStack, index: number, reason: string): never {
  lua.raise(`Cannot serialise ${lua.typeName(index)}: ${reason}`);
}
