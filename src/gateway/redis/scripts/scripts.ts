/** A node's scripting services: the engine, and the cache that it shares with its peers. */
import { copyBytes } from '../../../base/bytes.js';
import { POSTPONED, Ticket, type WorkBudget } from '../../../scheduling/work-budget.js';
import { SCRIPT_STEPS_MAX } from '../../../scripting/limits.js';
import type { LuaEngine } from '../../../scripting/lua-engine.js';
import { CompileError, type Script } from '../../../scripting/script.js';
import { type CachedScript, SCRIPT_BYTES_MAX } from '../../../service/scripts/script-cache.js';
import { SharedScripts, type SharedScriptsOptions } from '../../../service/scripts/shared-scripts.js';
import { ReplyError } from '../errors.js';
import { LuaSteps } from './lua-steps.js';

export const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';
const TOO_LARGE = `ERR the script is over the limit of ${SCRIPT_BYTES_MAX} bytes; pass its data as arguments`;
/** The cost of preparing the interpreter for a compilation, and of keeping its result. */
const COMPILE_STEPS = 10_000;

export class Scripts {
  readonly engine: LuaEngine;
  readonly shared: SharedScripts;
  readonly #work: WorkBudget;

  constructor(engine: LuaEngine, work: WorkBudget, cluster: Omit<SharedScriptsOptions, 'shaOf'>) {
    this.engine = engine;
    this.shared = new SharedScripts({ ...cluster, shaOf: (source) => engine.shaOf(source) });
    this.#work = work;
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

  /** A compilation takes turns like a run, because the parser too can take the whole limit. */
  #compile(source: Uint8Array, keep: (script: Script) => void): Script | Promise<Script> {
    const compile = (): Script => {
      const lua = new LuaSteps();
      let steps = COMPILE_STEPS;
      const spend = (more: number): void => {
        steps += more;
      };
      try {
        const script = this.engine.compile(source, {
          stepsMax: Math.min(SCRIPT_STEPS_MAX, lua.stepsMax),
          spend,
        });
        keep(script);
        return script;
      } catch (error) {
        throw error instanceof CompileError ? new ReplyError(error.message) : error;
      } finally {
        lua.spend(steps);
      }
    };
    const ticket = new Ticket('transaction');
    const script = this.#work.attempt(ticket, compile);
    return script === POSTPONED ? this.#work.run(compile, ticket) : script;
  }
}
