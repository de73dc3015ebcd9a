/**
 * Reports every changed key under some prefixes, in all databases (`src/docs/notify.md`). It remembers only the versions that it
 * has reported recently, to filter the notifications of further replicas. Forgetting one costs at most another report.
 */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { DATABASE_COUNT, storedKey } from '../../../base/databases.ts';
import { definite } from '../../../base/errors.ts';
import { RecencyMap } from '../../../base/recency-map.ts';
import { type Target, TargetIndex } from '../../../base/target-index.ts';
import { UNKNOWN_VERSION } from '../../../ops/key-view.ts';
import { pause, within } from '../../../ports/pause.ts';
import type { OwnWrite } from '../../../service/observer/observed.ts';
import { isAbove, type Version } from '../../../version/version.ts';
import { CheckedKey, type CheckOwner, Checks } from './checks.ts';
import {
  ENTRY_BYTES,
  HOLDER_BYTES,
  PREFIXES_SHARE,
  RECENT_SHARE,
  SYNC_MS_MAX,
  SYNC_RETRY_MS,
  TARGET_BYTES,
} from './limits.ts';
import type { Cache, TrackingParts } from './parts.ts';

interface Prefix {
  readonly caches: Set<Cache>;
  /** One for each database. */
  readonly targets: readonly Target[];
  /** Each target that has not had its first gap, with a function that ends the wait for it. */
  readonly starting: Map<Target, () => void>;
  started?: Promise<unknown>;
}

export class Broadcasts implements CheckOwner<CheckedKey> {
  readonly #parts: TrackingParts;
  readonly #checks: Checks<CheckedKey>;
  readonly #prefixes = new Map<string, Prefix>();
  readonly #index = new TargetIndex<Prefix>();
  readonly #recent = new RecencyMap<string, CheckedKey>();
  /** One event is a gap of many targets, and resets each client once. */
  readonly #gaps = new Set<Prefix>();
  readonly #bytes = { prefixes: 0, recent: 0 };

  constructor(parts: TrackingParts) {
    this.#parts = parts;
    this.#checks = new Checks(parts, this);
  }

  /** The number of distinct prefixes. */
  get size(): number {
    return this.#prefixes.size;
  }

