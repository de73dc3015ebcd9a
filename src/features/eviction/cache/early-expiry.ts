/** The replica's side of an eviction without Paxos: replaces given versions with their expired forms (`src/docs/expiry.md`). */
import { spend } from '../../../base/work-meter.ts';
import { EARLY_MS } from '../../../replication/replica/lapses.ts';
import { Outcomes } from '../../../replication/replica/outcomes.ts';
import { hashedKey, type KeyRef } from '../../../ring/key-ref.ts';
import type { ClusterParts, ClusterPorts } from '../../../service/cluster/parts.ts';
import { CORRUPT, MISSING } from '../../../storage/records/record-store.ts';
import {
  expiredForm,
  hasTransactionFields,
  isTombstone,
  recordExpiryMs,
  recordNode,
  recordTime,
} from '../../../version/record.ts';
import { RecordRef } from '../../../version/record-ref.ts';
import { EXPIRED_BIT, isInChain } from '../../../version/version.ts';
import { requireEpoch, senderEpoch } from '../../../wire/epoch.ts';
import { handle, peerRpc, type ReplyOf, type RequestOf } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';
import { userKey } from '../flush/rpcs.ts';

export const EVICTED_KEYS_MAX = 1024;
const STEPS_PER_KEY = 400;

/** What a replica did with a victim. `gone`: it had the expired form already. */
export const VERDICT = { refused: 0, replaced: 1, gone: 2 } as const;

export const EVICT_KEYS = peerRpc('EVICT_KEYS', 0xb2, {
  /** Each key has the time and the node of its version. */
  request: s.map({ epoch: senderEpoch, keys: s.array(s.tuple(userKey, s.count, s.count), EVICTED_KEYS_MAX) }),
  reply: s.map({ verdicts: s.bytes }),
});

export type EarlyExpiryParts = Pick<
  ClusterParts & ClusterPorts,
  'clock' | 'coordinator' | 'hasher' | 'holds' | 'replica' | 'store' | 'votes'
>;

export class EarlyExpiry {
  readonly handlers = [handle(EVICT_KEYS, (request) => this.onEvict(request))];
  readonly #parts: EarlyExpiryParts;

  constructor(parts: EarlyExpiryParts) {
    this.#parts = parts;
  }

  /**
   * Whether a version with this node field and expiry may be evicted without Paxos. Two kinds may not. The result of an atomic
   * operation without a TTL may be the base of a fast-path write, which would not see the expired form. A key that is about to expire
   * would get an `expired` event for its eviction.
   */
  allows(node: number, expiryMs: number): boolean {
    return expiryMs === 0 ? !isInChain(node) : expiryMs > this.#parts.clock.wallMs() + 2 * EARLY_MS;
  }

  async onEvict(request: RequestOf<typeof EVICT_KEYS>): Promise<ReplyOf<typeof EVICT_KEYS>> {
    const { coordinator, hasher, replica, store } = this.#parts;
    const verdicts = new Uint8Array(request.keys.length);
    const [record, outcomes] = [new RecordRef(), new Outcomes(verdicts.length)];
    await coordinator.work.forEach(request.keys.entries(), ([index, [bytes, time, node]]) => {
      requireEpoch(request, coordinator.placement.epoch);
      spend(STEPS_PER_KEY);
      const key = hashedKey(hasher, bytes);
      verdicts[index] = this.#judge(key, time, node);
      if (verdicts[index] !== VERDICT.replaced) return outcomes.setOutcome(index, true);
      replica.apply(
        key,
        record.setWhole(expiredForm(store.bytes, store.start, key.hashLo)),
        true,
        outcomes,
        index,
      );
    });
    // A promise can block the tombstone, and the log can fail.
    const stands = await outcomes.all;
    return { verdicts: verdicts.map((verdict, index) => (stands[index] ? verdict : VERDICT.refused)) };
  }

  /** Returns a `VERDICT`. After `replaced`, `store.bytes` and `store.start` point to the key's record, which the caller uses. */
  #judge(key: KeyRef, time: number, node: number): number {
    const { holds, store, votes } = this.#parts;
    if (votes.onKey(key.hashHi, key.hashLo) !== 'granted') return VERDICT.refused;
    // The tombstone would wait for the hold, and by then the group or another node may have replaced the value.
    if (holds.delays(key, 'change')) return VERDICT.refused;
    const state = store.findVersion(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    if (state === MISSING || state === CORRUPT) return VERDICT.refused;
    const { bytes, start } = store;
    if (recordTime(bytes, start) !== time) return VERDICT.refused;
    if (recordNode(bytes, start) === (node | EXPIRED_BIT) >>> 0) return VERDICT.gone;
    const isOrdinary = !isTombstone(bytes, start) && !hasTransactionFields(bytes, start);
    return isOrdinary && recordNode(bytes, start) === node && this.allows(node, recordExpiryMs(bytes, start))
      ? VERDICT.replaced
      : VERDICT.refused;
  }
}
