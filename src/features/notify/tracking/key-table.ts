/** The keys that this node's clients have cached, each with the version that they read (`src/docs/notify.md`). */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { databaseOf, storedKey } from '../../../base/databases.ts';
import { RecencyMap } from '../../../base/recency-map.ts';
import type { Target } from '../../../base/target-index.ts';
import { UNKNOWN_VERSION } from '../../../ops/key-view.ts';
import type { OwnWrite } from '../../../service/observer/observed.ts';
import { isSameSeen, type Seen } from '../../../service/observer/seen.ts';
import { isSameVersion, type Version } from '../../../version/version.ts';
import { CheckedKey, type CheckOwner, Checks } from './checks.ts';
import {
  ENTRY_BYTES,
  HOLDER_BYTES,
  KEY_TARGETS_MAX,
  KEY_TARGETS_SHARE,
  KEYS_PER_TURN,
  TABLE_SHARE,
  TARGET_BYTES,
} from './limits.ts';
import type { Cache, TrackingParts } from './parts.ts';

/** A subscription to one key, or to a whole database. */
interface Source extends Target {
  entries: number;
}

interface Holder {
  /** Undefined once it has been released. */
  cache: Cache | undefined;
  readonly entries: Set<Entry>;
}

class Entry extends CheckedKey {
  holders: Holder[] = [];
  source!: Source;
}

export class KeyTable implements CheckOwner<Entry> {
  /** The pairs of a key and a client. */
  items = 0;
  readonly #parts: TrackingParts;
  readonly #checks: Checks<Entry>;
  readonly #entries = new RecencyMap<string, Entry>();
  readonly #holders = new Map<Cache, Holder>();
  /** By prefix. */
  readonly #databases = new Map<string, Source>();
  #keyTargets = 0;
  #bytes = 0;

  constructor(parts: TrackingParts) {
    this.#parts = parts;
    this.#checks = new Checks(parts, this);
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Call it once the reply has been written, so that no invalidation overtakes it. The version may be outdated or uncommitted. */
  track(cache: Cache, key: string, seen: Seen): void {
    const known = this.#entries.get(key);
    if (known !== undefined && !isSameSeen(known.contents ?? known.version, seen)) this.#invalidate(known);
    const entry = this.#entries.get(key) ?? this.#add(key, seen);
    this.#entries.set(key, entry);
    const holder = this.#holders.get(cache) ?? { cache, entries: new Set() };
    this.#holders.set(cache, holder);
    if (holder.entries.has(entry)) return;
    holder.entries.add(entry);
    // Most keys have one holder, and a push would make room for 17.
    if (entry.holders.length === 0) entry.holders = [holder];
    else entry.holders.push(holder);
    this.#countItems(1);
    while (this.#bytes > this.#parts.memory.ledger.limitBytes * TABLE_SHARE)
      this.#invalidate(this.#entries.oldest!.value);
  }

  /** Forgets the client's keys without telling it. */
  release(cache: Cache): void {
    const holder = this.#holders.get(cache);
    if (holder === undefined) return;
    this.#holders.delete(cache);
    holder.cache = undefined;
    this.#releaseSome(holder, holder.entries.values());
  }

  /** @param silent the writer, if it does not want to hear of its own changes. */
  onOwnWrite({ key, effect, version }: OwnWrite, silent: Cache | undefined): void {
    const entry = this.#entries.get(key);
    if (entry === undefined || isSameVersion(entry.version, version)) return;
    // Another client may have made the change.
    this.#invalidate(entry, effect === 'unknown' ? undefined : silent);
  }

  onStored(key: string, version?: Version): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#checks.request(entry, version);
  }

  onGap(source: Source): void {
    if (!source.isPrefix) return this.onStored(source.text);
    for (let link = this.#entries.oldest; link !== undefined; link = link.newer)
      if (link.value.source === source) this.#checks.request(link.value);
  }

  onExpired(key: string): void {
    this.onStored(key);
  }

  onChecked(entry: Entry, version: Version): void {
    if (!isSameVersion(entry.version, version)) this.#invalidate(entry);
  }

  onUnchecked(entry: Entry): void {
    this.#invalidate(entry);
  }

  onTick(nowMs: number): void {
    this.#checks.onTick(nowMs);
  }

  #add(key: string, seen: Seen): Entry {
    const entry = new Entry(key, typeof seen === 'string' ? UNKNOWN_VERSION : seen);
    if (typeof seen === 'string') entry.contents = seen;
    this.#entries.set(key, entry);
    this.#count(ENTRY_BYTES + key.length);
    const source = this.#sourceFor(key);
    entry.source = source;
    // The first gap of a new subscription requests the check.
    if (source.entries++ > 0) this.#checks.request(entry);
    else this.#subscribe(source);
    return entry;
  }

  /** A key's own subscription costs other writes nothing, but takes memory on every replica. */
  #sourceFor(key: string): Source {
    const text = latin1(storedKey(databaseOf(latin1Bytes(key)), new Uint8Array(0)));
    const affordable = (this.#parts.memory.ledger.limitBytes * KEY_TARGETS_SHARE) / TARGET_BYTES;
    if (this.#keyTargets < Math.min(affordable, KEY_TARGETS_MAX))
      return { text: key, isPrefix: false, entries: 0 };
    return this.#databases.get(text) ?? { text, isPrefix: true, entries: 0 };
  }

  #subscribe(source: Source): void {
    if (source.isPrefix) this.#databases.set(source.text, source);
    else this.#keyTargets++;
    this.#count(TARGET_BYTES);
    this.#parts.subscriptions.add(source, {
      readsOnlyKeys: true,
      onStored: (key, version) => this.onStored(key, version),
      onGap: () => this.onGap(source),
    });
  }

  #unsubscribe(source: Source): void {
    if (source.isPrefix) this.#databases.delete(source.text);
    else this.#keyTargets--;
    this.#count(-TARGET_BYTES);
    this.#parts.subscriptions.delete(source);
  }

  #invalidate(entry: Entry, silent?: Cache): void {
    const { key, holders, source } = entry;
    this.#entries.delete(key);
    this.#checks.drop(entry);
    for (const { entries } of holders) entries.delete(entry);
    this.#count(-ENTRY_BYTES - key.length);
    this.#countItems(-holders.length);
    if (--source.entries === 0) this.#unsubscribe(source);
    for (const { cache } of holders) if (cache !== silent) cache?.invalidate(key);
  }

  #releaseSome(holder: Holder, entries: Iterator<Entry, undefined>): void {
    for (let count = 0; count < KEYS_PER_TURN; count++) {
      const entry = entries.next().value;
      if (entry === undefined) return;
      entry.holders.splice(entry.holders.indexOf(holder), 1);
      this.#countItems(-1);
      if (entry.holders.length === 0) this.#invalidate(entry);
    }
    this.#parts.clock.defer(() => this.#releaseSome(holder, entries));
  }

  #countItems(change: number): void {
    this.items += change;
    this.#count(change * HOLDER_BYTES);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#parts.memory.addTracked(bytes);
  }
}
