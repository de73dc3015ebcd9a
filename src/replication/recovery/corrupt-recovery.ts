/**
 * Repairs records that fail their checksum. The replica does not vote on such a key until it is repaired. See
 * `src/docs/repair.md`.
 *
 * 1. At once, it runs a no-op atomic operation, which succeeds if the other replicas can form a majority. They promise
 *    to reject older versions, so the unreadable version is either among theirs or can never commit. The result
 *    overwrites the corrupt record.
 * 2. Otherwise it waits until every request that could count this replica's acceptance has timed out. Without the wait,
 *    such a write could reach a second replica, and be acknowledged, after the peers had been read.
 * 3. It then reads from enough voting peers to intersect every majority, and restores the result. One of them has any
 *    committed version. If they have no record, it was never committed or was a collected tombstone, and the corrupt
 *    record is removed.
 * 4. If too few peers vote, because one is catching up and is itself waiting for this record, it reads from all peers
 *    and previous owners, voting or not, provided that none has lost data. It also reads from all if the result of step 3
 *    is below an outstanding promise, because resolving that promise may need this replica's vote. Non-voting peers cannot
 *    show that a version was never committed, so an intact record that lacks a page does not give way to their older one.
 * 5. If a peer has lost data too, this may be the last copy of an acknowledged write. The peers' newest record then replaces
 *    it only if it provably is the same record or a later one. Otherwise the key fails until it is written again.
 */

import { copyBytes } from '../../base/bytes.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { StatusPart } from '../../base/node-status.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { MAINTENANCE_TERMS } from '../../scheduling/request-terms.ts';
import type { ReadPurpose } from '../coordinator/read-request.ts';
import type { Coordinator } from '../coordinator.ts';
import { keyFields } from '../key-fields.ts';
import type { Responder } from '../peer.ts';
import type { Replica } from '../replica/replica.ts';

/** Concurrent fetches. Further keys are retried when they are next found corrupt. */
const KEYS_MAX = 64;
/**
 * The pause after a failure. Without it, two replicas with corrupt copies of one key would trigger each other in a
 * tight loop.
 */
const RETRY_MS = 1000;
/** The time from detection until the peers are read (step 2). */
export const WAIT_MS = REQUEST_TIMEOUT_MS_MAX + 1000;
/** Corrupt keys tracked at once. Further ones are picked up when they are found again. */
const PENDING_MAX = 4096;
/** A key that has not been found again for this long after its wait has most likely moved to other replicas. */
const EXPIRE_MS = 60_000;
const UNPROVED =
  'a corrupt record may be the last copy of a write, because another replica has lost data: write or delete the key, or run kvcli repair --key KEY --accept-loss';

interface PendingRepair {
  /** When the record may be fetched from the peers. */
  dueMs: number;
  /** When to retry the no-op atomic operation. */
  retryAtMs: number;
  /** The log has named the key as one that needs the operator. */
  isReported?: boolean;
}

interface Fetched {
  readonly key: KeyRef;
  readonly from: Exclude<ReadPurpose, 'read'>;
  /** Step 3 has failed, so the result may be older than a committed version. */
  readonly lacksVotes?: true;
}

