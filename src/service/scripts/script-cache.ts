/**
 * The scripts that a node knows, by SHA-1. Each of two pools drops its least recently used scripts, so an
 * application that generates scripts for EVAL cannot evict those that another has loaded.
 */
import { RecencyMap } from '../../base/recency-map.ts';
import type { Script } from '../../scripting/script.ts';

export const SCRIPT_BYTES_MAX = 1024 * 1024;
/** The limits of each pool. */
export const POOL_SCRIPTS_MAX = 5000;
export const POOL_BYTES_MAX = 16 * 1024 * 1024;

/** `loaded`: by SCRIPT LOAD, or fetched from a peer. `evaluated`: only sent with EVAL. */
export type PoolName = 'loaded' | 'evaluated';

/** A script from a peer is compiled when it first runs, so that a node that runs none never loads the engine. */
export type CachedScript = Script | Pick<Script, 'sha' | 'source'>;

class Pool {
  readonly scripts = new RecencyMap<string, CachedScript>();
  bytes = 0;

  use(sha: string): CachedScript | undefined {
    const script = this.scripts.get(sha);
    if (script !== undefined) this.scripts.set(sha, script);
    return script;
  }

  delete(sha: string): void {
    this.bytes -= this.scripts.get(sha)?.source.length ?? 0;
    this.scripts.delete(sha);
  }
}

export class ScriptCache {
  /** Scripts dropped for lack of room, since the node started. */
  evictions = 0;
  /** How often the cache has been flushed. */
  generation = 0;
  #pools = { loaded: new Pool(), evaluated: new Pool() };

  get count(): number {
    return this.#pools.loaded.scripts.size + this.#pools.evaluated.scripts.size;
  }

  get bytes(): number {
    return this.#pools.loaded.bytes + this.#pools.evaluated.bytes;
  }

  /** Counts as a use. @param sha in lower case. */
  get(sha: string): CachedScript | undefined {
    return this.#pools.loaded.use(sha) ?? this.#pools.evaluated.use(sha);
  }

  /** Does not count as a use. */
  sourceOf(sha: string): Uint8Array | undefined {
    return (this.#pools.loaded.scripts.get(sha) ?? this.#pools.evaluated.scripts.get(sha))?.source;
  }

  /** @param script of at most {@link SCRIPT_BYTES_MAX} bytes. */
  add(script: CachedScript, name: PoolName): void {
    const { sha, source } = script;
    if (this.#pools.loaded.use(sha) !== undefined) return;
    this.#pools.evaluated.delete(sha);
    const pool = this.#pools[name];
    pool.scripts.set(sha, script);
    pool.bytes += source.length;
    while (pool.scripts.size > POOL_SCRIPTS_MAX || pool.bytes > POOL_BYTES_MAX) {
      pool.delete(pool.scripts.oldest!.key);
      this.evictions++;
    }
  }

  /** Replaces the cached form of a script, if it is still there. */
  update(script: Script): void {
    for (const { scripts } of Object.values(this.#pools))
      if (scripts.has(script.sha)) scripts.set(script.sha, script);
  }

  flush(): void {
    this.#pools = { loaded: new Pool(), evaluated: new Pool() };
    this.generation++;
  }
}
