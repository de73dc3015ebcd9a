/** Compiles and runs Lua scripts. */
import type { Crypto } from '../ports/crypto.js';
import type { LuaBinary } from '../ports/lua-binary.js';
import { CompileError, type RunRequest, type RunResult, type Script } from './script.js';

export interface LuaEnginePorts {
  readonly luaBinary: LuaBinary;
  readonly crypto: Pick<Crypto, 'sha1'>;
}

/** Creating an engine costs nothing: the interpreter is loaded on first use. */
export class LuaEngine {
  readonly #ports: LuaEnginePorts;

  constructor(ports: LuaEnginePorts) {
    this.#ports = ports;
  }

  /** The SHA-1 that names a script, as 40 lowercase hex digits. */
  shaOf(source: Uint8Array): string {
    return Buffer.from(this.#ports.crypto.sha1(source)).toString('hex');
  }

  /** @throws CompileError */
  compile(_source: Uint8Array): Script {
    throw new CompileError('ERR scripts are not supported');
  }

  /** @throws whatever `request.call` throws. */
  run(_script: Script, _request: RunRequest): RunResult {
    return { outcome: 'raised', reply: { type: 'error', text: 'ERR scripts are not supported' }, steps: 0 };
  }
}
