/**
 * The first pass over an RDB file, which checks its structure and its checksum. The checksum comes last in the file, so an import
 * that wrote while it read could replace good keys with damaged ones before it knew.
 */
import { KvError } from '../../../src/base/errors.ts';
import { formatCount } from '../../../src/base/quantity.ts';
import { crc64 } from '../../../src/rdb/crc64.ts';
import { CHECKSUM_BYTES } from '../../../src/rdb/format.ts';
import type { ByteSource, RdbReader } from '../../../src/rdb/reader.ts';
import { UsageError } from '../../usage-error.ts';
import type { RdbFile } from './rdb-file.ts';
import { Records, UnknownRecord } from './records.ts';

export interface Contents {
  /** By database. */
  readonly keyCounts: ReadonlyMap<number, number>;
  /** The code of each function library. */
  readonly libraries: readonly Buffer[];
  readonly warnings: ReadonlySet<string>;
}

/** It is the base of an append-only file, and so lacks the later writes. */
export class AofBase extends Error {}

const CHECKSUM_VERSION_MIN = 5;
const STEP_BYTES = 256 * 1024;
/** `redis-cli --rdb -` leaves the mark of a diskless transfer at the end. */
const HARMLESS_END = /^([0-9a-f]{40})?\s*$/;
const END_BYTES_MAX = 64;

/**
 * @param onStep is awaited now and then with the progress, which ends at twice the file's size.
 * @throws UsageError if the file is damaged; AofBase
 */
export async function inspect(
  file: RdbFile,
  onStep: (doneBytes: number, keys: number) => Promise<void>,
): Promise<Contents> {
  const source = file.source();
  const records = new Records(source);
  const { reader } = records;
  const [keyCounts, libraries, warnings] = [new Map<number, number>(), [] as Buffer[], new Set<string>()];
  let [keys, stepOffset] = [0, 0];
  try {
    for (const record of records) {
      if (record.kind === 'key') {
        keyCounts.set(record.database, (keyCounts.get(record.database) ?? 0) + 1);
        keys += 1;
      } else if (record.kind === 'library') libraries.push(record.code);
      else if (record.kind === 'module')
        warnings.add(`the file has ${record.description}, which is not copied`);
      else if (/^aof-(base|preamble)$/.test(record.name) && record.value === '1') throw new AofBase();
      if (reader.offset - stepOffset < STEP_BYTES) continue;
      stepOffset = reader.offset;
      await onStep(stepOffset, keys);
    }
    const end = reader.offset;
    const stored = records.version < CHECKSUM_VERSION_MIN ? 0n : reader.raw(CHECKSUM_BYTES).readBigUInt64LE();
    if (stored === 0n)
      warnings.add('the file was saved without a checksum, so damage to a value can go unnoticed');
    else if (stored !== (await checksumOf(source, end, (bytes) => onStep(end + bytes, keys))))
      throw reader.malformed('the checksum does not match the bytes before it');
    requireEnd(reader);
  } catch (error) {
    throw error instanceof KvError && error.code !== 'ABORTED' ? damaged(file, reader.offset, error) : error;
  }
  return { keyCounts, libraries, warnings };
}

async function checksumOf(
  source: ByteSource,
  end: number,
  onStep: (bytes: number) => Promise<void>,
): Promise<bigint> {
  let checksum = 0n;
  for (let offset = 0; offset < end; offset += STEP_BYTES) {
    const count = Math.min(STEP_BYTES, end - offset);
    checksum = crc64(source.read(offset, count).subarray(0, count), checksum);
    await onStep(offset);
  }
  return checksum;
}

/** More data could be a second file, whose keys would be lost. */
function requireEnd(reader: RdbReader): void {
  const problem = reader.malformed('more data follows the end of the dump');
  const { offset, remaining } = reader;
  if (remaining <= END_BYTES_MAX && HARMLESS_END.test(reader.raw(remaining).toString('latin1'))) return;
  reader.offset = offset;
  throw problem;
}

function damaged({ name }: RdbFile, offset: number, error: KvError): UsageError {
  const { message } = error;
  if (error instanceof UnknownRecord)
    return new UsageError(
      `${name} is damaged or of an unknown format at offset ${formatCount(offset)}: ${message}`,
      {
        advice: 'nothing was stored; if a server can load the file, import from its redis:// URL',
      },
    );
  return new UsageError(`${name} is damaged at offset ${formatCount(offset)}: ${message}`, {
    advice: 'nothing was stored; copy or export the file again',
  });
}
