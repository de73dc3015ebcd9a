/**
 * Checks that each version has only one value. Replicas compare only versions, so two values under one version would
 * never be repaired, and reads would return either. The protocol never causes this, but a cloned disk or a bug could.
 *
 * During a scrub, the first owner of each slot compares its checksums with those of the other owners, and rewrites any
 * key that has the same version with a different checksum.
 */

import { compareBytes } from '../../base/bytes.ts';
import { KvError } from '../../base/errors.ts';
import type { Log } from '../../ports/log.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { after, idOfEngineKey, keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.ts';
import { recordChecksum, recordNode, recordTime } from '../../version/record.ts';
import type { Coordinator } from '../coordinator.ts';
import type { RemotePeer } from '../peer.ts';
import type { ScanRangeEntry, ScanRangeRequest, ScanRangeResult } from '../replica/scan-range.ts';

export interface VersionAuditOptions {
  readonly log: Log;
  readonly hasher: KeyHasher;
  readonly coordinator: Pick<Coordinator, 'placement' | 'rewrite'>;
  /** Fetches a range of records from another member. */
  readonly fetchRange: (member: RemotePeer, range: ScanRangeRequest) => Promise<ScanRangeResult>;
}

const BYTES_MAX = 256 * 1024;
/** A peer replies with empty runs while it sorts a large slot, about one a second. */
const WAITS_MAX = 60;
const EVERY_KEY = new Uint8Array(0);

export class VersionAudit {
  readonly #options: VersionAuditOptions;
  #found = 0;

  constructor(options: VersionAuditOptions) {
    this.#options = options;
  }

  /** Versions found with two values since the node started. */
  get found(): number {
    return this.#found;
  }

  /** Whether this node is the first of several owners. */
  compares(slot: number): boolean {
    const owners = this.#options.coordinator.placement.owners(slot);
    return owners.length > 1 && owners[0]!.isSelf;
  }

  /**
   * Compares valid records of one slot, in storage order, with those of its other owners. Does nothing unless this node
   * is the first owner.
   * @returns the number of entries received, for the scheduler.
   */
  async compare(entries: readonly ScanRangeEntry[]): Promise<number> {
    const [first, last] = [entries[0]?.[0], entries.at(-1)?.[0]];
    if (first === undefined || last === undefined) return 0;
    if (!this.compares(slotOfEngineKey(first))) return 0;
    const [, ...others] = this.#options.coordinator.placement.owners(slotOfEngineKey(first));
    const own = new Map(entries.map(([key, record]) => [idOfEngineKey(key), record]));
    let received = 0;
    for (const peer of others) {
      if (!peer.isLive) continue;
      let waits = 0;
      for (let from: Uint8Array | null = first; from !== null && compareBytes(from, last) <= 0;) {
        const response = await this.#fetchRange(peer as RemotePeer, from, after(last), entries.length);
        if (response === undefined) break;
        for (const [key, record] of response.entries) this.#check(key, own.get(idOfEngineKey(key)), record);
        received += response.entries.length;
        const progress = response.upTo === null ? 1 : compareBytes(response.upTo, from);
        if (progress < 0 || (progress === 0 && ++waits > WAITS_MAX)) break;
        from = response.upTo;
      }
    }
    return received;
  }

  /** Returns undefined if the peer cannot serve the range now. The next pass retries. */
  async #fetchRange(
    peer: RemotePeer,
    from: Uint8Array,
    to: Uint8Array,
    limit: number,
  ): Promise<ScanRangeResult | undefined> {
    const range = {
      from,
      to,
      prefix: EVERY_KEY,
      limit,
      bytesMax: BYTES_MAX,
      values: false,
      isAudit: true,
    };
    try {
      return await this.#options.fetchRange(peer, range);
    } catch (error) {
      if (error instanceof KvError) return undefined;
      throw error;
    }
  }

  #check(engineKey: Uint8Array, own: Uint8Array | undefined, theirs: Uint8Array): void {
    if (own === undefined || !isConflicting(own, theirs)) return;
    this.#found++;
    const { hasher, coordinator, log } = this.#options;
    const key = keyOfEngineKey(engineKey);
    hasher.hash(key);
    const ref = new KeyRef();
    ref.set(key, 0, key.length, hasher.hi, hasher.lo);
    const { hashHi, hashLo } = ref;
    log.error('two replicas hold different values for the same version; rewriting the key', {
      hashHi,
      hashLo,
    });
    void coordinator.rewrite(ref);
  }
}

/** Whether two records have the same version but different checksums. */
function isConflicting(one: Uint8Array, other: Uint8Array): boolean {
  const isSameVersion = recordTime(one) === recordTime(other) && recordNode(one) === recordNode(other);
  return isSameVersion && recordChecksum(one) !== recordChecksum(other);
}
