/**
 * One client's part of the memory budget. Its gateway reports what the connection holds, and its requests reserve what they are
 * about to allocate. The budget decides who waits.
 */
import { definite, type KvError } from '../../base/errors.ts';
import { Presence } from '../presence.ts';
import { ALLOWANCE_BYTES, countHolder, type MemoryLedger, type OutputKind, type Shared } from './ledger.ts';

export type ReservationKind = 'loading' | 'results';

/** The connection behind an account. */
export interface Consumer {
  /** For the log. */
  readonly remote: string;
  /** The network has taken everything so far, so any delay is the node's own. */
  readonly isCaughtUp: boolean;
  /** Brings the account up to date. @returns a count that grows with the bytes that the client reads. */
  measureSent(): number;
  disconnect(): void;
}

export interface AccountOptions {
  /** Absent for reads whose results are reserved elsewhere. They wait only for the load window. */
  readonly consumer?: Consumer;
  /** With this many bytes unread, the client's own requests wait. */
  readonly unsentBytesMax?: number;
  /** For an account that serves one request of another account's client. */
  readonly presence?: Presence;
}

/** A request that waits for a reservation. Exactly one of its methods is called, never during {@link MemoryAccount.wait}. */
export interface Waiter {
  readonly kind: ReservationKind;
  readonly bytes: number;
  readonly replyIndex: number;
  /** Monotonic. */
  readonly deadlineMs: number;
  /** It goes on after its client has gone. */
  readonly isWrite: boolean;
  /** It has read a record, which it frees once it has its result. */
  readonly keepsRecord?: boolean;
  onGranted(): void;
  onRefused(error: KvError): void;
}

/** The budget, as its accounts see it. */
export interface Arbiter {
  readonly ledger: MemoryLedger;
  /** Whether other requests are in line for this kind of memory. */
  isContended(kind: ReservationKind): boolean;
  nowMs(): number;
  onChange(account: MemoryAccount): void;
  onWait(account: MemoryAccount): void;
  /** Calls {@link MemoryAccount.freeReleased} in a later turn. */
  onRelease(account: MemoryAccount): void;
  mayReceive(account: MemoryAccount): boolean;
  waitToReceive(account: MemoryAccount, resume: () => void, isFirst?: boolean): void;
  onReceived(account: MemoryAccount): void;
  makeRoomForEvent(): void;
  /** A request that waited for something other than memory was dropped, because its client had left. */
  onAbandoned(): void;
}

/** Why a reservation must wait: for the client's own earlier replies, for the load window, or for memory that others hold. */
export type Obstacle = 'client' | 'window' | 'node';

const UNSENT_BYTES_MAX_DEFAULT = 4 * 1024 * 1024;
/** A paused connection waits for a drain event, which a socket emits only after it has buffered 64 KiB. Sessions resume at half. */
const BACKED_UP_BYTES_MIN = 128 * 1024;
/** A client may think for as long as it likes within a smaller transaction. */
const IDLE_TRANSACTION_BYTES_MAX = 256 * 1024;
/** The estimated memory of a waiting request. */
const WAITER_BYTES = 512;

export class MemoryAccount {
  readonly consumer: Consumer | undefined;
  readonly arbiter: Arbiter;
  readonly presence: Presence;
  /** The size of the last record that the client read. It predicts the next, if no local replica knows better. */
  expectedRecordBytes = 0;
  /** The error for the reads that a closed account drops, unless its client has gone. */
  closeCause: KvError | undefined;
  /** Grows while the client sends the requests of a transaction. */
  transactionSteps = 0;
  readonly #ledger: MemoryLedger;
  readonly #unsentBytesMax: number;
  #waiters: Waiter[] = [];
  #receiving = 0;
  #running = 0;
  #reserved = 0;
  #reordered = 0;
  #unsent = 0;
  #shared = 0;
  #unsentKind: OutputKind = 'unsent';
  readonly #released = { loading: 0, results: 0 };
  #keepers = 0;
  #lastReorderedIndex = 0;
  /** How often the client holds each shared event. */
  #events: Map<Shared, number> | undefined;
  #isSending = false;
  /** Published messages cannot wait. A watch pauses while its client is behind, so its events count like replies. */
  #sharedKind: OutputKind = 'unsent';
  #isClosed = false;

  constructor(arbiter: Arbiter, options: AccountOptions) {
    this.arbiter = arbiter;
    this.#ledger = arbiter.ledger;
    this.consumer = options.consumer;
    this.presence =
      options.presence ??
      new Presence({
        onDropped: () => arbiter.onAbandoned(),
        nowMs: () => arbiter.nowMs(),
        output: options.consumer,
      });
    this.#unsentBytesMax = options.unsentBytesMax ?? UNSENT_BYTES_MAX_DEFAULT;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get receivingBytes(): number {
    return this.#receiving;
  }

