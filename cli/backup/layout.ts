/** The fixed-size parts of a backup file, its limits, and what its header and trailer hold. See `FORMAT.md`. */
import type { RedisBehavior } from '../../src/base/redis-version.ts';
import { isSystemKey } from '../../src/base/system-keys.ts';
import type { BackupRecord } from '../../src/wire/backup-records.ts';

export const MAGIC = Buffer.from('\x89QUORAL-BAK\r\n\n', 'latin1');
/** Holds only strings of database 0. Every release reads it. */
export const STRINGS_VERSION = 1;
/** May also hold collections and keys of other databases. */
export const ANY_TYPE_VERSION = 2;
/** May also hold the parts of large collections. */
export const PARTS_VERSION = 3;
/** May also hold hashes with field TTLs. */
export const FIELD_TTLS_VERSION = 4;
/** May also hold hashes with the order of their fields. */
export const FIELD_ORDER_VERSION = 5;
/** An increment, which may also hold change blocks. No full backup has this version. */
export const INCREMENT_VERSION = 6;

export const CIPHER_NONE = 0;
export const CIPHER_AES_256_GCM = 1;

export const ID_BYTES = 16;
export const SALT_BYTES = 32;
export const KEY_CHECK_BYTES = 16;
export const CHECKSUM_BYTES = 4;

/** The preamble: magic · u16 version · u32 checksum · u8 cipher · id · salt · key check · u32 checksum. */
export const VERSION_AT = MAGIC.length;
export const VERSION_END = VERSION_AT + 2;
/** The fields between the two checksums of the preamble. */
export const PARAMETER_BYTES = 1 + ID_BYTES + SALT_BYTES + KEY_CHECK_BYTES;

/** A block: u8 type · u32 payload length · u32 checksum · payload · u32 checksum. */
export const BLOCK_HEAD_BYTES = 5;
export const HEADER_BLOCK = 1;
export const RECORDS_BLOCK = 2;
export const TRAILER_BLOCK = 3;
export const CHANGES_BLOCK = 4;

/** kvcli ends a block at this size, when it packs one itself. */
export const CONTENT_BYTES = 1024 * 1024;
/** The content of a block, before compression. The largest record fits. */
export const CONTENT_BYTES_MAX = 16 * 1024 * 1024;
/** Leaves room for content that compression enlarges. */
export const PAYLOAD_BYTES_MAX = CONTENT_BYTES_MAX + 1024 * 1024;

/** The place of a file in a continuous backup. */
export interface ChainLink {
  /** Names the continuous backup to the nodes. */
  readonly follower: string;
  /** The number of the file's moment, from 1. */
  readonly sequence: number;
  /** The random id of that moment. An increment shares it with the full backup that was merged from it. */
  readonly moment: string;
  /** The id of the moment before. Every increment has it. */
  readonly previous?: string | undefined;
}

/** The instant of a cluster that a backup holds. */
export interface BackupOrigin {
  readonly clusterId: string;
  /** Milliseconds since 1970. */
  readonly takenAtMs: number;
  /** A packed version time. A restore issues only versions above it, so that fencing tokens keep growing. */
  readonly versionTime: number;
  /** Undefined for 7.0. */
  readonly redisBehavior?: RedisBehavior | undefined;
  /** Set in the files of a continuous backup. */
  readonly chain?: ChainLink | undefined;
}

export interface BackupHeader extends BackupOrigin {
  /** 32 hex digits, unique to the file. */
  readonly id: string;
  readonly formatVersion: number;
  readonly isEncrypted: boolean;
}

export interface BackupTotals {
  /** All records, including those of system keys. */
  records: number;
  /** The records that are not of system keys. The parts of a collection count once. */
  keys: number;
  /** The size of the packed records, before compression. */
  recordBytes: number;
}

/** The content of a records block. `records` are views of `packed`. */
export interface RecordBlock {
  readonly packed: Uint8Array;
  readonly records: readonly BackupRecord[];
}

export function addToTotals(totals: BackupTotals, { packed, records }: RecordBlock): void {
  totals.records += records.length;
  totals.recordBytes += packed.length;
  for (const { key, part } of records) if (!isSystemKey(key) && part?.isFirst !== false) totals.keys += 1;
}
