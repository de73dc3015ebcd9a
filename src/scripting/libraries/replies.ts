/** Converts between RESP values and Lua values, by Redis 7.0's rules (https://redis.io/docs/latest/develop/programmability/lua-api/). */
import { unreachable } from '../../base/errors.ts';
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { REPLY_DEPTH_MAX, ScriptLimitError } from '../limits.ts';
import type { ScriptValue } from '../script.ts';
import { toInt64 } from './numbers.ts';

/** The cost of converting a value, and of writing or parsing it in the caller. */
const VALUE_STEPS = 30;
/** The cost of looking for the fields that give a table's type. */
const TABLE_STEPS = 200;
const VERBATIM_FORMAT_LENGTH = 3;

type Tagged = Extract<ScriptValue, { type: string }>;

/** Pushes a command's reply. */
export function pushReply(lua: LuaStack, value: ScriptValue, protocol: 2 | 3): void {
  lua.machine.charge(VALUE_STEPS);
  if (value === null) {
    if (protocol === 2) lua.pushBoolean(false);
    else lua.pushNil();
  } else if (typeof value === 'boolean') lua.pushBoolean(value);
  else if (typeof value === 'string') lua.pushText(value);
  else if (typeof value !== 'object') lua.pushNumber(Number(value));
  else if (value instanceof Uint8Array) lua.pushBytes(value);
  else if ('type' in value) pushTagged(lua, value, protocol);
  else pushArray(lua, value, protocol);
}

export function pushArray(lua: LuaStack, items: readonly ScriptValue[], protocol: 2 | 3): void {
  lua.descend(0);
  lua.pushTable(items.length);
  for (let i = 0; i < items.length; i++) {
    pushReply(lua, items[i]!, protocol);
    lua.setItem(-2, i + 1);
  }
}

const FIELDS = {
  status: 'ok',
  error: 'err',
  bigNumber: 'big_number',
  double: 'double',
  verbatim: 'verbatim_string',
  map: 'map',
  set: 'set',
} as const satisfies Record<Tagged['type'], string>;

/** Pushes a table with one field, whose name gives the type. */
function pushTagged(lua: LuaStack, value: Tagged, protocol: 2 | 3): void {
  lua.descend(0);
  lua.pushTable();
  lua.pushText(FIELDS[value.type]);
  pushContent(lua, value, protocol);
  lua.setEntry(-3);
}

function pushContent(lua: LuaStack, value: Tagged, protocol: 2 | 3): void {
  switch (value.type) {
    case 'status':
    case 'error':
    case 'bigNumber':
      return lua.pushText(value.text);
    case 'double':
      return lua.pushNumber(value.number);
    case 'verbatim':
      lua.pushTable();
      lua.pushText(value.text);
      lua.setField(-2, 'string');
      lua.pushText(value.format);
      return lua.setField(-2, 'format');
    case 'map':
    case 'set':
      lua.pushTable();
      for (let i = 0; i < value.items.length;) {
        pushReply(lua, value.items[i++]!, protocol);
        pushReply(lua, value.type === 'map' ? value.items[i++]! : true, protocol);
        lua.setEntry(-3);
      }
      return;
    default:
      unreachable(value);
  }
}

/** Pops a script's result. `protocol` is the script's, not the client's. */
export function popReply(lua: LuaStack, protocol: 2 | 3, depth = 0): ScriptValue {
  lua.machine.charge(VALUE_STEPS);
  const reply = replyOf(lua, protocol, depth);
  lua.pop();
  return reply;
}

function replyOf(lua: LuaStack, protocol: 2 | 3, depth: number): ScriptValue {
  switch (lua.type(-1)) {
    case TYPE.string:
      return lua.bytes(-1);
    case TYPE.number: {
      // Adding zero turns -0 into 0.
      const integer = Math.trunc(lua.number(-1)) + 0;
      return Number.isSafeInteger(integer) ? integer : toInt64(integer);
    }
    case TYPE.boolean:
      if (protocol === 3) return lua.boolean(-1);
      return lua.boolean(-1) ? 1 : null;
    case TYPE.table:
      if (depth === REPLY_DEPTH_MAX) throw new ScriptLimitError('replyDepth');
      lua.descend(depth);
      lua.machine.charge(TABLE_STEPS);
      return taggedOf(lua, protocol, depth + 1) ?? arrayOf(lua, protocol, depth + 1);
    default:
      return null;
  }
}

