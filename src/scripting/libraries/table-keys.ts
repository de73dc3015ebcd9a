/** Helps the encoders decide whether a Lua table is an array. */
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';

const KEY_STEPS = 15;

/** Describes the keys of the last table; undefined unless all are positive integers. */
export function integerKeys(lua: LuaStack): { count: number; largest: number } | undefined {
  const keys = { count: 0, largest: 0 };
  lua.pushNil();
  while (lua.next(-2)) {
    lua.machine.charge(KEY_STEPS);
    const key = lua.type(-2) === TYPE.number ? lua.number(-2) : 0;
    if (!Number.isInteger(key) || key < 1) {
      lua.pop(2);
      return undefined;
    }
    keys.count++;
    keys.largest = Math.max(keys.largest, key);
    lua.pop();
  }
  return keys;
}

/** The number of keys of the last table. */
export function countKeys(lua: LuaStack): number {
  let count = 0;
  for (lua.pushNil(); lua.next(-2); lua.pop()) {
    lua.machine.charge(KEY_STEPS);
    count++;
  }
  return count;
}
