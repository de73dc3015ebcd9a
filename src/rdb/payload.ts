/** The payload of DUMP and RESTORE: `u8 type · value · u16 RDB version · u64 CRC-64`, with both numbers in little-endian order. */
import { definite } from '../base/errors.ts';
import { VALUE_BYTES_MAX } from '../base/limits.ts';
import { spendOnScan } from '../base/work-meter.ts';
import { isCollection, type Value } from '../collections/collection.ts';
import { parseCollection } from '../collections/parse.ts';
import { ByteWriter } from './byte-writer.ts';
import { crc64 } from './crc64.ts';
import { decodeValue } from './decode.ts';
import { writeValue } from './encode.ts';
import { encodingOf } from './encodings.ts';
import { CHECKSUM_BYTES, TYPE } from './format.ts';
import { MalformedRdb, RdbReader } from './reader.ts';

/** That of an argument, so that RESTORE takes whatever DUMP returns. */
const PAYLOAD_BYTES_MAX = VALUE_BYTES_MAX;
/** Of the strings in a payload, after decompression. */
const EXPANDED_BYTES_MAX = 64 * 1024 * 1024;
const VERSION_BYTES = 2;
const TRAILER_BYTES = VERSION_BYTES + CHECKSUM_BYTES;
const TIMED_HASHES: readonly number[] = [TYPE.timedHash, TYPE.timedHashListpack, TYPE.valkeyTimedHash];

/** @throws PagesMissing, or KvError `TOO_LARGE` */
export function encodePayload(value: Value): Uint8Array {
  const out = new ByteWriter(PAYLOAD_BYTES_MAX);
  out.integer(writeValue(out, value), VERSION_BYTES);
  out.integer64(checksumOf(out.written));
  return out.written;
}

/**
 * Any version will do if its type is known, because a type's encoding never changes.
 * @param payload untrusted. The result does not refer to it.
 * @returns a valid value, or undefined for a hash whose fields have all expired by `nowMs`.
 * @throws KvError `BAD_REQUEST`, which begins with Redis's message, or `TOO_LARGE`.
 */
export function decodePayload(payload: Uint8Array, nowMs: number): Value | undefined {
  const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
  const [end, checksumAt] = [bytes.length - TRAILER_BYTES, bytes.length - CHECKSUM_BYTES];
  if (end < 0 || bytes.readBigUInt64LE(checksumAt) !== checksumOf(bytes.subarray(0, checksumAt)))
    throw definite('BAD_REQUEST', 'DUMP payload version or checksum are wrong');
  const limits = { stringBytesMax: EXPANDED_BYTES_MAX, totalBytesMax: EXPANDED_BYTES_MAX };
  try {
    return readValue(new RdbReader(bytes.subarray(0, end), limits), bytes.readUInt16LE(end), nowMs);
  } catch (error) {
    throw error instanceof MalformedRdb
      ? definite('BAD_REQUEST', `Bad data format: ${error.message}`)
      : error;
  }
}

function readValue(reader: RdbReader, version: number, nowMs: number): Value | undefined {
  const code = reader.byte();
  const encoding = encodingOf(code, version);
  if (encoding === undefined) throw reader.malformed(`the type ${code} of RDB version ${version} is unknown`);
  const value = decodeValue(reader, encoding, { nowMs, collectionBytesMax: EXPANDED_BYTES_MAX });
  if (reader.remaining > 0) throw reader.malformed('bytes follow the value');
  if (value === undefined && !TIMED_HASHES.includes(code)) throw reader.malformed('the collection is empty');
  if (!isCollection(value)) return value && new Uint8Array(value);
  // The editors keep the other types valid, but a stream's rows are stored as they come.
  return value.type === 'stream' ? parseCollection(value.encode()) : value;
}

function checksumOf(bytes: Uint8Array): bigint {
  spendOnScan(bytes.length);
  return crc64(bytes);
}