  /** @throws KvError if a client cannot {@link add} these prefixes. */
  requireRoom(texts: readonly string[]): void {
    const bytes = texts.reduce(
      (sum, text) => sum + HOLDER_BYTES + (this.#prefixes.has(text) ? 0 : bytesOf(text)),
      0,
    );
    if (this.#bytes.prefixes + bytes > this.#parts.memory.ledger.limitBytes * PREFIXES_SHARE)
      throw definite(
        'BUSY',
        'this node has no memory for more tracking prefixes; use fewer, or raise --max-memory',
      );
  }

  /** Resolves once further changes will be reported. @param text a prefix of user keys in Latin-1, which is new for this client. */
  async add(cache: Cache, text: string): Promise<void> {
    const prefix = this.#prefixes.get(text) ?? this.#subscribe(text);
    prefix.caches.add(cache);
    this.#count('prefixes', HOLDER_BYTES);
    await prefix.started;
  }

  delete(cache: Cache, text: string): void {
    const prefix = this.#prefixes.get(text)!;
    prefix.caches.delete(cache);
    this.#count('prefixes', -HOLDER_BYTES);
    if (prefix.caches.size > 0) return;
    this.#prefixes.delete(text);
    this.#count('prefixes', -bytesOf(text));
    for (const target of prefix.targets) {
      this.#index.delete(target, prefix);
      this.#parts.subscriptions.delete(target);
      prefix.starting.get(target)?.();
    }
    if (this.#prefixes.size === 0) for (const entry of this.#recent.values()) this.#drop(entry);
  }

  /**
   * Resolves once every write under the prefixes that has completed so far has been reported, or covered by a reset.
   * @param texts prefixes that the client has added.
   * @throws KvError after {@link SYNC_MS_MAX}, or if the client has deleted them.
   */
  async sync(cache: Cache, texts: readonly string[]): Promise<void> {
    const { clock, subscriptions } = this.#parts;
    const prefixes = texts.map((text) => this.#prefixes.get(text)!);
    const drain = subscriptions.drain(prefixes.flatMap(({ targets }) => targets));
    const deadlineMs = clock.monotonicMs() + SYNC_MS_MAX;
    const attempt = async (): Promise<boolean> => {
      await drain.advance();
      if (!drain.isComplete()) return false;
      await this.#checks.settle();
      // A member that was silent may have answered one of the checks.
      return drain.isComplete();
    };
    while (clock.monotonicMs() < deadlineMs && prefixes.every(({ caches }) => caches.has(cache))) {
      if (await within(clock, deadlineMs - clock.monotonicMs(), attempt())) return this.#reset();
      await pause(clock, SYNC_RETRY_MS);
    }
    throw definite(
      'QUORUM_TIMEOUT',
      `this node could not collect the changes from enough replicas within ${SYNC_MS_MAX / 1000} s; try again, or use another node`,
    );
  }

  /** @param silent the writer, if it does not want to hear of its own changes. */
  onOwnWrite({ key, effect, version }: OwnWrite, silent: Cache | undefined): void {
    if (this.size === 0 || this.#index.covering(latin1Bytes(key)).length === 0) return;
    if (version !== undefined) {
      const entry = this.#entryOf(key);
      if (!isAbove(version, entry.version)) return;
      entry.version = version;
      // Only a check learns the expiry.
      entry.expiryMs = 0;
      this.#checks.request(entry);
    }
    // A partial change may build on another client's write, which this report then stands for too.
    this.#report(key, effect === 'replaced' ? silent : undefined);
    this.#evict();
  }

  onStored(key: string, version?: Version): void {
    this.#checks.request(this.#entryOf(key), version);
    this.#evict();
  }

  onGap(prefix: Prefix): void {
    if (this.#gaps.size === 0) this.#parts.clock.defer(() => this.#reset());
    this.#gaps.add(prefix);
  }

  onExpired(key: string): void {
    this.onStored(key);
  }

  onChecked(entry: CheckedKey, version: Version, isRenewed: boolean): void {
    // A missing record never counts as reported: the key may have been written during a gap, and evicted and collected since.
    if (version.time === 0 || isAbove(version, entry.version)) entry.version = version;
    else if (!isRenewed) return;
    this.#report(entry.key);
  }

  onUnchecked(entry: CheckedKey): void {
    this.#drop(entry);
    this.#report(entry.key);
  }

  onTick(nowMs: number): void {
    this.#checks.onTick(nowMs);
  }

  #subscribe(text: string): Prefix {
    const targets = Array.from({ length: DATABASE_COUNT }, (_, database) => ({
      text: latin1(storedKey(database, latin1Bytes(text))),
      isPrefix: true,
    }));
    const prefix: Prefix = { caches: new Set(), targets, starting: new Map() };
    const { starting } = prefix;
    prefix.started = Promise.all(
      targets.map((target) => new Promise<void>((resolve) => starting.set(target, resolve))),
    );
    this.#prefixes.set(text, prefix);
    this.#count('prefixes', bytesOf(text));
    for (const target of targets) {
      this.#index.add(target, prefix);
      this.#parts.subscriptions.add(target, {
        readsOnlyKeys: true,
        onStored: (key, version) => this.onStored(key, version),
        onGap: () => {
          starting.get(target)?.();
          if (!starting.delete(target)) this.onGap(prefix);
        },
      });
    }
    return prefix;
  }

  /** Sends the resets that are due, if any. */
  #reset(): void {
    const all = new Set([...this.#gaps].flatMap(({ caches }) => [...caches]));
    this.#gaps.clear();
    for (const cache of all) cache.invalidateAll();
  }

  #report(key: string, silent?: Cache): void {
    for (const { caches } of [...this.#index.covering(latin1Bytes(key))])
      for (const cache of caches) if (cache !== silent) cache.invalidate(key);
  }

  #entryOf(key: string): CheckedKey {
    let entry = this.#recent.get(key);
    if (entry === undefined) {
      entry = new CheckedKey(key, UNKNOWN_VERSION);
      this.#count('recent', ENTRY_BYTES + key.length);
    }
    this.#recent.set(key, entry);
    return entry;
  }

  #evict(): void {
    while (this.#bytes.recent > this.#parts.memory.ledger.limitBytes * RECENT_SHARE) {
      const entry = this.#recent.oldest!.value;
      if (entry.state === 'idle') this.#drop(entry);
      else this.onUnchecked(entry);
    }
  }

  #drop(entry: CheckedKey): void {
    this.#recent.delete(entry.key);
    this.#checks.drop(entry);
    this.#count('recent', -ENTRY_BYTES - entry.key.length);
  }

  #count(kind: 'prefixes' | 'recent', bytes: number): void {
    this.#bytes[kind] += bytes;
    this.#parts.memory.addTracked(bytes);
  }
}

function bytesOf(prefix: string): number {
  return DATABASE_COUNT * (TARGET_BYTES + prefix.length);
}
