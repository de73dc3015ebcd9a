/** The reply of a command on collections, and its encoding in RESP2 or RESP3. */

import { copyOfRange } from '../../base/bytes.ts';
import { errorFor } from '../../base/errors.ts';
import { holdScratch, isScratchCounted, releaseScratch } from '../../base/scratch-memory.ts';
import { COPIED_BYTES_PER_STEP, spend } from '../../base/work-meter.ts';
import { decimalLength } from '../../wire/resp/decimal.ts';
import { HeldBytes } from '../../wire/resp/held-bytes.ts';
import { ReplyWriter } from '../../wire/resp/reply-writer.ts';

/** A string is a bulk string in Latin-1, a number or a bigint is an integer, and undefined is nil. */
export type Reply = string | number | bigint | undefined | readonly Reply[] | ((reply: ReplyWriter) => void);

export type Pair = readonly [Reply, Reply];

/** For a command whose memory is not counted. It leaves room for the framing of a whole flat collection. */
export const REPLY_BYTES_MAX = 32 * 1024 * 1024;

export const OK: Reply = (reply) => reply.status('OK');
export const NIL_ARRAY: Reply = (reply) => reply.nilArray();
/** It adds no bytes. */
export const NOTHING: Reply = () => {};

export type Shape = 'array' | 'set' | 'map' | 'pairs';

/** A reply of rows: whole, or as a header followed by any number of `rows`. The rows of `map` and `pairs` are pairs. */
interface Layout {
  whole(rows: readonly Reply[]): Reply;
  header(count: number): Reply;
  rows(rows: readonly Reply[]): Reply;
}

export const SHAPES: Readonly<Record<Shape, Layout>> = {
  array: { whole: (rows) => rows, header: (count) => (reply) => reply.array(count), rows: inSequence },
  set: { whole: setReply, header: (count) => (reply) => reply.set(count), rows: inSequence },
  map: { whole: mapReply, header: (count) => (reply) => reply.map(count), rows: flatPairs },
  pairs: {
    whole: pairsReply,
    header: (count) => (reply) => reply.array(reply.protocol === 3 ? count : 2 * count),
    rows: (rows: readonly Pair[]) => (reply) =>
      write(reply.protocol === 3 ? inSequence(rows) : flatPairs(rows)),
  },
};

const ITEM_STEPS = 10;
const DOUBLE_STEPS = 50;
/** A reply's memory is counted in units of this size, and twice, because its buffer is copied as it grows. */
const UNIT_BYTES = 256 * 1024;
/** The type of a header, and its line end. */
const HEADER_BYTES = 3;
const LINE_END_BYTES = 2;

const held = new HeldBytes();
const writer = new ReplyWriter(held);
let heldBytesMax = REPLY_BYTES_MAX;
let countedBytes = 0;

/** @throws KvError `TOO_LARGE` */
export function encodeReply(reply: Reply, protocol: 2 | 3, bytesMax?: number): Uint8Array {
  writer.protocol = protocol;
  heldBytesMax = bytesMax ?? (isScratchCounted() ? Number.POSITIVE_INFINITY : REPLY_BYTES_MAX);
  countedBytes = 0;
  try {
    write(reply);
    requireRoom(0);
    if (countedBytes === 0) return copyOfRange(held.bytes, 0, held.length);
    releaseScratch(2 * countedBytes);
    return held.take(0);
  } finally {
    held.release();
  }
}

/**
 * Pays what {@link encodeReply} would, for a caller that takes an array of strings and nils as it is.
 * @returns the size of the encoding. Undefined, without paying, for other items or a reply whose memory must be counted.
 */
export function spendOnStrings(items: readonly Reply[], protocol: 2 | 3): number | undefined {
  let framingBytes = HEADER_BYTES + decimalLength(items.length);
  let textBytes = 0;
  for (const item of items) {
    if (typeof item === 'string') {
      framingBytes += HEADER_BYTES + decimalLength(item.length) + LINE_END_BYTES;
      textBytes += item.length;
    } else if (item === undefined) framingBytes += HEADER_BYTES + (protocol === 2 ? '-1'.length : 0);
    else return undefined;
    if (framingBytes + textBytes > UNIT_BYTES) return undefined;
  }
  spend((1 + items.length) * ITEM_STEPS + textBytes / COPIED_BYTES_PER_STEP);
  return framingBytes + textBytes;
}

export function doubleReply(value: number | undefined): Reply {
  spend(DOUBLE_STEPS);
  return value === undefined ? undefined : (reply) => reply.double(value);
}

/** The replies one after another, without a header. */
export function inSequence(replies: Iterable<Reply>): Reply {
  return () => {
    for (const reply of replies) write(reply);
  };
}

function flatPairs(pairs: readonly Pair[]): Reply {
  return () => {
    for (const pair of pairs) writeAll(pair);
  };
}

export function setReply(members: readonly Reply[]): Reply {
  return (reply) => {
    reply.set(members.length);
    writeAll(members);
  };
}

export function mapReply(pairs: readonly Pair[]): Reply {
  return (reply) => {
    reply.map(pairs.length);
    for (const pair of pairs) writeAll(pair);
  };
}

/** An array of pairs in RESP3, and a flat array in RESP2. */
export function pairsReply(pairs: readonly Pair[]): Reply {
  return (reply) => write(reply.protocol === 3 ? pairs : mapReply(pairs));
}

/** A map in RESP3, and an array of pairs in RESP2. */
export function keyedReply(pairs: readonly Pair[]): Reply {
  return (reply) => write(reply.protocol === 3 ? mapReply(pairs) : pairs);
}

function requireRoom(bytes: number): void {
  if (held.length + bytes > heldBytesMax) throw errorFor('replyTooLarge', heldBytesMax);
  for (; held.length + bytes > countedBytes + UNIT_BYTES; countedBytes += UNIT_BYTES)
    holdScratch(2 * UNIT_BYTES);
}

function writeAll(replies: readonly Reply[]): void {
  for (const reply of replies) write(reply);
}

function write(reply: Reply): void {
  spend(ITEM_STEPS + (typeof reply === 'string' ? reply.length / COPIED_BYTES_PER_STEP : 0));
  if (typeof reply === 'string') {
    requireRoom(reply.length);
    writer.latin1(reply);
  } else if (typeof reply === 'number') writer.integer(reply);
  else if (typeof reply === 'bigint') writer.wideInteger(reply);
  else if (typeof reply === 'function') reply(writer);
  else if (reply === undefined) writer.nil();
  else {
    writer.array(reply.length);
    writeAll(reply);
  }
}
