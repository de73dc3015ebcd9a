/**
 * Follows one key or prefix for all its watchers on this node (`src/docs/notify.md`). Notifications, listings and expiry
 * timers only say which keys to read. Every state in the log is the result of a majority read.
 *
 * A *round* reads the whole target again. One follows every gap in the subscriptions. A new watcher waits for a
 * round, or for a *catch-up*, which brings a prefix without a gap up to date from its notifications alone.
 */

import { latin1Bytes } from '../../../base/bytes.ts';
import { definite, type KvError } from '../../../base/errors.ts';
import type { Target } from '../../../base/target-index.ts';
import {
  copyValue,
  typeOf,
  type Value,
  type ValueType,
  withoutContents,
} from '../../../collections/collection.ts';
import { wakeMsOf } from '../../../ops/field-expiry.ts';
import type { FoundKey } from '../../../ops/key-view.ts';
import type { PageReader } from '../../../replication/pages/page-scope.ts';
import { clientGoneError } from '../../../scheduling/memory/account.ts';
import {
  flatten,
  needsFlattening,
  sentBytesOf,
  type WholeValueParts,
} from '../../../service/reads/whole-values.ts';
import type { Transactions } from '../../../transactions/transactions.ts';
import { isAbove, NO_VERSION, type Version } from '../../../version/version.ts';
import type { Subscriptions, TargetListener } from '../changes/subscriptions.ts';
import type { Expiries } from './expiries.ts';
import { type KeyReader, KeyReads, type ReadState, type ReadTurns } from './key-reads.ts';
import { FAILING_MS_MAX, FEED_BYTES, type WatchLimits } from './limits.ts';
import type { Lister } from './lister.ts';
import { Entry, StateLog } from './state-log.ts';
import type { ValueCache } from './value-cache.ts';
import type { Watcher, WatchSource } from './watcher.ts';

/** What the feeds of a node share. */
export interface FeedContext extends WholeValueParts {
  readonly limits: WatchLimits;
  readonly transactions: Pick<Transactions, 'read'>;
  readonly subscriptions: Pick<Subscriptions, 'flush'>;
  readonly turns: ReadTurns;
  readonly lister: Lister;
  readonly expiries: Expiries;
  readonly values: ValueCache;
  readonly nextTick: () => Promise<void>;
  /** The feed has lost its last watcher, and has closed. */
  readonly onClosed: (feed: Feed) => void;
}

const OUTLINES = new Map<ValueType, Value>();

export class Feed implements TargetListener, KeyReader, PageReader, WatchSource {
  readonly target: Target;
  readonly log = new StateLog();
  readonly #context: FeedContext;
  readonly #reads: KeyReads;
  readonly #watchers = new Set<Watcher>();
  /** The watchers that have not started yet. */
  readonly #joining = new Set<Watcher>();
  #valueWatchers = 0;
  #isSyncing = false;
  #needsRound = false;
  #needsCatchUp = false;
  #isClosed = false;
  readonly #onExpired = (key: string): void => this.#reads.request(key);

  constructor(target: Target, context: FeedContext) {
    this.target = target;
    this.#context = context;
    this.#reads = new KeyReads(this, context.turns);
  }

  /** The estimated memory, without values. */
  get bytes(): number {
    return FEED_BYTES + this.target.text.length + this.log.bytes + this.#reads.bytes;
  }

  /** The watcher starts after the next gap or {@link catchUp}. */
  join(watcher: Watcher): void {
    this.#watchers.add(watcher);
    this.#joining.add(watcher);
    if (watcher.wantsValues) this.#valueWatchers++;
  }

