/** Decides whether a record that a replica stores ends a value by expiry. Only `expired` events need that (`src/docs/expiry.md`). */
import type { KeyRef } from '../../ring/key-ref.ts';
import { isTombstone, recordExpiryMs, recordVersion } from '../../version/record.ts';
import type { RecordRef } from '../../version/record-ref.ts';
import { EXPIRED_BIT, FLUSH_NODE, isInChain, isSameVersion, type Version } from '../../version/version.ts';
import type { ReplicaClient } from './replica-client.ts';
import type { ReplicaOptions } from './replica-options.ts';

/** An expired form that comes longer than this before its time is an eviction. */
export const EARLY_MS = 2000;

/** The version is that of the value's expired form, even if the replica never stores that. */
export type Lapse = Version;

export interface LapseListener {
  /** The replica votes on the key, and has queued the record in the log's batch `seq`. Copy the key to keep it. */
  onLapse(key: KeyRef, lapse: Lapse, seq: number): void;
  /** The receiver of the reply to a write of this key: `client`, or a stand-in that delays the reply. */
  receiverOf(key: KeyRef, client: ReplicaClient): ReplicaClient;
}

export function expiredVersion({ time, node }: Version): Version {
  return { time, node: (node | EXPIRED_BIT) >>> 0 };
}

/** @param record is about to replace the one that the store has just found. */
export function lapseBy(record: RecordRef, key: KeyRef, parts: ReplicaOptions): Lapse | undefined {
  const { clock, holds, promises, recentRepairs } = parts;
  const { bytes, start } = parts.store;
  if (isTombstone(bytes, start)) return undefined;
  const held = expiredVersion(recordVersion(bytes, start));
  const next = recordVersion(record.bytes, record.start);
  const leftMs = (recordExpiryMs(bytes, start) || Infinity) - clock.wallMs();
  if ((next.node & EXPIRED_BIT) !== 0)
    return isSameVersion(held, next) && leftMs > EARLY_MS ? undefined : next;
  if (leftMs > 0 || next.node === FLUSH_NODE) return undefined;
  // A group's results rest on the state that it found, so its DEL reports the value as deleted.
  if (holds.hasFoundValue(key)) return undefined;
  // A proposer that finds the value expired first sends the expired form, so any other proposal has renewed the value in time.
  const isProposal = isInChain(next.node) || promises.isLatest(key, next.time, next.node);
  if (isProposal && !recentRepairs.wasUsedAsBase(key.hashHi, key.hashLo, held.time, held.node))
    return undefined;
  return held;
}
