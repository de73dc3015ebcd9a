/**
 * The lookups of scripts that a connection has begun since it last received input. Every request that it has then was sent before they
 * began, so their results hold for all of them. A pipeline of EVALSHA thus asks the peers once.
 */
import type { CachedScript } from '../../../service/scripts/script-cache.ts';
import type { SharedScripts } from '../../../service/scripts/shared-scripts.ts';

const LOOKUPS_MAX = 64;

export class ScriptLookups {
  /** By SHA. Only those that are running, or have found nothing. */
  #lookups: Map<string, Promise<CachedScript | undefined>> | undefined;

  onInput(): void {
    this.#lookups = undefined;
  }

  find(shared: SharedScripts, sha: string): Promise<CachedScript | undefined> {
    this.#lookups ??= new Map();
    const lookups = this.#lookups;
    const earlier = lookups.get(sha);
    if (earlier !== undefined) return earlier;
    const lookup = shared.find(sha).then((found) => {
      if (found !== undefined) lookups.delete(sha);
      return found;
    });
    if (lookups.size < LOOKUPS_MAX) lookups.set(sha, lookup);
    return lookup;
  }
}
