/** A Lua state with everything that a script may use and nothing else, to which the interpreter returns before each compilation. */

import { GC, GLOBALS } from './interpreter/c-api.ts';
import { LuaStack, SCRATCH_BYTES } from './interpreter/lua-stack.ts';
import type { Image, Machine } from './interpreter/machine.ts';
import { BIT } from './libraries/bit.ts';
import { CMSGPACK } from './libraries/cmsgpack.ts';
import { decodeJson } from './libraries/json-decoder.ts';
import { encodeJson } from './libraries/json-encoder.ts';
import { pushInitialSettings, SETTING_FUNCTIONS } from './libraries/json-settings.ts';
import {
  type HostFunction,
  type Library,
  NULL_POINTER,
  type RunState,
  type Wrapper,
} from './libraries/library.ts';
import { REDIS, VERSION_FIELDS } from './libraries/redis.ts';
import { REDIS_WHILE_LOADING } from './libraries/registration.ts';
import { BASE, GLOBALS_GUARD, MATH, OS, STRING } from './libraries/standard.ts';
import { STRUCT } from './libraries/struct.ts';

const LIBRARIES: Readonly<Record<string, Library>> = {
  _G: BASE,
  string: STRING,
  math: MATH,
  os: OS,
  redis: REDIS,
  bit: BIT,
  cmsgpack: CMSGPACK,
  struct: STRUCT,
};

const CJSON: Library = {
  encode: encodeJson,
  decode: decodeJson,
  ...SETTING_FUNCTIONS,
  null: NULL_POINTER,
  _NAME: 'cjson',
  _VERSION: '2.1.0',
};
const NEW_CJSON_STEPS = 500;

/** The cost of calling from Lua into the host. */
const HOST_CALL_STEPS = 30;
/** The first collection waits until the heap has grown to this percentage, about 1 MiB, so most scripts never collect. */
const FIRST_GC_PAUSE = 4000;

export class Sandbox {
  /** The run in progress, which library functions receive. */
  run: RunState | undefined;

  readonly #machine: Machine;
  readonly #state: number;
  readonly #scratch: number;
  readonly #empty: Image;
  /** By the host's function, because the function table never shrinks. */
  readonly #pointers = new Map<HostFunction, number>();

  /** @param errorHandler is left as the only value on the stack. */
  constructor(machine: Machine, errorHandler: HostFunction) {
    this.#machine = machine;
    this.#scratch = machine.allocate(SCRATCH_BYTES);
    this.#state = machine.api.luaL_newstate();
    const lua = this.stack();
    this.#openLibraries(lua);
    this.#pushFunction(lua, errorHandler);
    const pause = lua.api.lua_gc(lua.state, GC.setPause, FIRST_GC_PAUSE);
    lua.api.lua_gc(lua.state, GC.collect, 0);
    lua.api.lua_gc(lua.state, GC.setPause, pause);
    this.#empty = machine.takeImage();
  }

  /** The main thread's stack, valid until the machine next restores an image. */
  stack(): LuaStack {
    return new LuaStack(this.#machine, this.#state, this.#scratch);
  }

  /** Returns to the state in which no script has been loaded. */
  reset(): void {
    this.#machine.restore(this.#empty);
  }

  /** Gives the top level of a function library its globals: no KEYS and ARGV, and a `redis` that runs no commands. */
  whileLoading(lua: LuaStack, runTopLevel: () => void): void {
    for (const name of ['KEYS', 'ARGV']) {
      lua.pushNil();
      lua.setField(GLOBALS, name);
    }
    lua.pushField(GLOBALS, 'redis');
    lua.pushTable();
    this.#fill(lua, { ...REDIS_WHILE_LOADING, ...VERSION_FIELDS });
    lua.pushTable();
    this.#fill(lua, GLOBALS_GUARD);
    lua.api.lua_setmetatable(lua.state, -2);
    lua.setField(GLOBALS, 'redis');
    runTopLevel();
    lua.setField(GLOBALS, 'redis');
  }

  #openLibraries(lua: LuaStack): void {
    const { api, state } = lua;
    for (const name of ['base', 'table', 'string', 'math'] as const) {
      const open = (caller: number) => this.#machine.api[`luaopen_${name}`](caller);
      api.lua_pushcclosure(state, this.#machine.addFunction(open), 0);
      api.lua_call(state, 0, 0);
    }
    for (const [name, library] of Object.entries(LIBRARIES)) {
      lua.pushField(GLOBALS, name);
      if (!lua.boolean(-1)) {
        lua.pop();
        lua.pushTable();
      }
      this.#fill(lua, library);
      lua.setField(GLOBALS, name);
    }
    this.#newCjson(lua);
    lua.setField(GLOBALS, 'cjson');
    // Each run replaces these.
    for (const name of ['KEYS', 'ARGV']) {
      lua.pushBoolean(false);
      lua.setField(GLOBALS, name);
    }
    lua.pushTable();
    this.#fill(lua, GLOBALS_GUARD);
    api.lua_setmetatable(state, GLOBALS);
  }

  /** `cjson.new`: pushes a `cjson` table with its own settings. */
  readonly #newCjson = (lua: LuaStack): number => {
    this.#machine.charge(NEW_CJSON_STEPS);
    pushInitialSettings(lua);
    const settings = lua.top;
    lua.pushTable();
    this.#fill(lua, { ...CJSON, new: this.#newCjson }, settings);
    lua.replace(settings);
    return 1;
  };

  /** Sets fields of the last table. @param upvalue the index of a value that its functions share. */
  #fill(lua: LuaStack, library: Library, upvalue?: number): void {
    const table = lua.top;
    for (const [name, field] of Object.entries(library)) {
      if (field === undefined) lua.pushNil();
      else if (field === NULL_POINTER) lua.api.lua_pushlightuserdata(lua.state, 0);
      else if (typeof field === 'number') lua.pushNumber(field);
      else if (typeof field === 'string') lua.pushText(field);
      else if (typeof field === 'function') this.#pushFunction(lua, field, upvalue);
      else this.#pushFunction(lua, this.#wrapped(lua, name, field.wrap));
      lua.setField(table, name);
    }
  }

  /** Wraps the C function in a field of the last table. */
  #wrapped(lua: LuaStack, name: string, wrap: Wrapper): HostFunction {
    lua.pushField(lua.top, name);
    const pointer = lua.api.lua_tocfunction(lua.state, -1);
    lua.pop();
    const original = ({ machine, state }: LuaStack) => machine.functionAt(pointer)(state);
    return (caller) => wrap(caller, original);
  }

  #pushFunction(lua: LuaStack, host: HostFunction, upvalue?: number): void {
    const pointer =
      this.#pointers.get(host) ??
      this.#machine.addFunction((state) => {
        this.#machine.charge(HOST_CALL_STEPS);
        return host(new LuaStack(this.#machine, state, this.#scratch), this.run!);
      });
    this.#pointers.set(host, pointer);
    if (upvalue !== undefined) lua.pushCopy(upvalue);
    lua.api.lua_pushcclosure(lua.state, pointer, upvalue === undefined ? 0 : 1);
  }
}
