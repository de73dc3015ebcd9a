/**
 * Gets back records whose stored bytes fail their checksum. Until then the replica gives no vote on the key.
 *
 * An atomic operation that changes nothing does it at once, while a majority of the other replicas answers: those promise to take nothing
 * older any more, so what this replica had accepted is with them or never counts, and the new record takes the place of the damaged one.
 *
 * Else this replica reads what the others have settled, and puts it in place. It waits first until every request is over that may still count on what this replica has accepted and now cannot read:
 * such a write could be acknowledged, with one more replica, after the others were asked. From then on whatever was
 * acknowledged or returned to a reader is with one of the others that are asked; when they hold nothing, the record
 * was either never settled or is a tombstone that they have collected, and goes.
 *
 * First so many are asked, of those that have a vote, that they share one with every majority. Where one of the others has lost its
 * data, or takes the key over, these are too few, and it waits in turn for this record: then all are asked for whatever they hold, and so
 * are those who had the key before. What none of them has is nowhere (`replication/recovery/recovery-quorum.ts`).
 */
import { copyBytes } from '../../base/bytes.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { FROM_NODE } from '../../base/origin.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import { KeyRef } from '../../ring/key-ref.js';
import type { Coordinator } from '../coordinator.js';
import type { Responder } from '../peer.js';
import type { Replica } from '../replica/replica.js';

/** Keys that are fetched at the same time; the others are found again by the next request for them. */
const KEYS_MAX = 64;
/**
 * Pause after a failure. The peers whose records of the key are corrupt too ask this node as it asks them: without it
 * they would keep each other busy for ever.
 */
const RETRY_MS = 1000;
/** From the moment in which a key is found corrupt until the others are asked. */
const WAIT_MS = REQUEST_TIMEOUT_MS_MAX + 1000;
/** Keys that are waited for; the others are found again later. */
const FOUND_MAX = 4096;
/** One that nobody has asked for since it could be fetched was written again, most likely. */
const FORGOTTEN_MS = 60_000;

interface Found {
  /** When it may be fetched. */
  dueMs: number;
  /** When it is written again next, if it is still there. */
  againMs: number;
}

interface Fetched {
  readonly key: KeyRef;
  readonly from: 'enough' | 'all';
}

export class CorruptRecovery implements Responder {
  readonly origin = FROM_NODE;
  readonly #clock: Clock;
  readonly #log: Log;
  #coordinator: Coordinator | undefined;
  #replica: Replica | undefined;
  readonly #keys = new Map<string, Fetched>();
  readonly #byToken = new Map<number, string>();
  /** Keys that were found corrupt. They are found again. */
  readonly #found = new Map<string, Found>();
  #nextToken = 1;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  attach(coordinator: Coordinator, replica: Replica): void {
    this.#coordinator = coordinator;
    this.#replica = replica;
  }

  /**
   * A key was found corrupt, once more perhaps: fetches it when its time has come, unless that is under way. Requests, the
   * builder of hash trees and exchanges find it again and again until it is mended.
   * @param bound above all that the damaged record can have been.
   */
  onFound(found: KeyRef, bound: number): void {
    const id = found.id();
    if (this.#coordinator === undefined || this.#keys.has(id)) return;
    const nowMs = this.#clock.monotonicMs();
    let known = this.#found.get(id);
    if (known === undefined) {
      if (this.#found.size >= FOUND_MAX) return this.#forgetOld();
      known = { dueMs: nowMs + WAIT_MS, againMs: nowMs };
      this.#found.set(id, known);
      const { hashHi, hashLo } = found;
      this.#log.error('a stored record cannot be read; the other replicas are asked for it', {
        hashHi,
        hashLo,
      });
    }
    if (!this.isDue(known.dueMs)) {
      if (nowMs < known.againMs) return;
      known.againMs = nowMs + RETRY_MS;
      return this.#coordinator.settle(found, bound);
    }
    if (this.#keys.size >= KEYS_MAX) return;
    const key = new KeyRef();
    key.set(new Uint8Array(found.key()), 0, found.length, found.hashHi, found.hashLo);
    this.#fetch(id, { key, from: 'enough' });
  }

  #forgetOld(): void {
    for (const [id, { dueMs }] of this.#found)
      if (this.isDue(dueMs + FORGOTTEN_MS) && !this.#keys.has(id)) this.#found.delete(id);
  }

  /** Whether the others may be asked for a key that had to wait until then. */
  isDue(dueMs: number): boolean {
    return this.#clock.monotonicMs() >= dueMs;
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const id = this.#byToken.get(token);
    const fetched = this.#take(token);
    if (id === undefined || fetched === undefined) return;
    this.#found.delete(id);
    this.#replica!.maintenance.restore(
      fetched.key,
      length === 0 ? undefined : copyBytes(bytes.subarray(start, start + length)),
      fetched.from === 'all',
    );
  }

  onWritten(): void {
    // Only reads are asked for.
  }

  onError(token: number): void {
    const id = this.#byToken.get(token);
    const fetched = this.#take(token);
    if (id === undefined || fetched === undefined) return;
    if (fetched.from === 'enough') this.#fetch(id, { ...fetched, from: 'all' });
    else this.#found.set(id, { dueMs: this.#clock.monotonicMs() + RETRY_MS, againMs: 0 });
  }

  #fetch(id: string, fetched: Fetched): void {
    const token = this.#nextToken++;
    this.#keys.set(id, fetched);
    this.#byToken.set(token, id);
    this.#coordinator!.recover(fetched.key, fetched.from, this, token);
  }

  #take(token: number): Fetched | undefined {
    const id = this.#byToken.get(token);
    if (id === undefined) return undefined;
    const fetched = this.#keys.get(id);
    this.#byToken.delete(token);
    this.#keys.delete(id);
    return fetched;
  }
}
