/**
 * Schedules the quorum reads of watched keys. A feed has at most one read of a key in flight, so it sees that key's
 * states in order. Requests that arrive meanwhile share the next read.
 *
 * A read that fails is retried when another succeeds, or at the next tick.
 */

import { asKvError, isHeldError, type KvError } from '../../../base/errors.ts';
import { RecencyMap } from '../../../base/recency-map.ts';
import { isAbove, type Version } from '../../../version/version.ts';
import { ENTRY_BYTES, FAILING_MS_MAX } from './limits.ts';
import type { Entry } from './state-log.ts';

/** The reads in flight for the node, and for one feed. A feed whose keys are locked thus delays no other. */
const NODE_READS_MAX = 128;
const FEED_READS_MAX = 32;

/** No read can satisfy a request for this version unless it starts after the request. */
const LATEST: Version = { time: Number.POSITIVE_INFINITY, node: 0 };

interface Request {
  /** A read that is already in flight satisfies the request if it returns at least this version. */
  readonly version: Version;
  readonly waiters: readonly (() => void)[];
  /** When a read for this request first failed (monotonic); infinite if none has. */
  readonly failingSinceMs: number;
}

export interface ReadState extends Pick<Entry, 'version' | 'expiryMs' | 'outline' | 'value' | 'valueBytes'> {
  /** When the key or its next field expires; 0 for never. */
  readonly wakeMs: number;
}

export interface KeyReader {
  read(key: string): Promise<ReadState>;
  /** The read no longer counts as in flight. Not called after {@link KeyReads.close}. */
  onRead(key: string, state: ReadState): void;
  /** The reads of a key have failed for too long. */
  onUnreadable(error: KvError): void;
}

/** Lets the feeds take turns. */
export class ReadTurns {
  readonly nowMs: () => number;
  readonly #ready = new RecencyMap<KeyReads, true>();
  #inFlight = 0;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  offer(reads: KeyReads): void {
    if (reads.canStart && !this.#ready.has(reads)) this.#ready.set(reads, true);
    while (this.#inFlight < NODE_READS_MAX && this.#ready.oldest !== undefined) {
      const next = this.#ready.oldest.key;
      this.#ready.delete(next);
      if (!next.canStart) continue;
      this.#inFlight++;
      void next.start().then(() => {
        this.#inFlight--;
        this.offer(next);
      });
      if (next.canStart) this.#ready.set(next, true);
    }
  }
}

export class KeyReads {
  /** The estimated memory of the waiting requests. */
  bytes = 0;
  readonly #reader: KeyReader;
  readonly #turns: ReadTurns;
  readonly #queue = new RecencyMap<string, Request>();
  /** The keys being read, each with the request that has arrived since. */
  readonly #inFlight = new Map<string, Request | undefined>();
  readonly #failed = new RecencyMap<string, Request>();
  #isClosed = false;

  constructor(reader: KeyReader, turns: ReadTurns) {
    this.#reader = reader;
    this.#turns = turns;
  }

  get waiting(): number {
    return this.#queue.size + this.#failed.size;
  }

  get canStart(): boolean {
    return this.#queue.size > 0 && this.#inFlight.size < FEED_READS_MAX;
  }

  /** Whether {@link KeyReader.onRead} is still to be called for this key. */
  has(key: string): boolean {
    return this.#inFlight.has(key) || this.#queue.has(key) || this.#failed.has(key);
  }

  /** The keys for which {@link has} is true. */
  keys(): string[] {
    return [...this.#inFlight, ...this.#queue, ...this.#failed].map(([key]) => key);
  }

  request(key: string, version = LATEST): void {
    this.#add(key, { version, waiters: [], failingSinceMs: Number.POSITIVE_INFINITY });
  }

  /** Resolves when a read that started after this call has been applied. Never settles if the feed closes first. */
  refresh(key: string): Promise<void> {
    return new Promise((resolve) =>
      this.#add(key, { version: LATEST, waiters: [resolve], failingSinceMs: Number.POSITIVE_INFINITY }),
    );
  }

  onTick(): void {
    for (let count = this.#failed.size; count > 0; count--) this.#retryOne();
  }

  close(): void {
    this.#isClosed = true;
    this.#queue.clear();
    this.#failed.clear();
  }

  async start(): Promise<void> {
    const { key, value: request } = this.#queue.oldest!;
    this.#queue.delete(key);
    this.bytes -= key.length + ENTRY_BYTES;
    this.#inFlight.set(key, undefined);
    const outcome = await this.#reader.read(key).catch(asKvError);
    const next = this.#inFlight.get(key);
    this.#inFlight.delete(key);
    if (this.#isClosed) return;
    if (outcome instanceof Error) return this.#onFailed(key, merged(request, next), outcome);
    if (next !== undefined && isAbove(next.version, outcome.version)) this.#add(key, next);
    this.#reader.onRead(key, outcome);
    for (const resolve of request.waiters) resolve();
    this.#retryOne();
  }

  #retryOne(): void {
    if (this.#failed.oldest === undefined) return;
    const { key, value: request } = this.#failed.oldest;
    this.#failed.delete(key);
    this.bytes -= key.length + ENTRY_BYTES;
    this.#add(key, request);
  }

  #onFailed(key: string, request: Request, error: KvError): void {
    const nowMs = this.#turns.nowMs();
    // No other node could read a key that a transaction holds.
    const failingSinceMs = isHeldError(error)
      ? Number.POSITIVE_INFINITY
      : Math.min(request.failingSinceMs, nowMs);
    if (nowMs - failingSinceMs > FAILING_MS_MAX) return this.#reader.onUnreadable(error);
    this.#failed.set(key, { ...request, failingSinceMs });
    this.bytes += key.length + ENTRY_BYTES;
  }

  #add(key: string, request: Request): void {
    if (this.#isClosed) return;
    if (this.#inFlight.has(key)) this.#inFlight.set(key, merged(request, this.#inFlight.get(key)));
    else if (this.#failed.has(key)) this.#failed.set(key, merged(request, this.#failed.get(key)));
    else {
      const queued = this.#queue.get(key);
      // A request that is changed in place keeps its turn, so a hot key is not starved.
      if (queued !== undefined) return void Object.assign(queued, merged(request, queued));
      this.#queue.set(key, request);
      this.bytes += key.length + ENTRY_BYTES;
      this.#turns.offer(this);
    }
  }
}

function merged(a: Request, b: Request | undefined): Request {
  if (b === undefined) return a;
  return {
    version: isAbove(a.version, b.version) ? a.version : b.version,
    waiters: [...a.waiters, ...b.waiters],
    failingSinceMs: Math.min(a.failingSinceMs, b.failingSinceMs),
  };
}
