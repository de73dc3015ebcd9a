/**
 * Sees to it that a version stands for one value. Where it stood for two, the replicas that hold them would take them for equal for ever,
 * and readers would get the one or the other. Nothing here brings that about, but a disk that was copied to another machine may, or a
 * fault of this program: so the first owner of a slot compares the checksums of what it reads there with those that the others have under
 * the same versions, and has such a key written again.
 */

import { compareBytes } from '../../base/bytes.js';
import { KvError } from '../../base/errors.js';
import type { Log } from '../../ports/log.js';
import type { KeyHasher } from '../../ring/hash.js';
import { KeyRef } from '../../ring/key-ref.js';
import { idOfEngineKey, keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.js';
import { recordChecksum, recordNode, recordTime } from '../../version/record.js';
import type { Coordinator } from '../coordinator.js';
import type { RemotePeer } from '../peer.js';
import type { ScanRangeEntry, ScanRangeRequest, ScanRangeResult } from '../replica/scan-range.js';

export interface VersionAuditOptions {
  readonly log: Log;
  readonly hasher: KeyHasher;
  readonly coordinator: Pick<Coordinator, 'placement' | 'settle'>;
  /** Gets a run of records from another member. */
  readonly ask: (member: RemotePeer, range: ScanRangeRequest) => Promise<ScanRangeResult>;
}

const BYTES_MAX = 256 * 1024;
const EVERY_KEY = new Uint8Array(0);

export class VersionAudit {
  readonly #options: VersionAuditOptions;
  #found = 0;

  constructor(options: VersionAuditOptions) {
    this.#options = options;
  }

  /** Versions that stood for two values, since the start of the node. */
  get found(): number {
    return this.#found;
  }

  /**
   * Compares sound records of one slot, in the order of storage, with those of its other owners, if this node is the first.
   * @returns how many records the others have named: what it cost.
   */
  async compare(entries: readonly ScanRangeEntry[]): Promise<number> {
    const [first, last] = [entries[0]?.[0], entries.at(-1)?.[0]];
    if (first === undefined || last === undefined) return 0;
    const [self, ...others] = this.#options.coordinator.placement.owners(slotOfEngineKey(first));
    if (self?.isSelf !== true) return 0;
    const own = new Map(entries.map(([key, record]) => [idOfEngineKey(key), record]));
    let heard = 0;
    for (const peer of others) {
      if (!peer.isLive) continue;
      for (let from: Uint8Array | null = first; from !== null && compareBytes(from, last) <= 0; ) {
        const answer = await this.#ask(peer as RemotePeer, from, entries.length);
        if (answer === undefined) break;
        for (const [key, record] of answer.entries) this.#look(key, own.get(idOfEngineKey(key)), record);
        heard += answer.entries.length;
        if (answer.upTo !== null && compareBytes(answer.upTo, from) <= 0) break;
        from = answer.upTo;
      }
    }
    return heard;
  }

  /** Undefined: it cannot say now. The next pass asks again. */
  async #ask(peer: RemotePeer, from: Uint8Array, limit: number): Promise<ScanRangeResult | undefined> {
    const range = { from, prefix: EVERY_KEY, limit, bytesMax: BYTES_MAX, values: false, takesDamaged: true };
    try {
      return await this.#options.ask(peer, range);
    } catch (error) {
      if (error instanceof KvError) return undefined;
      throw error;
    }
  }

  #look(engineKey: Uint8Array, own: Uint8Array | undefined, theirs: Uint8Array): void {
    if (own === undefined || !isTwin(own, theirs)) return;
    this.#found++;
    const { hasher, coordinator, log } = this.#options;
    const key = keyOfEngineKey(engineKey);
    hasher.hash(key);
    const ref = new KeyRef();
    ref.set(key, 0, key.length, hasher.hi, hasher.lo);
    const { hashHi, hashLo } = ref;
    log.error('two replicas hold different values under one version; the key is written again', {
      hashHi,
      hashLo,
    });
    coordinator.settle(ref);
  }
}

/** Whether two records have one version and different checksums. */
function isTwin(one: Uint8Array, other: Uint8Array): boolean {
  const isSameVersion = recordTime(one) === recordTime(other) && recordNode(one) === recordNode(other);
  return isSameVersion && recordChecksum(one) !== recordChecksum(other);
}
