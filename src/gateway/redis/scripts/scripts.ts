/** A node's scripting services: the engine, the cache that it shares with its peers, and the pacer. */
import type { Clock } from '../../../ports/clock.js';
import type { LuaEngine } from '../../../scripting/lua-engine.js';
import { CompileError, type Script } from '../../../scripting/script.js';
import { ReplyError } from '../errors.js';
import { type CachedScript, SCRIPT_BYTES_MAX } from './script-cache.js';
import { ScriptPacer } from './script-pacer.js';
import { SharedScripts, type SharedScriptsOptions } from './shared-scripts.js';

const TOO_LARGE = `ERR the script is over the limit of ${SCRIPT_BYTES_MAX} bytes; pass its data as arguments`;

export class Scripts {
  readonly engine: LuaEngine;
  readonly shared: SharedScripts;
  readonly pacer: ScriptPacer;

  constructor(engine: LuaEngine, clock: Clock, peers: SharedScriptsOptions['peers']) {
    this.engine = engine;
    this.shared = new SharedScripts({ peers, shaOf: (source) => engine.shaOf(source) });
    this.pacer = new ScriptPacer(clock);
  }

  /** Compiles and caches a script, unless this node has it. @throws ReplyError */
  fromSource(source: Uint8Array): Script {
    if (source.length > SCRIPT_BYTES_MAX) throw new ReplyError(TOO_LARGE);
    const { cache } = this.shared;
    const cached = cache.get(this.engine.shaOf(source));
    if (cached !== undefined) return this.compiled(cached);
    const script = this.#compile(source);
    cache.add(script, 'evaluated');
    return script;
  }

  /** @throws ReplyError */
  compiled(cached: CachedScript): Script {
    if ('flags' in cached) return cached;
    const script = this.#compile(cached.source);
    this.shared.cache.update(script);
    return script;
  }

  #compile(source: Uint8Array): Script {
    try {
      return this.engine.compile(source);
    } catch (error) {
      throw error instanceof CompileError ? new ReplyError(error.message) : error;
    }
  }
}
