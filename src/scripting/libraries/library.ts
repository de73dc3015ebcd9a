/** The form of the Lua libraries that are written in TypeScript. */
import type { SeededRandom } from '../../base/seeded-random.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import type { RegisteredFunction, RunRequest } from '../script.ts';

/** The only state that library functions may keep outside Lua's memory. Each run gets a new one. */
export interface RunState {
  readonly request: RunRequest;
  readonly sha1Hex: (bytes: Uint8Array) => string;
  /** Set by `redis.setresp`. */
  protocol: 2 | 3;
  /** Created on first use. */
  random: SeededRandom | undefined;
  /** Set while the top level of a function library runs: its functions so far, by name in lower case. */
  readonly registered?: Map<string, RegisteredFunction>;
}

/**
 * Takes its arguments from the stack, pushes its results and returns their number. It must charge the machine for work that
 * grows with its input. Lua errors pass through it as exceptions, which it must not catch.
 */
export type HostFunction = (lua: LuaStack, run: RunState) => number;

/** Wraps a function of Lua's own, which `original` calls on the current stack. */
export type Wrapper = (lua: LuaStack, original: (lua: LuaStack) => number) => number;

/** Stands for `cjson.null`, a light userdata. */
export const NULL_POINTER = Symbol('null');

/** Fields of a library's table. Undefined removes a field of Lua's own. */
export type Library = Readonly<
  Record<
    string,
    HostFunction | { readonly wrap: Wrapper } | number | string | typeof NULL_POINTER | undefined
  >
>;
