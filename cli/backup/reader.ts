/**
 * Reads and checks a backup file (`FORMAT.md`) as a stream, holding one block at a time. Every problem with the file is
 * a `UsageError` that names the file and the cause.
 */

import { crc32 } from '../../src/base/crc32.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { REDIS_BEHAVIOR } from '../../src/base/redis-version.ts';
import { unpackRecords } from '../../src/wire/backup-records.ts';
import { fileError } from '../system-error.ts';
import { openSource, type Source } from '../transfer/files.ts';
import { UsageError } from '../usage-error.ts';
import { BlockRules } from './block-rules.ts';
import { ByteReader } from './byte-reader.ts';
import { type Change, unpackChanges } from './change-block.ts';
import { decompress } from './compression.ts';
import { BlockCipher, deriveKey } from './encryption.ts';
import {
  addToTotals,
  type BackupHeader,
  type BackupTotals,
  BLOCK_HEAD_BYTES,
  CHANGES_BLOCK,
  CHECKSUM_BYTES,
  type ChainLink,
  CIPHER_AES_256_GCM,
  CIPHER_NONE,
  HEADER_BLOCK,
  ID_BYTES,
  INCREMENT_VERSION,
  MAGIC,
  PARAMETER_BYTES,
  PAYLOAD_BYTES_MAX,
  RECORDS_BLOCK,
  type RecordBlock,
  SALT_BYTES,
  STRINGS_VERSION,
  TRAILER_BLOCK,
  VERSION_AT,
  VERSION_END,
} from './layout.ts';
import { describeOtherFile, EXAMINED_BYTES } from './other-files.ts';

/** A path, or a stream with its name for messages, such as `standard input`. */
export type BackupInput = string | { readonly name: string; readonly chunks: AsyncIterable<Uint8Array> };

export interface ChangeBlock {
  readonly changes: readonly Change[];
}

/** The file is not as it was written. A wrong key or a failed read is a plain `UsageError`. */
export class DamagedBackup extends UsageError {}

export interface OpenBackup {
  readonly header: BackupHeader;
  /** The totals of the blocks read so far. */
  readonly totals: Readonly<BackupTotals>;
  /** Undefined for a stream or a pipe. */
  readonly totalBytes: number | undefined;
  /** The bytes of the file read so far. */
  readonly doneBytes: number;
  /**
   * Can be iterated once. Each block is checked before it is yielded, but only an iteration that ends without an error
   * shows that the file is complete.
   */
  contents(): AsyncGenerator<RecordBlock | ChangeBlock>;
  /** The {@link contents} of a full backup. It refuses an increment. */
  blocks(): AsyncGenerator<RecordBlock>;
  /** Closes a file that was opened by its path. */
  close(): void;
}

export interface VerifiedBackup {
  readonly header: BackupHeader;
  readonly totals: BackupTotals;
  readonly fileBytes: number;
}

/** The last instant that a `Date` can show. */
const DATE_MS_MAX = 8.64e15;

/**
 * Reads up to the first records. The caller must close the result.
 * @param key the result of `readKeyFile`.
 */
export async function openBackup(input: BackupInput, key?: string): Promise<OpenBackup> {
  const isPath = typeof input === 'string';
  const source = isPath
    ? await openSource(input)
    : { chunks: input.chunks, totalBytes: undefined, close() {} };
  try {
    return await BackupReader.open(isPath ? input : input.name, source, key);
  } catch (error) {
    source.close();
    throw error;
  }
}

/** Reads and checks the whole file. `onBlock` is called for each block of records, and may throw to stop. */
export async function verifyBackup(
  input: BackupInput,
  key?: string,
  onBlock?: (backup: OpenBackup, block: RecordBlock) => void,
): Promise<VerifiedBackup> {
  const backup = await openBackup(input, key);
  try {
    for await (const block of backup.blocks()) onBlock?.(backup, block);
    return { header: backup.header, totals: backup.totals, fileBytes: backup.doneBytes };
  } finally {
    backup.close();
  }
}

