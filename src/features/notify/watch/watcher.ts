/**
 * One watch: a position in its feed's log, which it turns into events as fast as its sink takes them.
 *
 * States: joining → resetting → listing → following, and back to resetting if it falls too far behind or its user's rules
 * change. It can end in any state.
 */

import { latin1Bytes } from '../../../base/bytes.ts';
import type { WatchCounters } from '../../../base/counters.ts';
import type { KvError } from '../../../base/errors.ts';
import type { Target } from '../../../base/target-index.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { WatchAccess } from './access.ts';
import type { EventPace } from './event-pace.ts';
import type { StateEvent, Watch, WatchEvent, WatchSink } from './events.ts';
import type { Entry, Order, Position, StateLog } from './state-log.ts';

/** How far a watcher reads ahead for values that are not cached. */
const FETCH_KEYS_MAX = 32;
const FETCH_BYTES_MAX = 4 * 1024 * 1024;

const RESET: WatchEvent = { kind: 'reset' };
const SYNCED: WatchEvent = { kind: 'synced' };

export interface WatchSource {
  readonly target: Target;
  readonly log: StateLog;
  /** Reads the entry's key again, and then calls {@link Watcher.deliver}. @returns false if such a read was already due. */
  fetchValue(entry: Entry): boolean;
  leave(watcher: Watcher): void;
}

export interface WatcherOptions {
  readonly clock: Clock;
  readonly pace: EventPace;
  readonly counts: WatchCounters;
  readonly source: WatchSource;
  readonly access: WatchAccess;
  readonly sink: WatchSink;
  readonly wantsValues: boolean;
}

export class Watcher implements Watch {
  /** The changes up to this position are delivered, or are part of the listing. */
  seq = Number.POSITIVE_INFINITY;
  readonly #options: WatcherOptions;
  #state: 'joining' | 'resetting' | 'listing' | 'following' | 'ended' = 'joining';
  #isPaused = false;
  /** The listing's position in the order of creation. */
  #listedSeq = 0;
  /** The changes above {@link seq} that the listing has already shown. */
  #listedEarly: WeakMap<Entry, number> | undefined;

  constructor(options: WatcherOptions) {
    this.#options = options;
    options.counts.watches++;
  }

  get wantsValues(): boolean {
    return this.#options.wantsValues;
  }

  get isFollowing(): boolean {
    return this.#state === 'following';
  }

  /** The log now has every write that was acknowledged before the watch began. */
  start(): void {
    if (this.#state === 'joining') this.#state = 'resetting';
    this.deliver();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#options.clock.defer(() => this.deliver());
  }

  close(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#options.counts.watches--;
    this.#options.source.leave(this);
  }

  end(error: KvError): void {
    if (this.#state === 'ended') return;
    this.close();
    this.#options.sink.onEnd(error);
  }

  /** Applies a change of the user's rules without waiting for an event. */
  checkAccess(): void {
    if (this.#options.access.hasChanged) this.deliver();
  }

  deliver(): void {
    const { access, sink, counts, pace } = this.#options;
    if (access.hasChanged && this.#state !== 'ended') this.#reauthorize();
    while (!this.#isPaused && pace.admits(this)) {
      const event = this.#next();
      if (event === undefined) return;
      if (event.kind === 'state') counts.events++;
      if (!sink.onEvent(event)) this.#isPaused = true;
      pace.onSent(event);
    }
  }

  #reauthorize(): void {
    const outcome = this.#options.access.review();
    if (outcome instanceof Error) this.end(outcome);
    else if (outcome === 'other-keys' && this.#state !== 'joining') this.#state = 'resetting';
  }

  #next(): WatchEvent | undefined {
    const { log } = this.#options.source;
    if (this.#state === 'listing') return this.#nextListed(log);
    if (this.#state === 'following' && this.seq >= log.firstSeq) return this.#nextChange(log);
    if (this.#state === 'joining' || this.#state === 'ended') return undefined;
    if (this.seq !== Number.POSITIVE_INFINITY) this.#options.counts.resets++;
    this.#state = 'listing';
    [this.seq, this.#listedSeq, this.#listedEarly] = [log.lastSeq, 0, undefined];
    return RESET;
  }

  #nextListed({ byCreation }: StateLog): WatchEvent | undefined {
    const { isPrefix } = this.#options.source.target;
    for (;;) {
      const position = byCreation.after(this.#listedSeq);
      if (position === undefined || position.seq > this.seq) break;
      const { entry, seq } = position;
      const isShown = (!isPrefix || entry.outline !== undefined) && this.#maySee(entry);
      this.#listedSeq = seq - 1;
      if (isShown && this.#lacksValue(entry)) return this.#fetchFrom(byCreation, position);
      this.#listedSeq = seq;
      if (entry.seq > this.seq) {
        this.#listedEarly ??= new WeakMap();
        this.#listedEarly.set(entry, entry.seq);
      }
      if (isShown) return this.#eventOf(entry);
    }
    this.#state = 'following';
    return SYNCED;
  }

  #nextChange({ byChange, lastSeq }: StateLog): WatchEvent | undefined {
    for (;;) {
      const position = byChange.after(this.seq);
      if (position === undefined) break;
      const { entry, seq } = position;
      const isShown = this.#listedEarly?.get(entry) !== seq && this.#maySee(entry);
      this.seq = seq - 1;
      if (isShown && this.#lacksValue(entry)) return this.#fetchFrom(byChange, position);
      this.seq = seq;
      if (isShown) return this.#eventOf(entry);
    }
    [this.seq, this.#listedEarly] = [lastSeq, undefined];
    return undefined;
  }

  #maySee({ key }: Entry): boolean {
    return this.#options.access.maySee(key);
  }

  #lacksValue({ outline, value }: Entry): boolean {
    return this.wantsValues && outline !== undefined && value === undefined;
  }

  /** Reads ahead only together with the first value. Otherwise the later ones could evict each other for as long as it is missing. */
  #fetchFrom(order: Order, first: Position): undefined {
    const { source } = this.#options;
    if (!source.fetchValue(first.entry)) return undefined;
    let [position, bytes] = [order.after(first.seq), first.entry.valueBytes];
    for (let keys = 1; position !== undefined && keys < FETCH_KEYS_MAX; keys++) {
      const { entry, seq } = position;
      bytes += entry.valueBytes;
      if (bytes > FETCH_BYTES_MAX) break;
      if (this.#lacksValue(entry) && this.#maySee(entry)) source.fetchValue(entry);
      position = order.after(seq);
    }
    return undefined;
  }

  #eventOf({ key, value, outline, expiryMs, version }: Entry): StateEvent {
    return {
      kind: 'state',
      key: latin1Bytes(key),
      value: this.wantsValues ? value : outline,
      expiryMs,
      version,
    };
  }
}
