/** Runs Lua source in the engine, with canned commands, and shows replies as one line of text. */

import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import { installedLuaBinary } from '../../src/os/lua-binary.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import { LuaEngine } from '../../src/scripting/lua-engine.ts';
import {
  CompileError,
  type RunRequest,
  type RunResult,
  type ScriptValue,
} from '../../src/scripting/script.ts';
import type { RequestArguments } from '../../src/wire/resp/request-arguments.ts';

export const engine = new LuaEngine({ luaBinary: installedLuaBinary, crypto: systemCrypto });

/** The commands that give Redis the data that {@link cannedCall} pretends to have. */
export const SETUP = [
  ['HSET', 'hash', 'f', 'v'],
  ['SADD', 'set', 'm'],
  ['ZADD', 'zset', '1.5', 'm'],
] as const;

function cannedCall(args: RequestArguments, protocol: 2 | 3): ScriptValue {
  const [f, v, m, score] = ['f', 'v', 'm', '1.5'].map(latin1Bytes) as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
    Uint8Array,
  ];
  const replies: Record<string, ScriptValue> = {
    echo: args.count > 1 ? args.copy(1) : null,
    ping: { type: 'status', text: 'PONG' },
    get: null,
    mget: [null, null],
    exists: 1,
    incr: { type: 'error', text: 'WRONGTYPE Operation against a key holding the wrong kind of value' },
    hgetall: protocol === 2 ? [f, v] : { type: 'map', items: [f, v] },
    smembers: protocol === 2 ? [m] : { type: 'set', items: [m] },
    zscore: protocol === 2 ? score : { type: 'double', number: 1.5 },
  };
  return replies[args.text(0)] ?? null;
}

export const REQUEST: RunRequest = { keys: [], argv: [], seed: 1, call: cannedCall };

export function run(source: string, request: Partial<RunRequest> = {}): RunResult {
  return engine.run(engine.compile(latin1Bytes(source)), { ...REQUEST, ...request });
}

/** The shown reply or compile error. */
export function answer(source: string, argv: readonly Uint8Array[] = []): string {
  try {
    return show(run(source, { argv }).reply);
  } catch (error) {
    if (error instanceof CompileError) return `-${error.message}`;
    throw error;
  }
}

/** An error's reference to its script is shortened to `@line`. */
export function show(value: ScriptValue): string {
  if (value instanceof Uint8Array) return `<${latin1(value).replace(/[^ -~]/g, escaped)}>`;
  if (value === null || typeof value !== 'object') return String(value);
  if (!('type' in value)) return `[${value.map(show).join(' ')}]`;
  if ('items' in value) return `${value.type}${show(value.items)}`;
  if (value.type === 'double') return `double ${value.number}`;
  if (value.type === 'verbatim') return `verbatim ${value.format}:${value.text}`;
  if (value.type === 'error')
    return `-${value.text.replace(/script: \w{40}, on @user_script:(\d+)\.$/, '@$1')}`;
  return `${value.type} ${value.text}`;
}

function escaped(character: string): string {
  return `%${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
}
