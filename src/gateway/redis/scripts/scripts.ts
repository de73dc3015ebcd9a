/** A node's scripting services: the engine, the cache that it shares with its peers, and the pacer. */
import { copyBytes } from '../../../base/bytes.js';
import type { Clock } from '../../../ports/clock.js';
import type { LuaEngine } from '../../../scripting/lua-engine.js';
import { CompileError, type Script } from '../../../scripting/script.js';
import { ReplyError } from '../errors.js';
import { type CachedScript, SCRIPT_BYTES_MAX } from './script-cache.js';
import { ScriptPacer, type Ticket } from './script-pacer.js';
import { SharedScripts, type SharedScriptsOptions } from './shared-scripts.js';

export const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';
const TOO_LARGE = `ERR the script is over the limit of ${SCRIPT_BYTES_MAX} bytes; pass its data as arguments`;
/** The cost of preparing the interpreter for a compilation, and of keeping its result. */
const COMPILE_STEPS = 10_000;

export class Scripts {
  readonly engine: LuaEngine;
  readonly shared: SharedScripts;
  readonly pacer: ScriptPacer;
  readonly #clock: Clock;

  constructor(engine: LuaEngine, clock: Clock, peers: SharedScriptsOptions['peers']) {
    this.engine = engine;
    this.shared = new SharedScripts({ peers, shaOf: (source) => engine.shaOf(source) });
    this.pacer = new ScriptPacer(clock);
    this.#clock = clock;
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

  /** The pacer treats a compilation like a run, because the parser too can take the whole limit. */
  #compile(
    source: Uint8Array,
    keep: (script: Script) => void,
    ticket: Ticket = { isLong: false },
  ): Script | Promise<Script> {
    let postponed: Promise<unknown> | undefined;
    const attempt = {
      postpone: (until?: Promise<unknown>) => {
        postponed = until ?? new Promise<void>((resolve) => void this.#clock.defer(resolve));
      },
    };
    const allowance = this.pacer.admit(attempt, ticket);
    if (allowance !== undefined) {
      try {
        const spend = (steps: number) => this.pacer.charge(allowance, steps);
        const script = this.engine.compile(source, { stepsMax: allowance.stepsLeft, spend });
        keep(script);
        return script;
      } catch (error) {
        if (!(error instanceof CompileError)) throw error;
        if (!allowance.isTrial || allowance.stepsLeft > 0) throw new ReplyError(error.message);
        this.pacer.enqueue(attempt, allowance);
      } finally {
        this.pacer.charge(allowance, COMPILE_STEPS);
      }
    }
    return postponed!.then(() => this.#compile(source, keep, ticket));
  }
}
