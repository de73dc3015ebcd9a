/** Writes a backup file (`FORMAT.md`) as a stream, holding one block at a time. */

import { crc32 } from '../../src/base/crc32.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import { unpackRecords } from '../../src/wire/backup-records.ts';
import { BlockRules } from './block-rules.ts';
import { type Change, packChanges } from './change-block.ts';
import { compress } from './compression.ts';
import { BlockCipher, deriveKey } from './encryption.ts';
import {
  ANY_TYPE_VERSION,
  addToTotals,
  type BackupHeader,
  type BackupOrigin,
  type BackupTotals,
  BLOCK_HEAD_BYTES,
  CHANGES_BLOCK,
  CHECKSUM_BYTES,
  CIPHER_AES_256_GCM,
  CIPHER_NONE,
  CONTENT_BYTES_MAX,
  FIELD_ORDER_VERSION,
  FIELD_TTLS_VERSION,
  HEADER_BLOCK,
  ID_BYTES,
  INCREMENT_VERSION,
  KEY_CHECK_BYTES,
  MAGIC,
  PARTS_VERSION,
  RECORDS_BLOCK,
  SALT_BYTES,
  STRINGS_VERSION,
  TRAILER_BLOCK,
} from './layout.ts';

/** Resolves when the destination can take more. */
export type Write = (bytes: Uint8Array) => Promise<void>;

/** Await each call before the next. */
export class BackupWriter {
  readonly header: BackupHeader;
  readonly totals: BackupTotals = { records: 0, keys: 0, recordBytes: 0 };
  /** The bytes written so far. */
  fileBytes = 0;
  readonly #write: Write;
  readonly #parameters: Buffer;
  readonly #cipher: BlockCipher | undefined;
  readonly #rules: BlockRules;
  #checksum = 0;

  private constructor(
    write: Write,
    origin: BackupOrigin & { formatVersion: number; id: string },
    key: string | undefined,
  ) {
    const id = Buffer.from(origin.id, 'hex');
    const salt = systemCrypto.randomBytes(SALT_BYTES);
    const derived = key === undefined ? undefined : deriveKey(key, salt);
    const isEncrypted = derived !== undefined;
    const cipher = Uint8Array.of(isEncrypted ? CIPHER_AES_256_GCM : CIPHER_NONE);
    this.header = { ...origin, isEncrypted };
    this.#write = write;
    this.#rules = new BlockRules(origin.formatVersion);
    this.#parameters = Buffer.concat([cipher, id, salt, derived?.keyCheck ?? Buffer.alloc(KEY_CHECK_BYTES)]);
    this.#cipher = derived && new BlockCipher(derived.fileKey, this.#parameters);
  }

  /** Writes the preamble and the header. With a `key`, the file is encrypted. */
  static async start(
    write: Write,
    from: BackupOrigin & Features,
    key?: string,
    id = newId(),
  ): Promise<BackupWriter> {
    const { clusterId, takenAtMs, versionTime, redisBehavior, chain } = from;
    const origin = {
      clusterId,
      takenAtMs,
      versionTime,
      ...(redisBehavior && { redisBehavior }),
      ...(chain && { chain }),
    };
    const formatVersion = versionFor(from);
    const writer = new BackupWriter(write, { ...origin, formatVersion, id }, key);
    await writer.#writeChecked(Buffer.concat([MAGIC, Uint8Array.of(0, formatVersion)]), writer.#parameters);
    await writer.#writeBlock(HEADER_BLOCK, Buffer.from(JSON.stringify(origin)));
    return writer;
  }

  /**
   * Writes packed records as one block.
   * @throws if the reader would refuse them, so that the backup fails instead of its restore.
   */
  async add(packed: Uint8Array): Promise<void> {
    if (packed.length === 0) return;
    const block = { packed, records: unpackRecords(fitting(packed)) };
    const problem = this.#rules.add(block);
    if (problem !== undefined) throw new RangeError(problem);
    addToTotals(this.totals, block);
    await this.#writeBlock(RECORDS_BLOCK, packed);
  }

  /** Writes one block of an increment. */
  addChanges(changes: readonly Change[]): Promise<void> {
    return this.#writeBlock(CHANGES_BLOCK, fitting(packChanges(changes)));
  }

  /** Writes the trailer. A file without it is refused as truncated. */
  async finish(): Promise<void> {
    if (!this.#rules.mayEnd) throw new RangeError('a collection lacks its last part');
    await this.#writeBlock(TRAILER_BLOCK, Buffer.from(JSON.stringify(this.totals)));
  }

  async #writeBlock(type: number, content: Uint8Array): Promise<void> {
    const compressed = await compress(content);
    const payload = this.#cipher?.encrypt(type, compressed) ?? compressed;
    const head = Buffer.alloc(BLOCK_HEAD_BYTES);
    head.writeUInt8(type);
    head.writeUInt32BE(payload.length, 1);
    await this.#writeChecked(head, payload);
  }

  /** Writes each part, followed by the checksum of all parts of the file so far. */
  async #writeChecked(...parts: Uint8Array[]): Promise<void> {
    const checked = parts.flatMap((part) => {
      this.#checksum = crc32(part, this.#checksum);
      const checksum = Buffer.alloc(CHECKSUM_BYTES);
      checksum.writeUInt32BE(this.#checksum);
      return [part, checksum];
    });
    const bytes = Buffer.concat(checked);
    await this.#write(bytes);
    this.fileBytes += bytes.length;
  }
}

function fitting(content: Uint8Array): Uint8Array {
  if (content.length <= CONTENT_BYTES_MAX) return content;
  throw new RangeError(`${content.length} bytes do not fit in a block`);
}

/** The random id of a file, a moment or a follower. */
export function newId(): string {
  return Buffer.from(systemCrypto.randomBytes(ID_BYTES)).toString('hex');
}

/** What the file may hold. */
export type Features = Readonly<
  Partial<Record<'anyType' | 'parts' | 'fieldTtls' | 'fieldOrder' | 'changes', boolean>>
>;

function versionFor({ anyType, parts, fieldTtls, fieldOrder, changes }: Features): number {
  if (changes) return INCREMENT_VERSION;
  if (fieldOrder) return FIELD_ORDER_VERSION;
  if (fieldTtls) return FIELD_TTLS_VERSION;
  return parts ? PARTS_VERSION : anyType ? ANY_TYPE_VERSION : STRINGS_VERSION;
}