  /** Starts the new watchers of a prefix, without a scan unless there is a gap. */
  catchUp(): void {
    this.#needsCatchUp = true;
    if (!this.#isSyncing) void this.#sync();
  }

  leave(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#joining.delete(watcher);
    if (watcher.wantsValues) this.#valueWatchers--;
    if (this.#watchers.size > 0) return;
    this.#isClosed = true;
    this.#reads.close();
    for (const entry of this.log.entries()) {
      this.#context.expiries.delete(entry);
      this.#context.values.delete(entry);
    }
    this.#context.onClosed(this);
  }

  end(error: KvError): void {
    for (const watcher of [...this.#watchers]) watcher.end(error);
  }

  onTick(): void {
    this.#reads.onTick();
    for (const watcher of this.#watchers) watcher.checkAccess();
  }

  onStored(key: string, version: Version): void {
    const entry = this.log.get(key);
    if (entry !== undefined && !isAbove(version, entry.highest)) return;
    if (this.#reads.waiting < this.#context.limits.unreadMax) this.#reads.request(key, version);
    else this.onGap();
  }

  onGap(): void {
    this.#needsRound = true;
    if (!this.#isSyncing) void this.#sync();
  }

  /** The cause is left out, because it may name a key that a watcher must not see. */
  onUnreadable({ code }: KvError): void {
    const cause = `this node has been unable to read the watched keys for ${FAILING_MS_MAX / 1000} s (${code})`;
    this.end(definite('QUORUM_UNAVAILABLE', `${cause}; try another node`));
  }

  fetchValue({ key }: Entry): boolean {
    if (this.#reads.has(key)) return false;
    this.#reads.request(key);
    return true;
  }

  async read(key: string): Promise<ReadState> {
    const stored = latin1Bytes(key);
    const state = await this.#context.transactions.read(stored, (found) => this.#copyOf(found));
    return needsFlattening(state.value)
      ? { ...state, value: await flatten(this.#context, stored, state.value, this) }
      : state;
  }

  /** Ends the read of a large value with the last watcher. */
  requireClient(): void {
    if (this.#isClosed) throw clientGoneError();
  }

  #copyOf(found: FoundKey): ReadState {
    const { version, expiryMs, value } = found;
    return {
      version,
      expiryMs,
      wakeMs: wakeMsOf(found),
      outline: value && outlineOf(value),
      value: value && this.#valueWatchers > 0 ? copyValue(value) : undefined,
      valueBytes: value === undefined ? 0 : sentBytesOf(value),
    };
  }

  onRead(key: string, state: ReadState): void {
    const { expiries, values } = this.#context;
    const entry = this.log.get(key) ?? new Entry(key);
    if (this.#isChange(entry, state)) {
      values.delete(entry);
      this.#publish(entry, state);
    } else if (state.outline === undefined) return;
    // A lease's renewal changes only the expiry, and is no event.
    entry.expiryMs = state.expiryMs;
    if (state.value !== undefined) values.set(entry, state.value);
    expiries.set(entry, state.wakeMs, this.#onExpired);
    const reachedSeq = this.#deliver();
    if (entry.seq <= reachedSeq) values.delete(entry);
  }

  #isChange(entry: Entry, { version, outline }: ReadState): boolean {
    if ((outline === undefined) !== (entry.outline === undefined)) return true;
    if (outline !== undefined) return isAbove(version, entry.highest) || isAbove(entry.highest, version);
    // The watcher of a key learns that it was created and deleted in between: it may be waiting for a lock.
    return !this.target.isPrefix && (entry.seq === 0 || isAbove(version, entry.highest));
  }

  #publish(entry: Entry, { version, outline, valueBytes }: ReadState): void {
    const isNewer = isAbove(version, entry.highest);
    // A value can go back only if the cluster has lost data. The tombstone of an absent key may have been collected.
    if (!isNewer && outline !== undefined) this.log.invalidate();
    if (isNewer || outline !== undefined) entry.highest = version;
    entry.version = isNewer || outline !== undefined ? version : NO_VERSION;
    entry.outline = outline;
    entry.valueBytes = valueBytes;
    this.log.append(entry);
  }

  /** @returns the position up to which every watcher has received the log. */
  #deliver(): number {
    let [reachedSeq, followedSeq] = [this.log.lastSeq, this.log.lastSeq];
    for (const watcher of this.#watchers) {
      watcher.deliver();
      reachedSeq = Math.min(reachedSeq, watcher.isFollowing ? watcher.seq : 0);
      followedSeq = Math.min(followedSeq, watcher.seq);
    }
    if (this.target.isPrefix) this.log.trim(followedSeq, this.#context.limits.deletesMax);
    return reachedSeq;
  }

  /** Runs rounds and catch-ups, one at a time. Each starts the watchers that joined before it began. */
  async #sync(): Promise<void> {
    this.#isSyncing = true;
    while ((this.#needsRound || this.#needsCatchUp) && !this.#isClosed) {
      const [isRound, joining] = [this.#needsRound, [...this.#joining]];
      [this.#needsRound, this.#needsCatchUp] = [false, false];
      if (isRound) await (this.target.isPrefix ? this.#list() : this.#reads.refresh(this.target.text));
      else if (!(await this.#readNotified())) continue;
      for (const watcher of joining) if (this.#joining.delete(watcher)) watcher.start();
      if (this.target.isPrefix && this.#needsRound && this.#joining.size === 0)
        await this.#context.nextTick();
    }
    this.#isSyncing = false;
  }

  /** Reads the keys that have changed or expired so far. @returns false if there is a gap, so that a round follows. */
  async #readNotified(): Promise<boolean> {
    const { subscriptions, expiries } = this.#context;
    if (!(await subscriptions.flush(this.target)) || this.#needsRound) return false;
    expiries.reportDue();
    await Promise.all(this.#reads.keys().map((key) => this.#reads.refresh(key)));
    return true;
  }

  /** Reads the keys whose listed version differs from the known one, and the known keys that are not listed. */
  async #list(): Promise<void> {
    const { target } = this;
    const unlisted = new Set(this.log.entries());
    const reads: Promise<void>[] = [];
    const onKey = (key: string, version: Version | undefined): Promise<void> | undefined => {
      const entry = this.log.get(key);
      if (entry !== undefined) unlisted.delete(entry);
      const isKnown = entry?.highest.time === version?.time && entry?.highest.node === version?.node;
      if (this.#isClosed || (entry !== undefined && isKnown)) return undefined;
      reads.push(this.#reads.refresh(key));
      return reads.at(-1);
    };
    const error = await new Promise<KvError | undefined>((onEnd) =>
      this.#context.lister.add({ target, isWanted: () => !this.#isClosed, onKey, onEnd }),
    );
    if (error !== undefined) return this.onUnreadable(error);
    for (const { key, outline } of unlisted) if (outline !== undefined) reads.push(this.#reads.refresh(key));
    for (const read of reads) await read;
  }
}

/** One for each type. */
function outlineOf(value: Value): Value {
  const type = typeOf(value);
  if (!OUTLINES.has(type)) OUTLINES.set(type, withoutContents(value));
  return OUTLINES.get(type)!;
}
