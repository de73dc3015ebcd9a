/** The receipts section of a record, as bytes and as objects. `storage/FORMAT.md` describes the layout. */
import { type ByteSlice, copyRange, readU64, viewOf, writeU64 } from '../../../base/bytes.ts';
import { assert } from '../../../base/errors.ts';
import type { Version } from '../../../version/version.ts';

/** Together with the largest key and value, this still fits in a frame. */
export const RECEIPTS_BYTES_MAX = 32 * 1024;

/** The receipt holds the operation's reply. */
export const REPLIED = 0;
/** It holds the operation's error. */
export const FAILED = 1;
/** The reply was too large to keep. */
export const REPLY_DROPPED = 2;

/** The outcome of one request. The version is the one that the request wrote. */
export interface Receipt extends Version {
  readonly sequence: number;
  readonly outcome: number;
  /** The reply is `bytes[start, start + length)`. */
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
}

/** A record's receipts for one client. */
export interface ClientEntry {
  readonly client: number;
  /** Requests with lower sequence numbers are finished, and their receipts are gone. */
  acknowledged: number;
  /** The highest stamp of any request that left a receipt here. */
  stamp: number;
  /** The same, among retries only. */
  retryStamp: number;
  /** When the client last left a receipt, in seconds since 1970. */
  usedS: number;
  receipts: Receipt[];
}

export interface Receipts {
  /** A request that took effect has a receipt, or is acknowledged, or has a stamp at or below this. */
  retryHorizon: number;
  /** The same for requests that were answered through a retry. Never above `retryHorizon`. */
  firstHorizon: number;
  /** Least recently used first. */
  readonly entries: ClientEntry[];
}

const HORIZONS_BYTES = 16;
const ENTRY_BYTES = 34;
const RECEIPT_BYTES = 19;

const scratch = new Uint8Array(RECEIPTS_BYTES_MAX);
const encoded = { bytes: scratch, view: viewOf(scratch), start: 0, length: 0 };

export function receiptBytes({ length }: Receipt): number {
  return RECEIPT_BYTES + length;
}

export function entryBytes({ receipts }: ClientEntry): number {
  let bytes = ENTRY_BYTES;
  for (const receipt of receipts) bytes += receiptBytes(receipt);
  return bytes;
}

export function receiptsBytes({ entries }: Receipts): number {
  let bytes = HORIZONS_BYTES;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}

/** The result is valid until the next call. The receipts must fit in {@link RECEIPTS_BYTES_MAX}. */
export function encodeReceipts({ retryHorizon, firstHorizon, entries }: Receipts): ByteSlice {
  assert(firstHorizon <= retryHorizon, 'the first-attempt horizon is never above the retry horizon');
  const { view } = encoded;
  writeU64(view, 0, retryHorizon);
  writeU64(view, 8, firstHorizon);
  let at = HORIZONS_BYTES;
  for (const entry of entries) {
    writeU64(view, at, entry.client);
    view.setUint32(at + 8, entry.acknowledged);
    writeU64(view, at + 12, entry.stamp);
    writeU64(view, at + 20, entry.retryStamp);
    view.setUint32(at + 28, entry.usedS);
    view.setUint16(at + 32, entry.receipts.length);
    at += ENTRY_BYTES;
    for (const receipt of entry.receipts) at = writeReceipt(at, receipt);
  }
  encoded.length = at;
  return encoded;
}

function writeReceipt(at: number, receipt: Receipt): number {
  const { view } = encoded;
  view.setUint32(at, receipt.sequence);
  writeU64(view, at + 4, receipt.time);
  view.setUint32(at + 12, receipt.node);
  view.setUint8(at + 16, receipt.outcome);
  view.setUint16(at + 17, receipt.length);
  copyRange(scratch, at + RECEIPT_BYTES, receipt.bytes, receipt.start, receipt.length);
  return at + receiptBytes(receipt);
}

/** Decodes `bytes[from, end)`; undefined if it is malformed. Replies are not copied. */
export function decodeReceipts({ bytes, view }: ByteSlice, from: number, end: number): Receipts | undefined {
  let at = from + HORIZONS_BYTES;
  if (at > end) return undefined;
  const entries: ClientEntry[] = [];
  while (at < end) {
    if (at + ENTRY_BYTES > end) return undefined;
    const entry = readEntry(view, at);
    const count = view.getUint16(at + 32);
    at += ENTRY_BYTES;
    for (let i = 0; i < count; i++) {
      if (at + RECEIPT_BYTES > end) return undefined;
      const receipt = readReceipt(bytes, view, at);
      entry.receipts.push(receipt);
      at += receiptBytes(receipt);
    }
    if (at > end || entry.retryStamp > entry.stamp) return undefined;
    entries.push(entry);
  }
  const retryHorizon = readU64(view, from);
  const firstHorizon = readU64(view, from + 8);
  return firstHorizon <= retryHorizon ? { retryHorizon, firstHorizon, entries } : undefined;
}

function readEntry(view: DataView, at: number): ClientEntry {
  return {
    client: readU64(view, at),
    acknowledged: view.getUint32(at + 8),
    stamp: readU64(view, at + 12),
    retryStamp: readU64(view, at + 20),
    usedS: view.getUint32(at + 28),
    receipts: [],
  };
}

function readReceipt(bytes: Uint8Array, view: DataView, at: number): Receipt {
  return {
    sequence: view.getUint32(at),
    time: readU64(view, at + 4),
    node: view.getUint32(at + 12),
    outcome: view.getUint8(at + 16),
    bytes,
    start: at + RECEIPT_BYTES,
    length: view.getUint16(at + 17),
  };
}
