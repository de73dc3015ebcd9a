/**
 * A replica's table of recent attempts of atomic operations, by legacy request id and ballot. It lets a retry through
 * any coordinator find earlier attempts; see `attempt-check.ts`.
 *
 * An attempt is recorded before the replica promises its ballot, and its reply before the proposal arrives. The table
 * is in memory only, so the replica also reports its *coverage*: for how long it has seen every attempt. A slot's new
 * owners receive the entries of the previous owners.
 */

import { latin1, latin1Bytes } from '../base/bytes.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import { RecencyMap } from '../base/recency-map.js';
import type { Clock } from '../ports/clock.js';
import type { Slot } from '../ring/slot.js';
import { isSameVersion, type Version, versionId } from '../version/version.js';

/** A request is identified by its legacy id, followed by a 4-byte checksum of its content. */
export const LEGACY_ID_BYTES = 16;
export const CHECKED_ID_BYTES = LEGACY_ID_BYTES + 4;
const ENTRIES_MAX = 100_000;
/** The total size of the stored replies. */
const REPLIES_BYTES_MAX = 32 * 1024 * 1024;

export interface Attempt extends Version {
  /** The attempt's reply, if it was announced. */
  readonly reply?: Uint8Array | undefined;
  /** The attempt used the same id for a different operation. */
  readonly isIdReused: boolean;
  /** The key's replica count at the time; 0 if unknown. */
  readonly replicas: number;
}

/** Bytes are stored as Latin-1 strings to save memory, because there is one entry for every recent attempt. */
interface StoredAttempt extends Version {
  readonly checksum: string;
  reply: string | undefined;
}

interface StoredRequest {
  attempts: StoredAttempt[];
  untilMs: number;
}

/** The requests attempted under one ballot, in the form that is transferred between replicas. */
export interface AttemptedBatch {
  readonly slot: Slot;
  readonly ballot: Version;
  readonly requests: readonly Uint8Array[];
  readonly replies: readonly (Uint8Array | undefined)[];
  /** The key's replica count at the time; 0 if unknown. */
  readonly replicas: number;
}

export type AnnouncedBatch = Omit<AttemptedBatch, 'replies'> & Partial<Pick<AttemptedBatch, 'replies'>>;

interface StoredBatch extends Pick<AttemptedBatch, 'slot' | 'ballot' | 'replicas'> {
  readonly ids: readonly string[];
}

export class AttemptTable {
  readonly #clock: Clock;
  /** By id, least recently announced first. */
  readonly #requests = new RecencyMap<string, StoredRequest>();
  /** The ids attempted under each ballot. */
  readonly #ballots = new Map<string, StoredBatch>();
  #replyBytes = 0;
  /** The start of coverage (monotonic). For slots taken over, it includes the coverage of the previous owners. */
  readonly #sinceMs: number;
  readonly #slotSinceMs = new Map<Slot, number>();
  /** Attempts up to this time may have been forgotten. */
  #forgottenMs = Number.NEGATIVE_INFINITY;

  /** @param isRestart an earlier run may have seen attempts. */
  constructor(clock: Clock, isRestart: boolean) {
    this.#clock = clock;
    this.#sinceMs = isRestart ? clock.monotonicMs() : Number.NEGATIVE_INFINITY;
  }

  get size(): number {
    return this.#requests.size;
  }

  get nowMs(): number {
    return this.#clock.monotonicMs();
  }

