/**
 * Writes a value as RDB's type byte and contents. Each type has the oldest encoding that can hold the value, because Redis reads all
 * older ones and refuses newer ones. Nothing is compressed.
 */
import { unreachable } from '../base/errors.ts';
import { spend } from '../base/work-meter.ts';
import { piecesOf } from '../collections/bulk.ts';
import { type Collection, isTypedCollection, type Value } from '../collections/collection.ts';
import { type FieldRow, HashEditor } from '../collections/hash-editor.ts';
import { unpaged } from '../collections/paged-string.ts';
import { scoreIn } from '../collections/score-key.ts';
import { StreamEditor } from '../collections/stream/editor.ts';
import type { ByteWriter } from './byte-writer.ts';
import { TYPE } from './format.ts';
import { needsCounters, writeStream } from './stream-encoder.ts';

/** Each type byte, with the first RDB version that has both it and DUMP. */
const ENCODINGS = {
  string: { type: TYPE.string, version: 6 },
  list: { type: TYPE.list, version: 6 },
  set: { type: TYPE.set, version: 6 },
  zset: { type: TYPE.zsetWithTextScores, version: 6 },
  hash: { type: TYPE.hash, version: 6 },
  stream: { type: TYPE.stream1, version: 9 },
  countedStream: { type: TYPE.stream2, version: 10 },
  timedHash: { type: TYPE.timedHash, version: 12 },
} as const;
type Encoding = keyof typeof ENCODINGS;

/** In place of the length of a score's text. */
const PLUS_INFINITY = 254;
const MINUS_INFINITY = 255;
const SCORE_STEPS = 40;
const FIELD_STEPS = 20;

/**
 * @param value if it is paged, it must be bound.
 * @returns the RDB version that a reader needs.
 * @throws PagesMissing, or KvError `TOO_LARGE` if `out` is full.
 */
export function writeValue(out: ByteWriter, value: Value): number {
  const start = out.length;
  out.byte(0);
  const { type, version } =
    ENCODINGS[isTypedCollection(value) ? writeCollection(out, value) : writeString(out, value)];
  out.written[start] = type;
  return version;
}

function writeString(out: ByteWriter, value: Value): Encoding {
  out.requireRoom(value.length);
  out.string(unpaged(value) as Uint8Array);
  return 'string';
}

function writeCollection(out: ByteWriter, value: Collection): Encoding {
  const { type } = value;
  if (type === 'hash') return writeHash(out, value);
  if (type === 'stream') {
    const stream = new StreamEditor(value);
    const hasCounters = needsCounters(stream);
    writeStream(out, stream, hasCounters);
    return hasCounters ? 'countedStream' : 'stream';
  }
  const entries = value.open(0);
  // A value that cannot fit fails before its pages are loaded. A stored score has up to seven bytes more than its text.
  out.requireRoom(entries.bytes - entries.count * (type === 'zset' ? 8 : 1));
  out.count(entries.count);
  for (const strings of piecesOf(entries, [0, entries.count])) {
    if (type === 'list' || type === 'set') for (const text of strings) out.string(text);
    else if (type === 'zset') writeScored(out, strings);
    else unreachable(type);
  }
  return type;
}

function writeScored(out: ByteWriter, strings: readonly string[]): void {
  for (let i = 0; i < strings.length; i += 2) {
    spend(SCORE_STEPS);
    out.string(strings[i]!);
    const score = scoreIn(strings[i + 1]!);
    if (Number.isFinite(score)) out.string(String(score));
    else out.byte(score > 0 ? PLUS_INFINITY : MINUS_INFINITY);
  }
}

/** A timed hash begins with its first deadline. Each field then has 0, or its distance from that deadline plus 1. */
function writeHash(out: ByteWriter, value: Collection): Encoding {
  const hash = new HashEditor(value);
  const firstMs = value.fieldState?.nextMs ?? 0;
  if (hash.hiddenCount === 0) out.requireRoom(hash.bytes - 2 * hash.size);
  if (firstMs > 0) out.integer64(firstMs);
  out.count(hash.size);
  for (const [field, text, deadlineMs] of rowsOf(hash)) {
    spend(FIELD_STEPS);
    if (firstMs > 0) out.count(deadlineMs === 0 ? 0 : deadlineMs - firstMs + 1);
    out.string(field);
    out.string(text);
  }
  return firstMs > 0 ? 'timedHash' : 'hash';
}

/** A small hash keeps the order of its fields. */
function* rowsOf(hash: HashEditor): Generator<FieldRow> {
  const pairs = hash.pairsAsAdded();
  if (pairs !== undefined) for (const [field, text] of pairs) yield [field, text, hash.deadlineOf(field)!];
  else {
    hash.prefetchAllDeadlines();
    for (const strings of hash.pieces()) yield* hash.rowsOf(strings);
  }
}
