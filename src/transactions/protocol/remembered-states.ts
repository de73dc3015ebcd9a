/** The last committed states that this node has seen of keys that it does not store. Another node may have changed them since. */
import { latin1 } from '../../base/bytes.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import { decodeValue, isCollection, isPaged, recordBytesOf } from '../../collections/collection.ts';
import type { FoundKey, KeyState } from '../../ops/key-view.ts';
import type { MemoryLedger } from '../../scheduling/memory/ledger.ts';
import type { Version } from '../../version/version.ts';
import { entryBytesOf } from '../pages/sizes.ts';

type Budget = Pick<MemoryLedger, 'limitBytes' | 'usedBytes'>;

const BYTES_MAX = 4 * 1024 * 1024;
const BUDGET_SHARE = 1 / 32;
/** One large value must not displace all others. */
const ENTRY_SHARE = 1 / 8;

interface Contents {
  /** Of a paged collection, the root. */
  readonly bytes: Uint8Array | undefined;
  readonly holdsCollection: boolean;
  readonly expiryMs: number;
}

export class RememberedStates {
  /** By key in Latin-1. */
  readonly #entries = new RecencyMap<string, { readonly contents: Contents; readonly version: Version }>();
  readonly #budget: Budget;
  readonly #bytesMax: number;
  #bytes = 0;

  /** @param budget the memory for clients. Each change evicts the states for which requests have left no room in it. */
  constructor(budget: Budget) {
    this.#budget = budget;
    this.#bytesMax = Math.min(BYTES_MAX, budget.limitBytes * BUDGET_SHARE);
  }

  get(key: Uint8Array): FoundKey | undefined {
    const entry = this.#entries.get(latin1(key));
    if (entry === undefined) return undefined;
    const { bytes, holdsCollection, expiryMs } = entry.contents;
    return { value: bytes && decodeValue(bytes, holdsCollection), expiryMs, version: entry.version };
  }

  /** @param state as a replica has returned it. */
  set(name: string, state: FoundKey): void {
    this.#put(name, this.#copy(name, state), state.version);
  }

  /** Keeps a remembered key current across this node's own updates. @returns what to call once `next` is committed. */
  onProposal(key: Uint8Array, found: FoundKey, next: KeyState | undefined) {
    if (this.#entries.size === 0 || next === undefined || next.isProvisional === true) return undefined;
    const name = latin1(key);
    if (!this.#entries.has(name)) return undefined;
    // Only a release writes a tree that has its root already.
    const contents = isPaged(next.value) && found.isProvisional !== true ? undefined : this.#copy(name, next);
    return (version: Version) => this.#put(name, contents, version);
  }

  /** Undefined if the state is too large. */
  #copy(name: string, { value, expiryMs }: KeyState): Contents | undefined {
    const bytes = value && recordBytesOf(value);
    if (entryBytesOf(name, bytes) > this.#bytesMax * ENTRY_SHARE) return undefined;
    return { bytes: bytes && new Uint8Array(bytes), holdsCollection: isCollection(value), expiryMs };
  }

  #put(name: string, contents: Contents | undefined, version: Version): void {
    const entries = this.#entries;
    this.#bytes -= this.#bytesOf(name);
    if (contents === undefined) entries.delete(name);
    else entries.set(name, { contents, version: { time: version.time, node: version.node } });
    this.#bytes += this.#bytesOf(name);
    const room = Math.min(this.#bytesMax, this.#budget.limitBytes - this.#budget.usedBytes);
    for (let oldest = entries.oldest; oldest !== undefined && this.#bytes > room; oldest = oldest.newer) {
      this.#bytes -= this.#bytesOf(oldest.key);
      entries.delete(oldest.key);
    }
  }

  #bytesOf(name: string): number {
    const entry = this.#entries.get(name);
    return entry === undefined ? 0 : entryBytesOf(name, entry.contents.bytes);
  }
}