class BackupReader implements OpenBackup {
  header!: BackupHeader;
  readonly totals: BackupTotals = { records: 0, keys: 0, recordBytes: 0 };
  readonly #name: string;
  readonly #source: Source;
  readonly #bytes: ByteReader;
  #cipher: BlockCipher | undefined;
  #checksum = 0;
  /** The offset of the block being read. */
  #blockAt = 0;

  private constructor(name: string, source: Source) {
    this.#name = name;
    this.#source = source;
    this.#bytes = new ByteReader(source.chunks);
  }

  static async open(name: string, source: Source, key: string | undefined): Promise<BackupReader> {
    const reader = new BackupReader(name, source);
    const formatVersion = await reader.#readVersion();
    await reader.#readHeader(await reader.#readParameters(key), formatVersion);
    return reader;
  }

  get totalBytes(): number | undefined {
    return this.#source.totalBytes;
  }

  get doneBytes(): number {
    return this.#bytes.position;
  }

  async *blocks(): AsyncGenerator<RecordBlock> {
    if (this.header.formatVersion === INCREMENT_VERSION)
      throw this.#refused(
        'is an increment, which holds only changes; give its directory, and a time with --at',
      );
    yield* this.contents() as AsyncGenerator<RecordBlock>;
  }

  async *contents(): AsyncGenerator<RecordBlock | ChangeBlock> {
    const rules = new BlockRules(this.header.formatVersion);
    for (;;) {
      const { type, content } = await this.#readBlock();
      if (type === TRAILER_BLOCK && rules.mayEnd) return await this.#checkEnd(content);
      if (type === CHANGES_BLOCK && this.header.formatVersion === INCREMENT_VERSION) {
        yield { changes: this.#parsed(() => unpackChanges(content)) };
        continue;
      }
      if (type !== RECORDS_BLOCK) throw this.#damaged('is of an unexpected type');
      const block = this.#parsed(() => ({ packed: content, records: unpackRecords(content) }));
      if (rules.add(block) !== undefined) throw this.#damaged('is malformed');
      addToTotals(this.totals, block);
      yield block;
    }
  }

  close(): void {
    this.#source.close();
  }

  async #readVersion(): Promise<number> {
    const start = await this.#read(VERSION_END);
    if (start.length === 0) throw this.#broken('is empty; check that the backup or the copy succeeded');
    if (!start.subarray(0, MAGIC.length).equals(MAGIC.subarray(0, start.length)))
      throw this.#broken(describeOtherFile(Buffer.concat([start, await this.#read(EXAMINED_BYTES)])));
    await this.#readChecksumOf(start);
    const version = start.readUInt16BE(VERSION_AT);
    if (version >= STRINGS_VERSION && version <= INCREMENT_VERSION) return version;
    throw this.#refused(
      `has format version ${version}, but this kvcli reads up to version ${INCREMENT_VERSION}; use a newer kvcli`,
    );
  }

  /** Sets up decryption, and resolves with the backup's id. */
  async #readParameters(key: string | undefined): Promise<string> {
    const parameters = await this.#readChecked(PARAMETER_BYTES);
    const [saltAt, keyCheckAt] = [1 + ID_BYTES, 1 + ID_BYTES + SALT_BYTES];
    const id = parameters.toString('hex', 1, saltAt);
    if (parameters[0] === CIPHER_NONE) {
      if (key === undefined) return id;
      // Otherwise anyone who can replace the file could pass off their own data as authenticated.
      throw this.#refused(
        'is not encrypted, so the key cannot authenticate it; if you trust the file, omit --key-file',
      );
    }
    if (parameters[0] !== CIPHER_AES_256_GCM) throw this.#refused('has an unknown cipher; use a newer kvcli');
    if (key === undefined) throw this.#refused('is encrypted; pass its key with --key-file');
    const { fileKey, keyCheck } = deriveKey(key, parameters.subarray(saltAt, keyCheckAt));
    if (!keyCheck.equals(parameters.subarray(keyCheckAt)))
      throw this.#refused('was encrypted with another key; pass the key file that the backup was taken with');
    this.#cipher = new BlockCipher(fileKey, parameters);
    return id;
  }

  async #readHeader(id: string, formatVersion: number): Promise<void> {
    const { type, content } = await this.#readBlock();
    const fields = type === HEADER_BLOCK ? this.#fieldsOf(content) : {};
    const { clusterId, takenAtMs, versionTime, chain } = fields;
    if (
      typeof clusterId !== 'string' ||
      !isCount(versionTime) ||
      !isCount(takenAtMs) ||
      takenAtMs > DATE_MS_MAX ||
      (chain !== undefined && !isChainLink(chain))
    )
      throw this.#damaged('is not a valid header');
    const isEncrypted = this.#cipher !== undefined;
    this.header = {
      clusterId,
      takenAtMs,
      versionTime,
      ...(fields.redisBehavior === REDIS_BEHAVIOR && { redisBehavior: REDIS_BEHAVIOR }),
      ...(chain && { chain }),
      id,
      formatVersion,
      isEncrypted,
    };
  }

  async #checkEnd(trailer: Buffer): Promise<void> {
    const stated = this.#fieldsOf(trailer);
    if (Object.entries(this.totals).some(([name, total]) => stated[name] !== total))
      throw this.#damaged('has totals that differ from the records');
    const end = formatCount(this.#bytes.position);
    if ((await this.#read(1)).length > 0)
      throw this.#broken(
        `has extra data after the backup, which is ${end} bytes long; cut it off, or copy the file again`,
      );
  }

  async #readBlock(): Promise<{ type: number; content: Buffer }> {
    this.#blockAt = this.#bytes.position;
    const head = await this.#readChecked(BLOCK_HEAD_BYTES);
    const [type, length] = [head.readUInt8(), head.readUInt32BE(1)];
    if (length > PAYLOAD_BYTES_MAX) throw this.#damaged('is too long');
    const payload = await this.#readChecked(length);
    const compressed = this.#cipher === undefined ? payload : this.#cipher.decrypt(type, payload);
    if (compressed === undefined) throw this.#damaged('fails authentication');
    const content = await decompress(compressed);
    if (content === undefined) throw this.#damaged('cannot be decompressed');
    return { type, content };
  }

  async #readChecked(length: number): Promise<Buffer> {
    const bytes = await this.#read(length);
    await this.#readChecksumOf(bytes);
    return bytes;
  }

  /** Also detects that `part` was cut short, because the checksum is then missing. */
  async #readChecksumOf(part: Buffer): Promise<void> {
    const stored = await this.#read(CHECKSUM_BYTES);
    if (stored.length < CHECKSUM_BYTES)
      throw this.#broken(
        `is truncated: it ends after ${formatCount(this.#bytes.position)} bytes; copy it again, or use another backup`,
      );
    this.#checksum = crc32(part, this.#checksum);
    if (stored.readUInt32BE() !== this.#checksum) throw this.#damaged('fails its checksum');
  }

  #read(length: number): Promise<Buffer> {
    return this.#bytes.read(length).catch((error) => {
      throw fileError('read', this.#name, error);
    });
  }

  #fieldsOf(content: Buffer): Record<string, unknown> {
    return this.#parsed(() => JSON.parse(content.toString()) ?? {});
  }

  #parsed<T>(parse: () => T): T {
    try {
      return parse();
    } catch {
      throw this.#damaged('is malformed');
    }
  }

  #damaged(problem: string): UsageError {
    const part = this.#blockAt === 0 ? 'its preamble' : `the block at byte ${formatCount(this.#blockAt)}`;
    return this.#broken(`is damaged: ${part} ${problem}; copy it again, or use another backup`);
  }

  #broken(predicate: string): DamagedBackup {
    return new DamagedBackup(`${this.#name} ${predicate}`);
  }

  #refused(predicate: string): UsageError {
    return new UsageError(`${this.#name} ${predicate}`);
  }
}

function isChainLink(value: unknown): value is ChainLink {
  const { follower, sequence, moment, previous } = (value ?? {}) as Record<string, unknown>;
  const isId = (id: unknown) => typeof id === 'string' && /^[0-9a-f]{32}$/.test(id);
  return isId(follower) && isCount(sequence) && isId(moment) && (previous === undefined || isId(previous));
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
