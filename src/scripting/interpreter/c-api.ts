/** The functions and constants of Lua 5.1's C interface that the engine uses (https://www.lua.org/manual/5.1/manual.html#3). */
import type { WasmFunction } from './web-assembly.ts';

const FUNCTIONS = [
  'lua_call',
  'lua_checkstack',
  'lua_concat',
  'lua_createtable',
  'lua_error',
  'lua_gc',
  'lua_getinfo',
  'lua_getmetatable',
  'lua_getstack',
  'lua_gettop',
  'lua_insert',
  'lua_isnumber',
  'lua_newuserdata',
  'lua_next',
  'lua_objlen',
  'lua_pcall',
  'lua_pushboolean',
  'lua_pushcclosure',
  'lua_pushlightuserdata',
  'lua_pushlstring',
  'lua_pushnil',
  'lua_pushnumber',
  'lua_pushvalue',
  'lua_rawget',
  'lua_rawgeti',
  'lua_rawset',
  'lua_rawseti',
  'lua_replace',
  'lua_setmetatable',
  'lua_settop',
  'lua_toboolean',
  'lua_tocfunction',
  'lua_tolstring',
  'lua_tonumber',
  'lua_touserdata',
  'lua_type',
  'lua_typename',
  'luaL_argerror',
  'luaL_checklstring',
  'luaL_checknumber',
  'luaL_loadbuffer',
  'luaL_newstate',
  'luaL_where',
  'luaopen_base',
  'luaopen_math',
  'luaopen_string',
  'luaopen_table',
  // The C library and Emscripten's runtime.
  '__wasm_call_ctors',
  'emscripten_stack_get_base',
  'emscripten_stack_get_end',
  'emscripten_stack_init',
  'free',
  'malloc',
  'setThrew',
  'stackRestore',
  'stackSave',
] as const;

/** Pointers, integers and booleans are all numbers. */
export type CApi = Readonly<Record<(typeof FUNCTIONS)[number], WasmFunction>>;

export function cApiOf(exports: Record<string, unknown>): CApi {
  return Object.fromEntries(FUNCTIONS.map((name) => [name, exports[name]])) as CApi;
}

/** The results of `lua_type`. */
export const TYPE = {
  none: -1,
  nil: 0,
  boolean: 1,
  lightUserdata: 2,
  number: 3,
  string: 4,
  table: 5,
  function: 6,
} as const;

/** The stack index of the table of globals. */
export const GLOBALS = -10002;

/** The stack index of the running C function's first upvalue. */
export const UPVALUE = GLOBALS - 1;

/** The stack index of a table that only the host can reach. */
export const REGISTRY = -10000;

/** Statuses of `lua_pcall` and `luaL_loadbuffer`. */
export const STATUS = { ok: 0, outOfMemory: 4, errorInHandler: 5 } as const;

/** Options of `lua_gc`. */
export const GC = { collect: 2, setPause: 6 } as const;

/** The size of a `lua_Debug`, and the offsets of its fields. */
export const DEBUG_RECORD = { bytes: 100, what: 12, source: 16, currentLine: 20 } as const;
