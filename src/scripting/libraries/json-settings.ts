/**
 * The settings of one `cjson` table, and the functions that read and change them, with the messages of Lua CJSON 2.1. The settings are a
 * userdata, and so part of the interpreter's image: a run's changes end with it, and those of a library's top level apply to each call.
 */
import { TYPE, UPVALUE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import type { HostFunction } from './library.ts';
import { cString } from './replies.ts';

/** The values of a switch. */
export const [OFF, ON, AS_NULL] = [0, 1, 2];

/** Applies whatever the settings allow, because the encoder and the decoder recurse on Node's stack. */
export const JSON_DEPTH_MAX = 2000;

/** A table is encoded as an array, even if it is empty, if its metatable has this field. */
export const ARRAY_MARK = '__is_cjson_array';

const INT32_MAX = 2 ** 31 - 1;
const WORD_BYTES = 4;
const NAME_BYTES_SHOWN = 128;
const SETTING_STEPS = 10;

export interface Setting {
  /** Its position in the userdata, in 32-bit words. */
  readonly word: number;
  readonly initial: number;
  /** Raises an error if the argument is invalid. */
  parse(lua: LuaStack, index: number): number;
  push(lua: LuaStack, value: number): void;
}

export const SETTING = {
  convertsSparse: switchSetting(0, OFF),
  sparseRatio: integerSetting(1, 2, 0),
  sparseSafeLength: integerSetting(2, 10, 0),
  encodeDepth: integerSetting(3, 1000, 1),
  decodeDepth: integerSetting(4, 1000, 1),
  precision: integerSetting(5, 14, 1, 14),
  /** Only reported back. In CJSON it saves an allocation, and changes no result. */
  keepsBuffer: switchSetting(6, ON),
  encodesInvalidNumbers: switchSetting(7, OFF, ['off', 'on', 'null']),
  decodesInvalidNumbers: switchSetting(8, ON),
  marksArrays: switchSetting(9, OFF),
};

export const SETTING_FUNCTIONS = {
  encode_sparse_array: accessor(SETTING.convertsSparse, SETTING.sparseRatio, SETTING.sparseSafeLength),
  encode_max_depth: accessor(SETTING.encodeDepth),
  decode_max_depth: accessor(SETTING.decodeDepth),
  encode_number_precision: accessor(SETTING.precision),
  encode_keep_buffer: accessor(SETTING.keepsBuffer),
  encode_invalid_numbers: accessor(SETTING.encodesInvalidNumbers),
  decode_invalid_numbers: accessor(SETTING.decodesInvalidNumbers),
  decode_array_with_array_mt: accessor(SETTING.marksArrays),
};

export function pushInitialSettings(lua: LuaStack): void {
  const all = Object.values(SETTING);
  const start = lua.api.lua_newuserdata(lua.state, all.length * WORD_BYTES) / WORD_BYTES;
  for (const { word, initial } of all) lua.machine.words[start + word] = initial;
}

/** The running function must have the settings as its upvalue. */
export function settingOf(lua: LuaStack, setting: Setting): number {
  return lua.machine.words[wordOf(lua, setting)]!;
}

function wordOf(lua: LuaStack, { word }: Setting): number {
  return lua.api.lua_touserdata(lua.state, UPVALUE) / WORD_BYTES + word;
}

/** The function takes one argument per setting, where nil changes nothing, and returns the resulting values. */
function accessor(...settings: Setting[]): HostFunction {
  return (lua) => {
    if (lua.top > settings.length) lua.raiseArgumentError(settings.length + 1, 'found too many arguments');
    lua.machine.charge(SETTING_STEPS * settings.length);
    for (const [i, setting] of settings.entries()) {
      if (lua.type(i + 1) <= TYPE.nil) continue;
      // Parsing may allocate, which can replace the view of the memory.
      const value = setting.parse(lua, i + 1);
      lua.machine.words[wordOf(lua, setting)] = value;
    }
    for (const setting of settings) setting.push(lua, settingOf(lua, setting));
    return settings.length;
  };
}

function integerSetting(word: number, initial: number, min: number, max = INT32_MAX): Setting {
  return {
    word,
    initial,
    parse(lua, index) {
      const value = lua.integerArgument(index) | 0;
      // CJSON always blames the first argument.
      if (value < min || value > max) lua.raiseArgumentError(1, `expected integer between ${min} and ${max}`);
      return value;
    },
    push: (lua, value) => lua.pushNumber(value),
  };
}

function switchSetting(word: number, initial: number, names = ['off', 'on']): Setting {
  return {
    word,
    initial,
    parse(lua, index) {
      if (lua.type(index) === TYPE.boolean) return lua.boolean(index) ? ON : OFF;
      lua.checkText(index);
      const name = cString(lua.text(index).slice(0, NAME_BYTES_SHOWN));
      if (!names.includes(name)) lua.raiseArgumentError(index, `invalid option '${name}'`);
      return names.indexOf(name);
    },
    push: (lua, value) => (value > ON ? lua.pushText(names[value]!) : lua.pushBoolean(value === ON)),
  };
}