  /** For how long the table has seen every attempt in a slot, capped at the lifetime of a request. */
  coverageMs(slot: Slot): number {
    const sinceMs = Math.max(this.#forgottenMs, this.#slotSinceMs.get(slot) ?? this.#sinceMs);
    const coverageMs = Math.floor(this.#clock.monotonicMs() - sinceMs);
    return Math.max(0, Math.min(coverageMs, REQUEST_TIMEOUT_MS_MAX));
  }

  /** Restarts coverage, because the entries so far can no longer be trusted. */
  forget(): void {
    this.#forgottenMs = this.#clock.monotonicMs();
  }

  /**
   * The replica takes over a slot.
   * @param sinceMs the start of coverage there (monotonic); Infinity until the previous owners have transferred their
   *   entries.
   */
  takeOver(slot: Slot, sinceMs: number): void {
    this.#slotSinceMs.set(slot, sinceMs);
  }

  /** Records an attempt of these requests under a ballot, and copies their replies if given. */
  record({ slot, ballot, requests, replies, replicas }: AnnouncedBatch): void {
    this.forgetOld();
    const ids = requests.map(idText);
    for (let i = 0; i < ids.length; i++) this.#recordOne(ballot, ids[i]!, requests[i]!, replies?.[i]);
    this.#ballots.set(textOf(ballot), { slot, ballot, ids, replicas });
  }

  #recordOne(ballot: Version, id: string, request: Uint8Array, reply: Uint8Array | undefined): void {
    const known = this.#requests.get(id) ?? { attempts: [], untilMs: 0 };
    known.untilMs = this.#clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX;
    this.#requests.set(id, known);
    let same = known.attempts.find((each) => isSameVersion(each, ballot));
    if (same === undefined) {
      same = { time: ballot.time, node: ballot.node, checksum: checksumOf(request), reply: undefined };
      // Most requests have one attempt, and `push` would allocate room for 17.
      if (known.attempts.length === 0) known.attempts = [same];
      else known.attempts.push(same);
    }
    if (reply === undefined) return;
    this.#replyBytes += reply.length - bytesOf(same.reply);
    same.reply = latin1(reply);
  }

  /** The entries of these slots, for transfer to their new owners. */
  *batchesIn(slots: ReadonlySet<Slot>): Generator<AttemptedBatch> {
    for (const { slot, ballot, ids, replicas } of this.#ballots.values()) {
      if (!slots.has(slot)) continue;
      const [requests, replies]: [Uint8Array[], (Uint8Array | undefined)[]] = [[], []];
      for (const id of ids) {
        const known = this.#requests.get(id)?.attempts.find((each) => isSameVersion(each, ballot));
        if (known === undefined) continue;
        requests.push(latin1Bytes(id + known.checksum));
        replies.push(replyOf(known.reply));
      }
      if (requests.length > 0) yield { slot, ballot, requests, replies, replicas };
    }
  }

  /** The attempts of a request under other ballots. */
  attemptsOf(request: Uint8Array, ballot: Version): readonly Attempt[] {
    const known = this.#requests.get(idText(request));
    if (known === undefined) return [];
    return known.attempts
      .filter((each) => !isSameVersion(each, ballot))
      .map(({ time, node, reply, checksum }) => ({
        time,
        node,
        reply: replyOf(reply),
        isIdReused: checksum !== checksumOf(request),
        replicas: this.#ballots.get(versionId(time, node))?.replicas ?? 0,
      }));
  }

  /**
   * Whether requests with legacy ids were attempted under this ballot, so that a retry may ask whether it was accepted.
   */
  isBallot(time: number, node: number): boolean {
    return this.#ballots.size > 0 && this.#ballots.has(versionId(time, node));
  }

  /** Nothing was proposed under this ballot, and nothing will be. */
  release(ballot: Version): void {
    const text = textOf(ballot);
    for (const id of this.#ballots.get(text)?.ids ?? []) {
      const attempts = this.#requests.get(id)?.attempts ?? [];
      const at = attempts.findIndex((each) => isSameVersion(each, ballot));
      if (at >= 0) this.#replyBytes -= bytesOf(attempts.splice(at, 1)[0]!.reply);
      if (attempts.length === 0) this.#requests.delete(id);
    }
    this.#ballots.delete(text);
  }

  /** Evicts entries that are older than any request, and younger ones while the table is full. */
  forgetOld(): void {
    const now = this.#clock.monotonicMs();
    for (let entry = this.#requests.oldest; entry !== undefined; entry = entry.newer) {
      const { untilMs, attempts } = entry.value;
      const isFull = this.#requests.size >= ENTRIES_MAX || this.#replyBytes >= REPLIES_BYTES_MAX;
      if (untilMs > now && !isFull) return;
      // Early eviction moves the start of coverage to this entry's last announcement.
      if (untilMs > now) this.#forgottenMs = Math.max(this.#forgottenMs, untilMs - REQUEST_TIMEOUT_MS_MAX);
      for (const each of attempts) {
        this.#ballots.delete(textOf(each));
        this.#replyBytes -= bytesOf(each.reply);
      }
      this.#requests.delete(entry.key);
    }
  }
}

export function textOf({ time, node }: Version): string {
  return versionId(time, node);
}

function replyOf(kept: string | undefined): Uint8Array | undefined {
  return kept === undefined ? undefined : latin1Bytes(kept);
}

function bytesOf(reply: string | undefined): number {
  return reply?.length ?? 0;
}

/** The id without its checksum, as a map key. */
export function idText(request: Uint8Array): string {
  return latin1(request, 0, LEGACY_ID_BYTES);
}

function checksumOf(request: Uint8Array): string {
  return latin1(request, LEGACY_ID_BYTES);
}