export class CorruptRecovery implements Responder {
  /** Its reads pass no admission line, so the load limit may shed them. */
  readonly terms = MAINTENANCE_TERMS.with({ stage: 'new' });
  readonly #clock: Clock;
  readonly #log: Log;
  #coordinator: Coordinator | undefined;
  #replica: Replica | undefined;
  readonly #keys = new Map<string, Fetched>();
  readonly #byToken = new Map<number, string>();
  /** Corrupt keys that await repair, by key id. */
  readonly #pending = new Map<string, PendingRepair>();
  #nextToken = 1;
  #found = 0;
  #repaired = 0;
  #foundAtMs: number | undefined;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  attach(coordinator: Coordinator, replica: Replica): void {
    this.#coordinator = coordinator;
    this.#replica = replica;
  }

  /**
   * Advances the repair of a corrupt key. There is no timer: requests, the tree builder and exchanges report the key
   * repeatedly until it is repaired.
   * @param bound an upper bound on the version time of the corrupt record.
   */
  onFound(found: KeyRef, bound: number): void {
    const id = found.id();
    if (this.#coordinator === undefined || this.#keys.has(id)) return;
    const nowMs = this.#clock.monotonicMs();
    let pending = this.#pending.get(id);
    if (pending === undefined) {
      if (this.#pending.size >= PENDING_MAX) return this.#expirePending();
      pending = { dueMs: nowMs + WAIT_MS, retryAtMs: nowMs };
      this.#pending.set(id, pending);
      this.countFound(1);
      const { hashHi, hashLo } = found;
      this.#log.error('corrupt record found; repairing it from other replicas', {
        hashHi,
        hashLo,
      });
    }
    if (!this.isDue(pending.dueMs)) {
      if (nowMs < pending.retryAtMs) return;
      pending.retryAtMs = nowMs + RETRY_MS;
      return void this.#coordinator.rewrite(found, bound);
    }
    if (this.#keys.size >= KEYS_MAX) return;
    const key = new KeyRef();
    key.set(new Uint8Array(found.key()), 0, found.length, found.hashHi, found.hashLo);
    this.#fetch(id, { key, from: 'enough' });
  }

  /** Each damaged record counts once, however often it is read. */
  countFound(records: number): void {
    this.#found += records;
    this.#foundAtMs = this.#clock.monotonicMs();
  }

  status(): Pick<StatusPart<'storage'>, 'corruptRecords' | 'corruption'> {
    const pending = [...this.#pending.values()].filter(({ dueMs }) => !this.isDue(dueMs + EXPIRE_MS)).length;
    const sinceMs =
      this.#foundAtMs === undefined ? null : Math.round(this.#clock.monotonicMs() - this.#foundAtMs);
    return { corruptRecords: this.#found, corruption: { pending, repaired: this.#repaired, sinceMs } };
  }

  /** A stored record ends the key's repair. The replica votes again, so a later corruption needs a new wait and a new fetch. */
  onStored(key: KeyRef): void {
    if (this.#pending.size === 0) return;
    const id = key.id();
    if (!this.#pending.delete(id)) return;
    this.#repaired++;
    for (const [token, fetchedId] of this.#byToken) if (fetchedId === id) this.#take(token);
  }

  #expirePending(): void {
    for (const [id, { dueMs }] of this.#pending)
      if (this.isDue(dueMs + EXPIRE_MS) && !this.#keys.has(id)) this.#pending.delete(id);
  }

  /** Whether a wait that ends at `dueMs` is over. */
  isDue(dueMs: number): boolean {
    return this.#clock.monotonicMs() >= dueMs;
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const id = this.#byToken.get(token);
    const fetched = this.#take(token);
    if (id === undefined || fetched === undefined) return;
    const { maintenance } = this.#replica!;
    const record = length === 0 ? undefined : copyBytes(bytes.subarray(start, start + length));
    if (fetched.lacksVotes && maintenance.holdsNewerRoot(fetched.key, record)) return this.#retryLater(id);
    if (fetched.lacksVotes && fetched.from === 'all' && !this.losesNothing(fetched.key, record))
      return this.#onUnproved(id, fetched.key);
    const outcome = maintenance.restore(fetched.key, record, fetched.from !== 'enough');
    if (outcome === 'done') this.#repaired += Number(this.#pending.delete(id));
    else if (outcome === 'blocked') this.#fetch(id, { ...fetched, from: 'all' });
    else this.#retryLater(id);
  }

  /** Whether `record` is at least as new as the corrupt one (step 5). */
  losesNothing(key: KeyRef, record: Uint8Array | undefined): boolean {
    return this.#replica!.maintenance.isSupersededBy(key, record);
  }

  #onUnproved(id: string, key: KeyRef): void {
    if (this.#pending.get(id)?.isReported !== true) this.#log.error(UNPROVED, keyFields(key.key()));
    this.#retryLater(id);
    this.#pending.get(id)!.isReported = true;
  }

  onWritten(): void {
    // This responder only issues reads.
  }

  onError(token: number): void {
    const id = this.#byToken.get(token);
    const fetched = this.#take(token);
    if (id === undefined || fetched === undefined) return;
    if (fetched.from === 'enough') this.#fetch(id, { ...fetched, from: 'intact', lacksVotes: true });
    else if (fetched.from === 'intact') this.#fetch(id, { ...fetched, from: 'all' });
    else this.#retryLater(id);
  }

  #retryLater(id: string): void {
    this.#pending.set(id, {
      ...this.#pending.get(id),
      dueMs: this.#clock.monotonicMs() + RETRY_MS,
      retryAtMs: 0,
    });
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