/** The array ends at the first nil. */
function arrayOf(lua: LuaStack, protocol: 2 | 3, depth: number): ScriptValue[] {
  const items: ScriptValue[] = [];
  while (lua.pushItem(-1, items.length + 1) !== TYPE.nil) items.push(popReply(lua, protocol, depth));
  lua.pop();
  return items;
}

/** The reply that a field of the last table stands for. The first field that has the right type counts. */
function taggedOf(lua: LuaStack, protocol: 2 | 3, depth: number): Tagged | undefined {
  const table = lua.top;
  const field = <T>(name: string, type: number, read: () => T): T | undefined => {
    const value = lua.pushField(table, name) === type ? read() : undefined;
    lua.api.lua_settop(lua.state, table);
    return value;
  };
  return (
    field<Tagged>(FIELDS.error, TYPE.string, () => errorReply(cString(lineAt(lua, -1)))) ??
    field<Tagged>(FIELDS.status, TYPE.string, () => ({
      type: 'status',
      text: oneLine(cString(lineAt(lua, -1))),
    })) ??
    field<Tagged>(FIELDS.double, TYPE.number, () => ({ type: 'double', number: lua.number(-1) })) ??
    field<Tagged>(FIELDS.bigNumber, TYPE.string, () => ({
      type: 'bigNumber',
      text: oneLine(lineAt(lua, -1)),
    })) ??
    field(FIELDS.verbatim, TYPE.table, () => verbatimOf(lua)) ??
    field(FIELDS.map, TYPE.table, () => collectionOf(lua, 'map', protocol, depth)) ??
    field(FIELDS.set, TYPE.table, () => collectionOf(lua, 'set', protocol, depth))
  );
}

function verbatimOf(lua: LuaStack): Tagged | undefined {
  const table = lua.top;
  if (lua.pushField(table, 'format') !== TYPE.string || lua.pushField(table, 'string') !== TYPE.string)
    return undefined;
  const format = cString(lua.text(-2)).slice(0, VERBATIM_FORMAT_LENGTH).padEnd(VERBATIM_FORMAT_LENGTH);
  return { type: 'verbatim', format, text: lua.text(-1) };
}

function collectionOf(lua: LuaStack, type: 'map' | 'set', protocol: 2 | 3, depth: number): Tagged {
  const items: ScriptValue[] = [];
  lua.pushNil();
  while (lua.next(-2)) {
    lua.pushCopy(-2);
    items.push(popReply(lua, protocol, depth));
    if (type === 'map') items.push(popReply(lua, protocol, depth));
    else lua.pop();
  }
  return { type, items };
}

/** A text that will be scanned for line breaks, which costs more than copying it. */
export function lineAt(lua: LuaStack, index: number): string {
  const text = lua.text(index);
  lua.machine.charge(2 * text.length);
  return text;
}

/** An error reply on one line. */
export function errorReply(text: string): { type: 'error'; text: string } {
  return { type: 'error', text: oneLine(trimLineBreaks(text)) };
}

/** Redis passes messages as C strings, which end at a zero byte. */
export function cString(text: string): string {
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}

export function trimLineBreaks(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && isLineBreak(text.charCodeAt(start))) start++;
  while (end > start && isLineBreak(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

function oneLine(text: string): string {
  if (!/[\r\n]/.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  for (let i = 0; i < bytes.length; i++) if (isLineBreak(bytes[i]!)) bytes[i] = 0x20;
  return bytes.toString('latin1');
}

function isLineBreak(byte: number): boolean {
  return byte === 0x0a || byte === 0x0d;
}
