/**
 * Compiles and runs scripts in the sandbox. Each run starts from an image of the interpreter that was taken right after the
 * script was compiled, or the top level of its function library has run, so nothing survives from one run to the next.
 */

import { assert } from '../base/errors.ts';
import { RecencyMap } from '../base/recency-map.ts';
import { GLOBALS, STATUS, TYPE } from './interpreter/c-api.ts';
import type { LuaStack } from './interpreter/lua-stack.ts';
import { IMAGE_HEAP_BYTES_MAX, type Image, Machine } from './interpreter/machine.ts';
import type { HostFunction, RunState } from './libraries/library.ts';
import { CallFailure } from './libraries/redis.ts';
import { pushCallback } from './libraries/registration.ts';
import { cString, errorReply, lineAt, popReply, pushArray } from './libraries/replies.ts';
import { ScriptLimitError } from './limits.ts';
import { Sandbox } from './sandbox.ts';
import {
  type CompileBudget,
  CompileError,
  type RegisteredFunction,
  type RunResult,
  type Script,
} from './script.ts';
import { parseLibraryShebang, parseShebang } from './shebang.ts';

/** Room for about 250 small scripts. Others are compiled again when they next run. */
const IMAGES_BYTES_MAX = 16 * 1024 * 1024;
/** Restoring this much of an image is part of the fixed cost of a run. */
const FREE_IMAGE_BYTES = 128 * 1024;
const CHUNK_NAME = '@user_script';
const COMPILE_FAILED = 'ERR Error compiling script (new function):';
const REGISTRATION_FAILED = 'ERR Error registering functions:';
/** The sandbox leaves the error handler at this stack index. */
const ERROR_HANDLER = 1;
/** Lua reports its own limits on recursion as ordinary errors, with this message. */
const STACK_OVERFLOW = /(^|:\d+: )(C )?stack overflow$/;

type Ending = Pick<RunResult, 'outcome' | 'reply'>;

export class ScriptRunner {
  readonly #machine: Machine;
  readonly #sandbox: Sandbox;
  /** By the SHA-1 of the source. Their shebang lines keep scripts and libraries apart. */
  readonly #images = new RecencyMap<string, Image>();
  #imagesBytes = 0;

  constructor(binary: Uint8Array) {
    this.#machine = new Machine(binary);
    this.#sandbox = new Sandbox(this.#machine, describeError);
  }

