/** A node's scripting services: the engine, and the cache that it shares with its peers. */

import { copyBytes } from '../../../base/bytes.ts';
import { POSTPONED, Ticket, type WorkBudget } from '../../../scheduling/work-budget.ts';
import { SCRIPT_STEPS_MAX } from '../../../scripting/limits.ts';
import type { LuaEngine } from '../../../scripting/lua-engine.ts';
import { type CompileBudget, CompileError, type Script } from '../../../scripting/script.ts';
import { parseLibraryShebang } from '../../../scripting/shebang.ts';
import type { FunctionLibrary, StoredFunction } from '../../../service/scripts/library-record.ts';
import { type CachedScript, SCRIPT_BYTES_MAX } from '../../../service/scripts/script-cache.ts';
import { SharedScripts, type SharedScriptsOptions } from '../../../service/scripts/shared-scripts.ts';
import { ReplyError } from '../errors.ts';
import { LuaSteps } from './lua-steps.ts';
import type { ScriptLookups } from './script-lookups.ts';

const TOO_LARGE = `ERR the script is over the limit of ${SCRIPT_BYTES_MAX} bytes; pass its data as arguments`;
/** The cost of preparing the interpreter for a compilation, and of keeping its result. */
const COMPILE_STEPS = 10_000;

export class MissingScript extends ReplyError {
  constructor() {
    super('NOSCRIPT No matching script. Please use EVAL.');
  }
}

export class Scripts {
  readonly engine: LuaEngine;
  readonly shared: SharedScripts;
  readonly #work: WorkBudget;
  readonly #libraryShas = new WeakMap<FunctionLibrary, string>();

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

  /** Undefined if the script is too large to run. */
  shaOf(source: Uint8Array): string | undefined {
    return source.length > SCRIPT_BYTES_MAX ? undefined : this.engine.shaOf(source);
  }

  /** @param sha in lower case. @throws ReplyError */
  fromSha(sha: string, lookups?: ScriptLookups): Script | Promise<Script> {
    const cached = this.shared.cache.get(sha);
    if (cached !== undefined) return this.#compiled(cached);
    return (lookups?.find(this.shared, sha) ?? this.shared.find(sha)).then((found) => {
      if (found === undefined) throw new MissingScript();
      return this.#compiled(found);
    });
  }

  /** Runs a library's top level to find its functions. @param given not used after the call. @throws ReplyError */
  libraryOf(given: Uint8Array): FunctionLibrary | Promise<FunctionLibrary> {
    if (given.length > SCRIPT_BYTES_MAX) throw new ReplyError(TOO_LARGE);
    const source = copyBytes(given);
    return this.#withinBudget((budget) => ({
      name: parseLibraryShebang(source).name,
      source,
      functions: this.engine.register(source, budget),
    }));
  }

  fromFunction({ name, flags, library }: StoredFunction): Script {
    const sha = this.#libraryShas.getOrInsertComputed(library, () => this.engine.shaOf(library.source));
    return { sha, source: library.source, flags: new Set(flags), functionName: name };
  }

  #compiled(cached: CachedScript): Script | Promise<Script> {
    if ('flags' in cached) return cached;
    return this.#compile(cached.source, (script) => this.shared.cache.update(script));
  }

  #compile(source: Uint8Array, keep: (script: Script) => void): Script | Promise<Script> {
    return this.#withinBudget((budget) => {
      const script = this.engine.compile(source, budget);
      keep(script);
      return script;
    });
  }

  /** A compilation takes turns like a run, because the parser too can take the whole limit. */
  #withinBudget<T>(work: (budget: CompileBudget) => T): T | Promise<T> {
    const compile = (): T => {
      const lua = new LuaSteps();
      let steps = COMPILE_STEPS;
      const spend = (more: number): void => {
        steps += more;
      };
      try {
        return work({ stepsMax: Math.min(SCRIPT_STEPS_MAX, lua.stepsMax), spend });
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