  /** The node holds much of a request, and waits only for the client to send the rest. */
  get owesInput(): boolean {
    return this.#isSending && this.#reserved === 0 && this.#waiters.length === 0;
  }

  /** What the client has yet to read. */
  get unreadBytes(): number {
    return this.#unsent + this.#shared;
  }

  get replyBytes(): number {
    return this.#reordered + this.unreadBytes - this.eventBytes;
  }

  get eventBytes(): number {
    return (
      (this.#sharedKind === 'events' ? this.#shared : 0) + (this.#unsentKind === 'events' ? this.#unsent : 0)
    );
  }

  /** What a disconnection would free. */
  get heldBytes(): number {
    return this.#receiving + this.#reordered + this.unreadBytes;
  }

  /** Whether a client with this many bytes unread must read some before its next request starts. */
  isBackedUp(unreadBytes: number): boolean {
    return unreadBytes > BACKED_UP_BYTES_MIN && (unreadBytes >= this.#unsentBytesMax || this.#ledger.isFull);
  }

  /** If false, the gateway stops reading from the client, and calls {@link waitToReceive}. */
  get mayReceive(): boolean {
    return this.#receiving + this.#running <= ALLOWANCE_BYTES || this.arbiter.mayReceive(this);
  }

  /** `resume` is not called if the account closes first. */
  waitToReceive(resume: () => void): void {
    this.arbiter.waitToReceive(this, resume);
  }

  /** Call it after each piece of input, with the size of the incomplete request, and that of a transaction's queue and watched keys. */
  setReceiving(partialBytes: number, queuedBytes = 0): void {
    const bytes = partialBytes + queuedBytes;
    if (queuedBytes > 0 && partialBytes === 0) this.transactionSteps++;
    this.#isSending = partialBytes > ALLOWANCE_BYTES || queuedBytes > IDLE_TRANSACTION_BYTES_MAX;
    const change = bytes - this.#receiving;
    if (change < 0 || bytes <= ALLOWANCE_BYTES) this.arbiter.onReceived(this);
    if (change === 0 || this.#isClosed) return;
    this.#receiving = bytes;
    this.#ledger.receiving += change;
    this.arbiter.onChange(this);
  }

  /** A request of this size has started or, if negative, ended. */
  addRunning(bytes: number): void {
    if (this.#isClosed) return;
    this.#running += bytes;
    this.#ledger.running += bytes;
    this.arbiter.onChange(this);
  }

  /** The reply with this index waits for an earlier one or, if negative, no longer does. */
  addReordered(bytes: number, replyIndex: number): void {
    if (this.#isClosed) return;
    this.#lastReorderedIndex = Math.max(this.#lastReorderedIndex, replyIndex);
    this.#onReply(bytes);
    this.#reordered += bytes;
    this.#ledger.reordered += bytes;
    this.arbiter.onChange(this);
  }

  setUnsent(bytes: number): void {
    if (bytes === this.#unsent || this.#isClosed) return;
    this.#onReply(bytes - this.#unsent);
    this.#ledger[this.#unsentKind] += bytes - this.#unsent;
    this.#unsent = bytes;
    this.arbiter.onChange(this);
  }

  /** A new reply takes the place of the reservation that its request has released. */
  #onReply(bytes: number): void {
    const replaced = Math.min(Math.max(0, bytes), this.#released.results);
    this.#released.results -= replaced;
    this.#reserved -= replaced;
    this.#ledger.results -= replaced;
  }

  /** While the client is a subscriber, its output counts as events. */
  setSubscriber(isSubscriber: boolean): void {
    if (isSubscriber) this.#sharedKind = 'events';
    this.#ledger[this.#unsentKind] -= this.#unsent;
    this.#unsentKind = isSubscriber ? 'events' : 'unsent';
    this.#ledger[this.#unsentKind] += this.#unsent;
  }

  /** Call it before a published message is queued. @returns false if this client was among those disconnected to make room. */
  admitEvent(): boolean {
    if (this.#ledger.hasTooManyEvents) this.arbiter.makeRoomForEvent();
    return !this.#isClosed;
  }

  /** The client starts (1) or stops (−1) holding an event, which the node counts once for all its holders. */
  share(event: Shared, change: 1 | -1): void {
    if (this.#isClosed) return;
    this.#events ??= new Map();
    if (!countHolder(this.#events, event, change)) return;
    this.#shared += change * event.length;
    this.#ledger.share(event, change, this.#sharedKind);
    this.arbiter.onChange(this);
  }

  /** @param ownBytes what the request has reserved already. Such a request goes before other clients that wait. */
  tryReserve(kind: ReservationKind, bytes: number, replyIndex: number, ownBytes = 0): boolean {
    if (this.#reserved + this.#reordered + this.#unsent + bytes > ALLOWANCE_BYTES) {
      if (this.#waiters.length > 0 && this.#waiters[0]!.replyIndex <= replyIndex) return false;
      if (ownBytes <= ALLOWANCE_BYTES && this.arbiter.isContended(kind)) return false;
      if (this.obstacleTo(kind, bytes, replyIndex, ownBytes) !== undefined) return false;
    }
    this.#reserve(kind, bytes);
    return true;
  }

  #reserve(kind: ReservationKind, bytes: number): void {
    this.#reserved += bytes;
    this.#ledger[kind] += bytes;
    this.arbiter.onChange(this);
  }

  /** The reservation lasts until the result has become a reply, at the latest in the next turn. */
  release(kind: ReservationKind, bytes: number): void {
    if (bytes === 0) return;
    if (this.#released.loading + this.#released.results === 0) this.arbiter.onRelease(this);
    this.#released[kind] += bytes;
  }

  wait(waiter: Waiter): void {
    const at = this.#waiters.findLastIndex(({ replyIndex }) => replyIndex <= waiter.replyIndex) + 1;
    this.#waiters.splice(at, 0, waiter);
    this.#count(waiter, 1);
    this.arbiter.onWait(this);
  }

  #count({ keepsRecord }: Waiter, change: 1 | -1): void {
    if (keepsRecord === true) this.#keepers += change;
    this.addRunning(change * WAITER_BYTES);
  }

  /** The client has gone: its buffers are freed, and its waiting reads are dropped. */
  close(cause?: KvError): void {
    if (this.#isClosed) return;
    this.closeCause = cause;
    this.#isClosed = true;
    this.#ledger.receiving -= this.#receiving;
    this.#ledger.running -= this.#running;
    this.#ledger.reordered -= this.#reordered;
    this.#ledger[this.#unsentKind] -= this.#unsent;
    for (const event of this.#events?.keys() ?? []) this.#ledger.share(event, -1, this.#sharedKind);
    this.#events = undefined;
    this.#receiving = this.#running = this.#shared = this.#reordered = this.#unsent = 0;
    this.arbiter.onReceived(this);
    this.arbiter.onChange(this);
    if (this.consumer !== undefined) this.presence.close();
  }

  // The rest is for the budget.

  get firstWaiter(): Waiter | undefined {
    return this.#waiters[0];
  }

  get keepsRecords(): boolean {
    return this.#keepers > 0;
  }

  obstacleTo(kind: ReservationKind, bytes: number, replyIndex: number, ownBytes = 0): Obstacle | undefined {
    const ledger = this.#ledger;
    if (this.#unsent >= this.#unsentBytesMax) return 'client';
    if (this.consumer !== undefined && ledger.usedBytes + bytes > ledger.limitBytes) {
      // Beyond the limit, only a request that was overtaken can free reordered replies. Any other would add to them.
      const wouldPileUp = this.#reordered > 0 && replyIndex > this.#lastReorderedIndex;
      if (wouldPileUp || this.#unsent > ALLOWANCE_BYTES) return 'client';
      if (!ledger.hasDrained(ownBytes)) return 'node';
      if (kind === 'loading' && ledger.hasTooManyKept && !this.keepsRecords) return 'node';
    }
    return kind === 'loading' && ledger.loading - ownBytes >= ledger.loadWindowBytes ? 'window' : undefined;
  }

  grantFirst(): void {
    const waiter = this.#waiters.shift()!;
    this.#count(waiter, -1);
    this.#reserve(waiter.kind, waiter.bytes);
    waiter.onGranted();
  }

  /** @returns how many waiters it refused. */
  refuse(isRefused: (waiter: Waiter) => boolean, errorOf: () => KvError): number {
    const refused = this.#waiters.filter(isRefused);
    if (refused.length === 0) return 0;
    this.#waiters = this.#waiters.filter((waiter) => !isRefused(waiter));
    for (const waiter of refused) this.#count(waiter, -1);
    const error = errorOf();
    for (const waiter of refused) waiter.onRefused(error);
    return refused.length;
  }

  freeReleased(): void {
    const released = this.#released;
    this.#reserved -= released.loading + released.results;
    this.#ledger.loading -= released.loading;
    this.#ledger.results -= released.results;
    released.loading = released.results = 0;
  }
}

export function clientGoneError(): KvError {
  return definite('CONNECTION_LOST', 'the read was dropped, because its client has disconnected');
}
