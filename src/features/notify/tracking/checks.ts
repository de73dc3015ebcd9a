/**
 * Reads the keys that may have changed. A check only avoids a needless invalidation, so unlike a watch's read it is never
 * retried: if it fails or is late, the key counts as changed.
 */

import { latin1Bytes } from '../../../base/bytes.ts';
import { requireKvError } from '../../../base/errors.ts';
import { wakeMsOf } from '../../../ops/field-expiry.ts';
import type { Clock } from '../../../ports/clock.ts';
import { contentsOf } from '../../../service/observer/seen.ts';
import type { Transactions } from '../../../transactions/transactions.ts';
import { isAbove, type Version } from '../../../version/version.ts';
import { Expiries, type Expiring } from '../watch/expiries.ts';
import { CHECK_MS_MAX, CHECKS_IN_FLIGHT_MAX, KEYS_PER_TURN } from './limits.ts';

/** Only a read that starts later satisfies a request for this version. */
const LATEST: Version = { time: Number.POSITIVE_INFINITY, node: 0 };

export class CheckedKey implements Expiring {
  /** A stored key in Latin-1. */
  readonly key: string;
  version: Version;
  /** If the first check finds these contents, it sets the version. */
  contents: string | undefined;
  expiryMs = 0;
  heapIndex = -1;
  /** The rest belongs to {@link Checks}. */
  state: 'idle' | 'queued' | 'reading' | 'dropped' = 'idle';
  /** The highest version that was requested during the read. */
  wanted: Version | undefined;

  constructor(key: string, version: Version) {
    this.key = key;
    this.version = version;
  }
}

export interface CheckOwner<Entry> {
  /** @param isRenewed the expiry has changed under a kept version, as when a lease is renewed. */
  onChecked(entry: Entry, version: Version, isRenewed: boolean): void;
  /** The key's state is unknown. The owner must drop the entry. */
  onUnchecked(entry: Entry): void;
  onExpired(key: string): void;
}

export interface CheckParts {
  readonly clock: Clock;
  readonly transactions: Pick<Transactions, 'read'>;
}

interface Check<Entry> {
  /** Checks start in the order of their ids. */
  readonly id: number;
  readonly entry: Entry;
  /** Monotonic. */
  readonly deadlineMs: number;
  next: Check<Entry> | undefined;
}

interface Found {
  readonly version: Version;
  readonly expiryMs: number;
  readonly wakeMs: number;
  /** The record has been rewritten under its old version. */
  readonly isKept: boolean;
  readonly hasContents: boolean;
}

export class Checks<Entry extends CheckedKey> {
  readonly #parts: CheckParts;
  readonly #owner: CheckOwner<Entry>;
  readonly #expiries: Expiries;
  readonly #inFlight = new Set<Check<Entry>>();
  readonly #onExpired = (key: string): void => this.#owner.onExpired(key);
  /** Each waits for the checks up to an id. Oldest first. */
  readonly #waiters: { readonly lastId: number; readonly resolve: () => void }[] = [];
  #lastId = 0;
  #first: Check<Entry> | undefined;
  #last: Check<Entry> | undefined;
  #isScheduled = false;

  constructor(parts: CheckParts, owner: CheckOwner<Entry>) {
    this.#parts = parts;
    this.#owner = owner;
    this.#expiries = new Expiries(parts.clock);
  }

  /** @param version that of a notification. */
  request(entry: Entry, version = LATEST): void {
    if (!isAbove(version, entry.wanted ?? entry.version)) return;
    if (entry.state === 'reading') entry.wanted = version;
    if (entry.state !== 'idle') return;
    entry.state = 'queued';
    const deadlineMs = this.#parts.clock.monotonicMs() + CHECK_MS_MAX;
    const check = { id: ++this.#lastId, entry, deadlineMs, next: undefined };
    if (this.#last === undefined) this.#first = check;
    else this.#last.next = check;
    this.#last = check;
    this.#schedule();
  }

  /** Resolves once the owner has the outcome of every request so far, however many follow. */
  async settle(): Promise<void> {
    await this.#untilEnded();
    // A request during a read has caused its check only now.
    await this.#untilEnded();
  }

  drop(entry: Entry): void {
    entry.state = 'dropped';
    this.#expiries.delete(entry);
  }

  onTick(nowMs: number): void {
    for (const { entry, deadlineMs } of this.#inFlight) if (deadlineMs <= nowMs) this.#giveUp(entry);
    this.#schedule();
    this.#wakeWaiters();
  }

  /** Waits for the checks that are queued or in flight. */
  #untilEnded(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiters.push({ lastId: this.#lastId, resolve });
      this.#wakeWaiters();
    });
  }

  #wakeWaiters(): void {
    const waiters = this.#waiters;
    while (waiters.length > 0 && waiters[0]!.lastId < this.#oldestId()) waiters.shift()!.resolve();
  }

  #oldestId(): number {
    for (const { id, entry } of this.#inFlight) if (entry.state !== 'dropped') return id;
    return this.#first?.id ?? Number.POSITIVE_INFINITY;
  }

  #schedule(): void {
    if (this.#isScheduled || this.#first === undefined) return;
    this.#isScheduled = true;
    this.#parts.clock.defer(() => {
      this.#isScheduled = false;
      this.#advance();
      this.#wakeWaiters();
    });
  }

  #advance(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (let count = 0; count < KEYS_PER_TURN && this.#first !== undefined; count++) {
      const check = this.#first;
      const isWanted = check.entry.state === 'queued' && check.deadlineMs > nowMs;
      if (isWanted && this.#inFlight.size >= CHECKS_IN_FLIGHT_MAX) return;
      this.#first = check.next;
      check.next = undefined;
      if (this.#first === undefined) this.#last = undefined;
      if (isWanted) void this.#read(check);
      else this.#giveUp(check.entry);
    }
    this.#schedule();
  }

  async #read(check: Check<Entry>): Promise<void> {
    const { entry } = check;
    entry.state = 'reading';
    this.#inFlight.add(check);
    const found = await this.#parts.transactions
      .read(latin1Bytes(entry.key), (state) => ({
        version: state.version,
        expiryMs: state.expiryMs,
        wakeMs: wakeMsOf(state),
        isKept: state.keptVersion !== undefined,
        hasContents: entry.contents !== undefined && contentsOf(state) === entry.contents,
      }))
      .catch(requireKvError);
    this.#inFlight.delete(check);
    this.#schedule();
    if (found instanceof Error || entry.state !== 'reading') this.#giveUp(entry);
    else this.#onFound(entry, found);
    this.#wakeWaiters();
  }

  #onFound(entry: Entry, found: Found): void {
    const isRenewed = found.isKept && found.expiryMs !== entry.expiryMs;
    const { wanted } = entry;
    entry.state = 'idle';
    entry.wanted = undefined;
    if (found.hasContents) entry.version = found.version;
    entry.contents = undefined;
    entry.expiryMs = found.expiryMs;
    this.#expiries.set(entry, found.wakeMs, this.#onExpired);
    this.#owner.onChecked(entry, found.version, isRenewed);
    if (wanted !== undefined) this.request(entry, wanted);
  }

  #giveUp(entry: Entry): void {
    if (entry.state !== 'dropped') this.#owner.onUnchecked(entry);
  }
}
