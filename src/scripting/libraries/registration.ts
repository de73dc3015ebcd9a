/** `redis.register_function`, with the messages of Redis 7.0. The callbacks stay in Lua's registry, and so become part of the image. */
import { REGISTRY, TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { FUNCTION_FLAGS, type RegisteredFunction } from '../script.ts';
import { INVALID_NAME, isValidName } from '../shebang.ts';
import type { HostFunction, Library } from './library.ts';
import { fail, REDIS } from './redis.ts';

const SELF = 'redis.register_function';
/** Both forms leave the callback at this stack index. */
const CALLBACK = 2;
const REGISTRATION_STEPS = 500;
/** The name and the description will be stored, so the step limit must bound them to a few megabytes. */
const STEPS_PER_BYTE = 4;

const registerFunction: HostFunction = (lua, { registered }) => {
  if (registered === undefined) fail(lua, `${SELF} can only be called on FUNCTION LOAD command`);
  if (lua.top < 1 || lua.top > 2) fail(lua, `wrong number of arguments to ${SELF}`);
  const entry = lua.top === 1 ? readNamed(lua) : readPositional(lua);
  const { name, description = '' } = entry;
  lua.machine.charge(REGISTRATION_STEPS + (name.length + description.length) * STEPS_PER_BYTE);
  if (!isValidName(name)) fail(lua, INVALID_NAME);
  if (registered.has(name.toLowerCase())) fail(lua, 'Function already exists in the library');
  lua.setField(REGISTRY, `function ${name}`);
  registered.set(name.toLowerCase(), entry);
  return 0;
};

/** The `redis` table for the top level of a function library. */
export const REDIS_WHILE_LOADING: Library = {
  ...Object.fromEntries(Object.entries(REDIS).filter(([name]) => /^(log$|LOG_)/.test(name))),
  register_function: registerFunction,
};

export function pushCallback(lua: LuaStack, name: string): void {
  lua.pushField(REGISTRY, `function ${name}`);
}

function readPositional(lua: LuaStack): RegisteredFunction {
  if (!lua.isText(1)) fail(lua, `first argument to ${SELF} must be a string`);
  if (lua.type(CALLBACK) !== TYPE.function) fail(lua, `second argument to ${SELF} must be a function`);
  return { name: lua.text(1), flags: [] };
}

function readNamed(lua: LuaStack): RegisteredFunction {
  if (lua.type(1) !== TYPE.table)
    fail(
      lua,
      `calling ${SELF} with a single argument is only applicable to Lua table (representing named arguments).`,
    );
  const texts: { function_name?: string; description?: string } = {};
  let flags: RegisteredFunction['flags'] = [];
  lua.pushNil();
  for (lua.pushNil(); lua.next(1); lua.pop()) {
    if (!lua.isText(-2)) fail(lua, `named argument key given to ${SELF} is not a string`);
    const key = lua.text(-2).toLowerCase();
    if (key === 'function_name' || key === 'description') {
      if (!lua.isText(-1)) fail(lua, `${key} argument given to ${SELF} must be a string`);
      texts[key] = lua.text(-1);
    } else if (key === 'callback') {
      if (lua.type(-1) !== TYPE.function) fail(lua, `callback argument given to ${SELF} must be a function`);
      lua.pushCopy(-1);
      lua.replace(CALLBACK);
    } else if (key === 'flags') flags = readFlags(lua);
    else fail(lua, `unknown argument given to ${SELF}`);
  }
  if (texts.function_name === undefined) fail(lua, `${SELF} must get a function name argument`);
  if (lua.type(CALLBACK) === TYPE.nil) fail(lua, `${SELF} must get a callback argument`);
  return { name: texts.function_name, description: texts.description, flags };
}

function readFlags(lua: LuaStack): RegisteredFunction['flags'] {
  if (lua.type(-1) !== TYPE.table)
    fail(lua, `flags argument to ${SELF} must be a table representing function flags`);
  const given = new Set<string>();
  for (let i = 1; lua.pushItem(-1, i) !== TYPE.nil; i++) {
    const name = lua.text(-1).toLowerCase();
    if (!FUNCTION_FLAGS.some((flag) => flag === name)) fail(lua, 'unknown flag given');
    given.add(name);
    lua.pop();
  }
  lua.pop();
  return FUNCTION_FLAGS.filter((flag) => given.has(flag));
}
