/** The entry point for compiling and running Lua scripts. `src/docs/scripting.md` describes the sandbox. */

import { copyBytes } from '../base/bytes.ts';
import type { Crypto } from '../ports/crypto.ts';
import type { LuaBinary } from '../ports/lua-binary.ts';
import type { CompileBudget, RegisteredFunction, RunRequest, RunResult, Script } from './script.ts';
import { ScriptRunner } from './script-runner.ts';
import { parseShebang } from './shebang.ts';

export interface LuaEnginePorts {
  readonly luaBinary: LuaBinary;
  readonly crypto: Pick<Crypto, 'sha1'>;
}

/** Runs are synchronous and leave no state behind, so all nodes of a process can share one interpreter. */
const runners = new WeakMap<LuaBinary, ScriptRunner>();

/** Creating an engine costs nothing: the interpreter is loaded on first use. */
export class LuaEngine {
  readonly #ports: LuaEnginePorts;

  constructor(ports: LuaEnginePorts) {
    this.#ports = ports;
  }

  /** The SHA-1 that names a script, as 40 lowercase hex digits. */
  readonly shaOf = (source: Uint8Array): string =>
    Buffer.from(this.#ports.crypto.sha1(source)).toString('hex');

  /** @throws CompileError */
  compile(source: Uint8Array, budget?: CompileBudget): Script {
    const script = { sha: this.shaOf(source), source: copyBytes(source), flags: parseShebang(source).flags };
    this.#runner().check(script, budget);
    return script;
  }

  /** The functions that a library registers. @throws CompileError */
  register(source: Uint8Array, budget: CompileBudget): RegisteredFunction[] {
    return this.#runner().register(source, budget);
  }

  /** @throws whatever `request.call` throws. */
  run(script: Script, request: RunRequest): RunResult {
    return this.#runner().run(script, { request, sha1Hex: this.shaOf, protocol: 2, random: undefined });
  }

  #runner(): ScriptRunner {
    const { luaBinary } = this.#ports;
    return runners.getOrInsertComputed(luaBinary, () => new ScriptRunner(luaBinary.read()));
  }
}