  /** @throws CompileError */
  check(script: Script, budget?: CompileBudget): void {
    if (this.#images.has(script.sha)) return;
    this.#assertIdle();
    try {
      this.#compile(script, budget?.stepsMax);
    } catch (error) {
      throw new CompileError(
        error instanceof CompileError ? error.message : `${COMPILE_FAILED} ${this.#limitOf(error).message}`,
      );
    } finally {
      budget?.spend(this.#machine.steps);
    }
  }

  /** Runs the top level of a function library. @throws CompileError */
  register(source: Uint8Array, budget: CompileBudget): RegisteredFunction[] {
    this.#assertIdle();
    try {
      return this.#loadLibrary(source, budget.stepsMax);
    } catch (error) {
      if (error instanceof CompileError) throw error;
      throw new CompileError(`${REGISTRATION_FAILED} ERR ${this.#limitOf(error).message}`);
    } finally {
      budget.spend(this.#machine.steps);
    }
  }

  run(script: Script, run: RunState): RunResult {
    this.#assertIdle();
    this.#sandbox.run = run;
    let loadSteps = 0;
    try {
      this.#load(script);
      loadSteps = this.#machine.steps;
      this.#machine.resetSteps(run.request.stepsMax);
      const { outcome, reply } = execute(this.#sandbox.stack(), script, run);
      return { outcome, reply, steps: loadSteps + this.#machine.steps };
    } catch (error) {
      if (error instanceof CallFailure) throw error.cause;
      // A library from a backup has not been loaded before.
      if (error instanceof CompileError)
        return { outcome: 'stopped', reply: errorReply(error.message), steps: this.#machine.steps };
      const { limit, message } = this.#limitOf(error);
      const reply = errorReply(`ERR ${message}. script: ${script.functionName ?? script.sha}`);
      const steps = loadSteps + this.#machine.steps;
      return { outcome: 'stopped', isOutOfSteps: limit === 'steps', reply, steps };
    } finally {
      this.#sandbox.run = undefined;
    }
  }

  #assertIdle(): void {
    assert(this.#sandbox.run === undefined, 'no script is running');
  }

  /** Rethrows an exception that is no limit. */
  #limitOf(error: unknown): ScriptLimitError {
    const limit = this.#machine.limitOf(error);
    if (limit === undefined) throw error;
    return limit;
  }

  /** Leaves a script's function on the stack, or a library's callbacks in the registry. */
  #load(script: Script): void {
    const image = this.#images.get(script.sha);
    if (image === undefined) this.#compile(script);
    else {
      this.#images.set(script.sha, image);
      this.#machine.restore(image);
      this.#machine.chargeCopy(Math.max(0, bytesOf(image) - FREE_IMAGE_BYTES));
    }
  }

  #compile({ sha, source, functionName }: Script, stepsMax?: number): void {
    if (functionName === undefined) this.#loadScript(source, stepsMax);
    else this.#loadLibrary(source, stepsMax);
    if (this.#machine.heapBytes <= IMAGE_HEAP_BYTES_MAX) this.#keep(sha, this.#machine.takeImage());
  }

  #loadScript(source: Uint8Array, stepsMax: number | undefined): void {
    this.#sandbox.reset();
    this.#machine.resetSteps(stepsMax);
    const lua = this.#sandbox.stack();
    if (lua.load(parseShebang(source).code, CHUNK_NAME) !== STATUS.ok)
      throw new CompileError(errorReply(`${COMPILE_FAILED} ${cString(lineAt(lua, -1))}`).text);
  }

  /** The result depends only on the source, so every node and every reload gets the same functions. */
  #loadLibrary(source: Uint8Array, stepsMax: number | undefined): RegisteredFunction[] {
    const sandbox = this.#sandbox;
    const { run } = sandbox;
    const registered = new Map<string, RegisteredFunction>();
    sandbox.reset();
    this.#machine.resetSteps(stepsMax);
    const lua = sandbox.stack();
    const request = { keys: [], argv: [], seed: 0, call: unavailable };
    sandbox.run = { request, sha1Hex: unavailable, protocol: 2, random: undefined, registered };
    try {
      sandbox.whileLoading(lua, () => runTopLevel(lua, parseLibraryShebang(source).code));
    } finally {
      sandbox.run = run;
    }
    if (registered.size === 0) throw new CompileError('ERR No functions registered');
    return [...registered.values()];
  }

  #keep(sha: string, image: Image): void {
    this.#images.set(sha, image);
    this.#imagesBytes += bytesOf(image);
    while (this.#imagesBytes > IMAGES_BYTES_MAX) {
      const { key, value } = this.#images.oldest!;
      this.#images.delete(key);
      this.#imagesBytes -= bytesOf(value);
    }
  }
}

function bytesOf({ staticData, heap }: Image): number {
  return staticData.length + heap.length;
}

function unavailable(): never {
  throw new ScriptLimitError('crash', 'a library has reached the full redis table while it was loading');
}

function runTopLevel(lua: LuaStack, code: Uint8Array): void {
  const failure = (cause: string) =>
    new CompileError(errorReply(`${cause} ${cString(lineAt(lua, -1))}`).text);
  if (lua.load(code, '@user_function') !== STATUS.ok) throw failure('ERR Error compiling function:');
  if (callProtected(lua, 0)) return lua.pop();
  lua.pushItem(-1, 1);
  throw failure(REGISTRATION_FAILED);
}

/** Leaves the function's result, or that of {@link describeError}. @returns whether the function has returned. */
function callProtected(lua: LuaStack, argumentCount: number): boolean {
  const status = lua.api.lua_pcall(lua.state, argumentCount, 1, ERROR_HANDLER);
  if (status === STATUS.outOfMemory) throw new ScriptLimitError('memory');
  if (status === STATUS.errorInHandler) throw new ScriptLimitError('stack');
  return status === STATUS.ok;
}

/** @returns the number of arguments on the stack. */
function prepareCall(lua: LuaStack, { functionName }: Script, { request }: RunState): number {
  if (functionName === undefined) {
    setGlobalArray(lua, 'KEYS', request.keys);
    setGlobalArray(lua, 'ARGV', request.argv);
    return 0;
  }
  pushCallback(lua, functionName);
  pushArray(lua, request.keys, 2);
  pushArray(lua, request.argv, 2);
  return 2;
}

function execute(lua: LuaStack, script: Script, run: RunState): Ending {
  if (callProtected(lua, prepareCall(lua, script, run)))
    return { outcome: 'returned', reply: popReply(lua, run.protocol) };
  lua.pushItem(-1, 1);
  lua.pushItem(-2, 2);
  const message = cString(lineAt(lua, -2));
  const reply = errorReply(`${message} script: ${script.functionName ?? script.sha}, on ${lineAt(lua, -1)}.`);
  lua.pushItem(-3, 3);
  return { outcome: lua.boolean(-1) ? 'stopped' : 'raised', reply };
}

function setGlobalArray(lua: LuaStack, name: string, items: readonly Uint8Array[]): void {
  lua.pushText(name);
  pushArray(lua, items, 2);
  lua.setEntry(GLOBALS);
}

/** Runs where an uncaught error was raised, and replaces it with an array: its message, its position, and whether it is a limit. */
const describeError: HostFunction = (lua) => {
  const raiser = lua.frame(1);
  const frame = raiser?.isLua === true ? raiser : (lua.frame(2) ?? raiser);
  const isLimit = isStackOverflow(lua);
  lua.pushTable(3);
  lua.pushText(messageOf(lua));
  lua.setItem(-2, 1);
  lua.pushText(`${frame?.source}:${frame?.line}`);
  lua.setItem(-2, 2);
  lua.pushBoolean(isLimit);
  lua.setItem(-2, 3);
  return 1;
};

/** Whether the error in the first argument is Lua's own stack overflow, and not one that the script raised in the same words. */
function isStackOverflow(lua: LuaStack): boolean {
  if (lua.type(1) !== TYPE.string || !STACK_OVERFLOW.test(lua.text(1))) return false;
  lua.pushCaller(1);
  lua.pushField(GLOBALS, 'error');
  lua.pushField(GLOBALS, 'assert');
  const [raiser, ...explicit] = [-3, -2, -1].map((index) => lua.api.lua_tocfunction(lua.state, index));
  lua.pop(3);
  return raiser === 0 || !explicit.includes(raiser!);
}

/** The message for the error value in the first argument. */
function messageOf(lua: LuaStack): string {
  const type = lua.type(1);
  if (type === TYPE.boolean) return `ERR ${lua.boolean(1)}`;
  if (type !== TYPE.table) return `ERR ${lua.isText(1) ? lua.text(1) : lua.typeName(1)}`;
  lua.pushField(1, 'err');
  const message = lua.isText(-1) ? lua.text(-1) : 'ERR unknown error';
  lua.pop();
  return message;
}
