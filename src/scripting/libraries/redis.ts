/** The `redis` table, with the messages of Redis 7.4. */

import { writeLatin1 } from '../../base/bytes.ts';
import { REDIS_VERSION, REDIS_VERSION_NUMBER } from '../../base/redis-version.ts';
import { doubleText } from '../../wire/resp/double-text.ts';
import { HeldBytes } from '../../wire/resp/held-bytes.ts';
import { RequestArguments } from '../../wire/resp/request-arguments.ts';
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { COMMAND_STEPS, ScriptLimitError } from '../limits.ts';
import type { ScriptValue } from '../script.ts';
import type { HostFunction, Library, RunState } from './library.ts';
import { formattingSteps } from './numbers.ts';
import { cString, lineAt, pushReply, trimLineBreaks } from './replies.ts';

const SHA1_STEPS = 800;
const LOG_LEVELS = { LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 } as const;
const REPLICATION = { REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 } as const;
const BAD_ARGUMENTS = 'ERR wrong number or type of arguments';

/** A command ends before the next begins, so all share one buffer for their arguments. */
const held = new HeldBytes();
const args = new RequestArguments();

/** Carries an exception of `RunRequest.call` out of the interpreter, so that it is not mistaken for a limit. */
export class CallFailure {
  readonly cause: unknown;

  constructor(cause: unknown) {
    this.cause = cause;
  }
}

const call: HostFunction = (lua, run) => {
  const reply = execute(lua, run);
  pushReply(lua, reply, run.protocol);
  if (typeof reply === 'object' && reply !== null && 'type' in reply && reply.type === 'error')
    lua.raiseValue();
  return 1;
};

const pcall: HostFunction = (lua, run) => {
  pushReply(lua, execute(lua, run), run.protocol);
  return 1;
};

function execute(lua: LuaStack, run: RunState): ScriptValue {
  try {
    return readArguments(lua) ?? callCommand(lua, run);
  } finally {
    args.clear();
    args.release();
    held.release();
  }
}

/** Copies the stack to {@link args}. @returns an error if that is no command. */
function readArguments(lua: LuaStack): ScriptValue | undefined {
  const count = lua.top;
  if (count === 0) return error('ERR Please specify at least one argument for this redis lib call');
  for (let index = 1; index <= count; index++) {
    const type = lua.type(index);
    const start = held.length;
    if (type === TYPE.string) lua.copyTo(held, index);
    else if (type === TYPE.number) holdNumber(lua, index);
    else return error('ERR Lua redis lib command arguments must be strings or integers');
    args.add(start, held.length - start);
  }
  args.setBuffer(held.bytes, 0);
  return undefined;
}

function holdNumber(lua: LuaStack, index: number): void {
  const x = lua.number(index);
  lua.machine.charge(formattingSteps(x));
  // Redis 7.4 passes −0 as the integer 0.
  const text = doubleText(x + 0);
  const at = held.reserve(text.length);
  writeLatin1(held.bytes, at, text);
}

function callCommand(lua: LuaStack, run: RunState): ScriptValue {
  lua.machine.charge(COMMAND_STEPS);
  try {
    return run.request.call(args, run.protocol, lua.machine);
  } catch (cause) {
    throw cause instanceof ScriptLimitError ? cause : new CallFailure(cause);
  }
}

/** The first word of the message is the error's code. A single word gets the code `ERR`. */
const errorReply: HostFunction = (lua) => {
  if (lua.top !== 1 || lua.type(1) !== TYPE.string) return returnValue(lua, error(BAD_ARGUMENTS));
  const text = cString(lineAt(lua, 1)).replace(/^-/, '');
  const space = text.indexOf(' ');
  const code = space < 0 ? 'ERR' : text.slice(0, space);
  return returnValue(lua, error(`${code} ${trimLineBreaks(text.slice(space + 1))}`));
};

const statusReply: HostFunction = (lua) => {
  if (lua.top !== 1 || lua.type(1) !== TYPE.string) return returnValue(lua, error(BAD_ARGUMENTS));
  return returnValue(lua, { type: 'status', text: lua.text(1) });
};

const sha1hex: HostFunction = (lua, run) => {
  if (lua.top !== 1) fail(lua, 'wrong number of arguments');
  const bytes = lua.view(1);
  lua.machine.charge(SHA1_STEPS + bytes.length / 4);
  lua.pushText(run.sha1Hex(bytes));
  return 1;
};

const setresp: HostFunction = (lua, run) => {
  if (lua.top !== 1) fail(lua, 'redis.setresp() requires one argument.');
  const protocol = Math.trunc(lua.number(1));
  if (protocol !== 2 && protocol !== 3) fail(lua, 'RESP version must be 2 or 3.');
  run.protocol = protocol;
  return 0;
};

/** Logs nothing, because a script may run several times. */
const log: HostFunction = (lua) => {
  if (lua.top < 2) fail(lua, 'redis.log() requires two arguments or more.');
  if (!lua.isNumeric(1)) fail(lua, 'First argument must be a number (log level).');
  if (!isUpTo(lua.number(1), LOG_LEVELS.LOG_WARNING)) fail(lua, 'Invalid log level.');
  return 0;
};

/** Has no effect: every write is replicated. */
const setRepl: HostFunction = (lua) => {
  if (lua.top !== 1) fail(lua, 'redis.set_repl() requires one argument.');
  if (!isUpTo(lua.number(1), REPLICATION.REPL_ALL))
    fail(lua, 'Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.');
  return 0;
};

export const VERSION_FIELDS: Library = { REDIS_VERSION, REDIS_VERSION_NUM: REDIS_VERSION_NUMBER };

export const REDIS: Library = {
  call,
  pcall,
  error_reply: errorReply,
  status_reply: statusReply,
  sha1hex,
  setresp,
  log,
  set_repl: setRepl,
  replicate_commands: (lua) => returnValue(lua, true),
  // Outside of Redis's debugger, these two do nothing there either.
  breakpoint: (lua) => returnValue(lua, false),
  debug: () => 0,
  ...LOG_LEVELS,
  ...REPLICATION,
  ...VERSION_FIELDS,
};

function isUpTo(x: number, max: number): boolean {
  return Math.trunc(x) >= 0 && Math.trunc(x) <= max;
}

function error(text: string): ScriptValue {
  return { type: 'error', text };
}

function returnValue(lua: LuaStack, value: ScriptValue): number {
  pushReply(lua, value, 2);
  return 1;
}

export function fail(lua: LuaStack, message: string): never {
  pushReply(lua, error(`ERR ${message}`), 2);
  lua.raiseValue();
}
