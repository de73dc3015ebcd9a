/**
 * The receipts of one record while an atomic step runs: whether a request may run, and what the next record keeps (after RIFL: Lee et
 * al., 2015). The evidence that a request ran is written by the same step as its effect, so whatever copies the record copies both.
 *
 * Invariant: a request that took effect has a receipt, or is acknowledged, or has a stamp at or below the retry horizon. A record
 * without receipts has its own version time as both horizons, so dropping all receipts is always safe. Clocks only choose what to evict.
 */
import type { ByteSlice } from '../../../base/bytes.ts';
import { isTombstone, receiptsStart, valueStart } from '../../../version/record.ts';
import type { RecordBytes } from '../../../version/record-ref.ts';
import type { Version } from '../../../version/version.ts';
import type { RequestId } from '../../../wire/request-id.ts';
import {
  type ClientEntry,
  decodeReceipts,
  encodeReceipts,
  entryBytes,
  FAILED,
  RECEIPTS_BYTES_MAX,
  type Receipt,
  type Receipts,
  receiptBytes,
  receiptsBytes,
} from './receipt-codec.ts';

/** An idle client's entry is evicted after this long. It exceeds the age of the oldest stamp that a client still sends. */
const IDLE_S_MAX = 60;
/** Above this size, entries are evicted as soon as no request can still be waiting for them. */
const CROWDED_BYTES = 4096;
const CROWDED_IDLE_S_MAX = 10;

export class ReceiptTable {
  readonly #receipts: Receipts;

  constructor(receipts: Receipts) {
    this.#receipts = receipts;
  }

  /**
   * The receipts of a base record. They refer to its bytes.
   * @param version time 0: the key has no record.
   * @param watermark the highest tombstone GC watermark in the quorum.
   */
  static of(record: RecordBytes, { time }: Version, watermark: number): ReceiptTable {
    const { bytes, start } = record;
    const from = time === 0 ? -1 : receiptsStart(bytes, start);
    const stored = from < 0 ? undefined : decodeReceipts(record, from, valueStart(bytes, start));
    const table = new ReceiptTable(stored ?? { retryHorizon: time, firstHorizon: time, entries: [] });
    // A collected tombstone took its receipts with it. Repair can bring an older tombstone back, so one proves no more than absence.
    if (time === 0 || isTombstone(bytes, start)) table.raiseHorizons(watermark, watermark);
    return table;
  }

  find({ client, sequence }: RequestId): Receipt | undefined {
    return this.#entryOf(client)?.receipts.find((receipt) => receipt.sequence === sequence);
  }

  /** Whether a retry of the request would get its result, or be refused. After an error, its client may start over. */
  hasResultOf(client: number, sequence: number): boolean {
    const receipt = this.#entryOf(client)?.receipts.findLast((each) => each.sequence === sequence);
    return receipt !== undefined && receipt.outcome !== FAILED;
  }

  /** Reads fill at most half of the table, because evicting the receipt of a write can make its outcome indeterminate. */
  hasRoomForRead(replyBytes: number): boolean {
    return receiptsBytes(this.#receipts) + replyBytes <= RECEIPTS_BYTES_MAX / 2;
  }

  /** Whether the client has finished with this request. The attempt is a delayed one, and nothing waits for its reply. */
  isAcknowledged({ client, sequence }: RequestId): boolean {
    return sequence < (this.#entryOf(client)?.acknowledged ?? 0);
  }

  /** Whether another attempt may have run and its receipt been dropped. For a first attempt, the others are all retries. */
  isBehindHorizon({ stamp, isRetry }: RequestId): boolean {
    return stamp <= (isRetry ? this.#receipts.retryHorizon : this.#receipts.firstHorizon);
  }

  /** Adds a receipt, and drops those that its client has acknowledged. */
  add(request: RequestId, receipt: Receipt, nowMs: number): void {
    const entry = this.#use(request.client);
    if (request.acknowledged > entry.acknowledged) {
      entry.acknowledged = request.acknowledged;
      entry.receipts = entry.receipts.filter(({ sequence }) => sequence >= request.acknowledged);
    }
    entry.receipts.push(receipt);
    entry.stamp = Math.max(entry.stamp, request.stamp);
    if (request.isRetry) entry.retryStamp = Math.max(entry.retryStamp, request.stamp);
    entry.usedS = Math.floor(nowMs / 1000);
  }

  /** Evicts by age and size. Called once, after all requests of a batch were checked. */
  evict(nowMs: number): void {
    const { entries } = this.#receipts;
    let bytes = receiptsBytes(this.#receipts);
    while (entries.length > 0) {
      const oldest = entries[0]!;
      const isIdle =
        Math.abs(nowMs / 1000 - oldest.usedS) > (bytes > CROWDED_BYTES ? CROWDED_IDLE_S_MAX : IDLE_S_MAX);
      if (!isIdle && bytes <= RECEIPTS_BYTES_MAX) return;
      this.onEvicted(oldest);
      if (isIdle || oldest.receipts.length === 0) bytes -= entryBytes(entries.shift()!);
      else bytes -= receiptBytes(oldest.receipts.shift()!);
    }
  }

  /** The entry, or one of its receipts, is dropped without an acknowledgement. */
  onEvicted({ stamp, retryStamp }: ClientEntry): void {
    this.raiseHorizons(stamp, retryStamp);
  }

  raiseHorizons(retryHorizon: number, firstHorizon: number): void {
    const receipts = this.#receipts;
    receipts.retryHorizon = Math.max(receipts.retryHorizon, retryHorizon);
    receipts.firstHorizon = Math.max(receipts.firstHorizon, firstHorizon);
  }

  /** The receipts section of the next record. Valid until the next call on any table. */
  encode(): ByteSlice {
    return encodeReceipts(this.#receipts);
  }

  #entryOf(client: number): ClientEntry | undefined {
    const { entries } = this.#receipts;
    for (let i = entries.length - 1; i >= 0; i--) if (entries[i]!.client === client) return entries[i];
    return undefined;
  }

  /** The client's entry, moved to the end as the most recently used. */
  #use(client: number): ClientEntry {
    const { entries } = this.#receipts;
    const known = this.#entryOf(client);
    if (known !== undefined && known === entries[entries.length - 1]) return known;
    if (known !== undefined) entries.splice(entries.indexOf(known), 1);
    const entry = known ?? { client, acknowledged: 0, stamp: 0, retryStamp: 0, usedS: 0, receipts: [] };
    entries.push(entry);
    return entry;
  }
}
