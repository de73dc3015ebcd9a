/** What callers of the Lua engine exchange with it: scripts, the values that pass in and out, and the outcome of a run. */
import type { RequestArguments } from '../wire/resp/request-arguments.ts';

export const FUNCTION_FLAGS = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
] as const;

/** The last one is Upstash's. */
export const SCRIPT_FLAGS = [...FUNCTION_FLAGS, 'allow-key-locking'] as const;

export type ScriptFlag = (typeof SCRIPT_FLAGS)[number];

/** A script that compiles. It is plain data and holds nothing in the engine, so it needs no release. */
export interface Script {
  /** The SHA-1 of `source`, as 40 lowercase hex digits. */
  readonly sha: string;
  /** An owned copy, including the shebang line. */
  readonly source: Uint8Array;
  /** Undefined if the script has no shebang line. */
  readonly flags: ReadonlySet<ScriptFlag> | undefined;
  /** If set, `source` is a function library, a run calls this function of it, and the flags are the function's. */
  readonly functionName?: string | undefined;
}

/** What a library has passed to `redis.register_function`, without the callback. */
export interface RegisteredFunction {
  readonly name: string;
  /** In Latin-1. */
  readonly description?: string | undefined;
  readonly flags: readonly (typeof FUNCTION_FLAGS)[number][];
}

/** The script does not compile. The message is Redis's error reply, `ERR` included, in Latin-1 and on one line. */
export class CompileError extends Error {
  override readonly name = 'CompileError';
}

/**
 * A RESP value: null is nil, a Uint8Array or a string a bulk string, and a number or bigint an integer. The engine returns no string, and a
 * bigint only beyond the safe integers. Strings are Latin-1, one character per byte.
 */
export type ScriptValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly ScriptValue[]
  /** One line. An error's text begins with its code, without the `-`. */
  | { readonly type: 'status' | 'error' | 'bigNumber'; readonly text: string }
  | { readonly type: 'double'; readonly number: number }
  /** `format` has three characters. */
  | { readonly type: 'verbatim'; readonly format: string; readonly text: string }
  /** A map's items alternate between keys and values. */
  | { readonly type: 'map' | 'set'; readonly items: readonly ScriptValue[] };

export interface StepMeter {
  /** Counts work towards the run's limit. @throws ScriptLimitError */
  charge(steps: number): void;
  /** Raises the run's limit to this many steps. */
  allow(stepsMax: number): void;
}

export interface CompileBudget {
  /** An integer, at most `SCRIPT_STEPS_MAX`. */
  readonly stepsMax: number;
  /** Receives the steps that the compilation took, even if it failed. */
  spend(steps: number): void;
}

export interface RunRequest {
  readonly keys: readonly Uint8Array[];
  readonly argv: readonly Uint8Array[];
  /** Seeds `math.random`. Equal requests with equal replies from `call` give equal results. */
  readonly seed: number;
  /** An integer; `SCRIPT_STEPS_MAX` by default. */
  readonly stepsMax?: number;
  /**
   * Executes a command for `redis.call` or `redis.pcall`, and returns the reply that a client of `protocol` would get: a failed
   * command returns an `error` value. `args` is not empty, and valid only during the call. The engine copies the reply at once.
   * An exception ends the script, whatever `pcall` surrounds the call, and `run` rethrows it, except that a
   * `ScriptLimitError` gives the outcome `stopped`. It must not use the engine.
   */
  call(args: RequestArguments, protocol: 2 | 3, meter: StepMeter): ScriptValue;
}

export interface RunResult {
  /**
   * - `returned`: the script returned `reply`, which may be an error value.
   * - `raised`: the script raised an error. Redis keeps the writes that precede it.
   * - `stopped`: the script exceeded a limit, and the caller must discard its writes.
   */
  readonly outcome: 'returned' | 'raised' | 'stopped';
  /** The script was stopped because it had no steps left. */
  readonly isOutOfSteps?: boolean;
  /** The reply for the client, which owns its bytes. It is an `error` value unless the script returned. */
  readonly reply: ScriptValue;
  /** The steps that the run took. They exceed its limit only by those of restoring a large script or compiling it again. */
  readonly steps: number;
}
