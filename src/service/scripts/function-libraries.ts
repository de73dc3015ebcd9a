/**
 * This node's copy of the cluster's function libraries. A change returns once the live members have read it, so a call needs no read of its
 * own. A member can miss that request, and therefore uses a copy only while it is recent.
 */
import { equalBytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Executor } from '../execution/executor.ts';
import type { RecordSync } from '../system/record-sync.ts';
import { SystemRecord } from '../system/system-record.ts';
import { type FunctionLibrary, LIBRARIES, LibrarySet } from './library-record.ts';

/** `cli/docs/functions.md` states this time. */
export const COPY_AGE_MS_MAX = 2000;

export class FunctionLibraries {
  readonly #record: SystemRecord<LibrarySet>;
  readonly #sync: RecordSync;
  readonly #clock: Clock;
  #refreshedMs = Number.NEGATIVE_INFINITY;

  constructor(executor: Executor, sync: RecordSync) {
    this.#record = new SystemRecord(LIBRARIES, executor, () => {});
    this.#sync = sync;
    this.#clock = executor.clock;
    sync.follow(this.#record);
  }

  /** Undefined if the copy is too old. It is refreshed halfway, so that steady calls never wait. */
  recent(): LibrarySet | undefined {
    const { loadedAtMs, value } = this.#record;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - loadedAtMs >= COPY_AGE_MS_MAX) return undefined;
    if (nowMs - Math.max(loadedAtMs, this.#refreshedMs) >= COPY_AGE_MS_MAX / 2) {
      this.#refreshedMs = nowMs;
      this.#record.load().catch(() => {});
    }
    return value;
  }

  /** With every change that was acknowledged before the call. @throws KvError */
  async current(): Promise<LibrarySet> {
    await this.#record.load();
    return this.#record.value;
  }

  /**
   * Like all changes, it throws a KvError, which may be indeterminate.
   * @param isIdempotent whether it succeeds if the same change has been made already.
   */
  add(library: FunctionLibrary, replaces: boolean, isIdempotent = false): Promise<void> {
    return this.#change((set) => {
      if (isIdempotent && contains(set, library)) return set;
      if (set.byName.has(library.name) && !replaces)
        throw definite('BAD_REQUEST', `Library '${library.name}' already exists`);
      const taken = set.conflictWith(library);
      if (taken !== undefined) throw definite('BAD_REQUEST', `Function ${taken.name} already exists`);
      // Applications load their libraries at each start.
      return contains(set, library) ? set : new LibrarySet([...set.all, library]);
    });
  }

  delete(name: string, isIdempotent = false): Promise<void> {
    return this.#change((set) => {
      if (isIdempotent && !set.byName.has(name)) return set;
      if (!set.byName.has(name)) throw definite('BAD_REQUEST', 'Library not found');
      return new LibrarySet(set.all.filter((library) => library.name !== name));
    });
  }

  flush(): Promise<void> {
    return this.#change((set) => (set.byName.size === 0 ? set : new LibrarySet()));
  }

  /**
   * Adds the libraries of a backup's record, except those with a function that another library has.
   * @param overwrite whether they replace libraries of the same names.
   */
  async restore(record: Uint8Array, overwrite: boolean): Promise<Record<'restored' | 'skipped', string[]>> {
    const saved = LIBRARIES.decode(record);
    let skipped = new Set<string>();
    await this.#change((set) => {
      skipped = skippedOf(saved, set, overwrite);
      const added = saved.all.filter((library) => !skipped.has(library.name) && !contains(set, library));
      return added.length === 0 ? set : new LibrarySet([...set.all, ...added]);
    });
    return { restored: [...saved.byName.keys()].filter((name) => !skipped.has(name)), skipped: [...skipped] };
  }

  async #change(change: (set: LibrarySet) => LibrarySet): Promise<void> {
    await this.#record.update(change);
    await this.#sync.announce(this.#record);
  }
}

function contains(set: LibrarySet, { name, source }: FunctionLibrary): boolean {
  const found = set.byName.get(name);
  return found !== undefined && equalBytes(found.source, source);
}

/** The names of the saved libraries that conflict with one that stays. Each leaves its present version in place, which may exclude more. */
function skippedOf(saved: LibrarySet, present: LibrarySet, overwrite: boolean): Set<string> {
  const mayReplace = (library: FunctionLibrary) =>
    overwrite ? saved.byName.has(library.name) : contains(saved, library);
  const staying = new Set(present.all.filter((library) => !mayReplace(library)).map(({ name }) => name));
  for (const name of staying)
    for (const entry of present.byName.get(name)?.functions ?? [])
      staying.add(saved.functionNamed(entry.name)?.library.name ?? name);
  return new Set([...staying].filter((name) => saved.byName.has(name)));
}
