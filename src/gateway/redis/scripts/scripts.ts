/** A node's scripting services: the engine, the cache that it shares with its peers, and the pacers. */
import { copyBytes } from '../../../base/bytes.js';
import type { Clock } from '../../../ports/clock.js';
import type { LuaEngine } from '../../../scripting/lua-engine.js';
import { CompileError, type Script } from '../../../scripting/script.js';
import { ReplyError } from '../errors.js';
import { CompilePacer } from './compile-pacer.js';
import { type CachedScript, SCRIPT_BYTES_MAX } from './script-cache.js';
import { ScriptPacer } from './script-pacer.js';
import { SharedScripts, type SharedScriptsOptions } from './shared-scripts.js';

export const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';
const TOO_LARGE = `ERR the script is over the limit of ${SCRIPT_BYTES_MAX} bytes; pass its data as arguments`;

export class Scripts {
  readonly engine: LuaEngine;
  readonly shared: SharedScripts;
  readonly pacer: ScriptPacer;
  readonly #compilePacer: CompilePacer;

  constructor(engine: LuaEngine, clock: Clock, peers: SharedScriptsOptions['peers']) {
    this.engine = engine;
    this.shared = new SharedScripts({ peers, shaOf: (source) => engine.shaOf(source) });
    this.pacer = new ScriptPacer(clock);
    this.#compilePacer = new CompilePacer(clock);
  }

  /**
   * Compiles and caches a script, unless this node has it.
   * @param source not used after the call.
   * @throws ReplyError
   */
  fromSource(source: Uint8Array): Script | Promise<Script> {
    if (source.length > SCRIPT_BYTES_MAX) throw new ReplyError(TOO_LARGE);
    const { cache } = this.shared;
    const cached = cache.get(this.engine.shaOf(source));
    if (cached !== undefined) return this.#compiled(cached);
    return this.#compile(copyBytes(source), (script) => cache.add(script, 'evaluated'));
  }

  /** @param sha in lower case. @throws ReplyError */
  fromSha(sha: string): Script | Promise<Script> {
    const cached = this.shared.cache.get(sha);
    if (cached !== undefined) return this.#compiled(cached);
    return this.shared.find(sha).then((found) => {
      if (found === undefined) throw new ReplyError(NO_SCRIPT);
      return this.#compiled(found);
    });
  }

  #compiled(cached: CachedScript): Script | Promise<Script> {
    if ('flags' in cached) return cached;
    return this.#compile(cached.source, (script) => this.shared.cache.update(script));
  }

  #compile(source: Uint8Array, keep: (script: Script) => void): Script | Promise<Script> {
    const compile = (): Script => {
      try {
        const script = this.engine.compile(source);
        keep(script);
        return script;
      } catch (error) {
        throw error instanceof CompileError ? new ReplyError(error.message) : error;
      }
    };
    return this.#compilePacer.admit(source.length)?.then(compile) ?? compile();
  }
}
