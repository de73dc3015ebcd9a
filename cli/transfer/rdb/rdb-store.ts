/** An RDB file as the source of a migration. It lists its keys in the order of the file, each with the offset of its value. */
import { KvError } from '../../../src/base/errors.ts';
import { VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { formatBytes, formatCount } from '../../../src/base/quantity.ts';
import { Semaphore } from '../../../src/base/semaphore.ts';
import type { CollectionType } from '../../../src/collections/collection.ts';
import { decodePieces, decodeValue, type Piece } from '../../../src/rdb/decode.ts';
import type { Templates } from '../../../src/rdb/encodings.ts';
import { type ByteSource, MalformedRdb, RdbReader } from '../../../src/rdb/reader.ts';
import type { OnBytes } from '../../output/large-values.ts';
import { nextTurn, type Session } from '../../session.ts';
import { CollectionSorter } from '../large/collection-sorter.ts';
import { SectionSorter } from '../large/section-sorter.ts';
import { type AnyValue, closeValue } from '../large/spooled-collection.ts';
import { withoutFieldTtls } from '../large/timed-hash.ts';
import { KeyProblem } from '../migration/findings.ts';
import { covers, idOf, type KeyState, type Scope, type Snapshot, type StoreKey } from '../migration/store.ts';
import type { RemoteClock } from '../remote-clock.ts';
import type { RdbFile } from './rdb-file.ts';
import { type KeyRecord, Records } from './records.ts';

export interface RdbStoreOptions {
  readonly scope: Scope;
  readonly keyCount: number;
  /** The cluster's, on which the file's expiry times count. */
  readonly clock: RemoteClock;
  readonly collectionBytesMax: number;
  readonly dropsFieldTtls: boolean;
}

const BYTES_IN_FLIGHT_MAX = 16 * 1024 * 1024;
const PAGE_KEYS = 500;
const PAGE_BYTES = 256 * 1024;
/** A larger collection is sorted in temporary files. */
const PIECE_BYTES = 1024 * 1024;
const SORTS_MAX = 2;
const NAMES_MEMORY_BYTES = 16 * 1024 * 1024;

export class RdbStore implements Snapshot {
  readonly name = 'the file';
  readonly keyCount: number;
  readonly #session: Session;
  readonly #file: RdbFile;
  readonly #options: RdbStoreOptions;
  readonly #values: ByteSource;
  readonly #budget = new Semaphore(BYTES_IN_FLIGHT_MAX);
  readonly #sorts = new Semaphore(SORTS_MAX);
  #templates: Templates = new Map();

  constructor(session: Session, file: RdbFile, options: RdbStoreOptions) {
    this.keyCount = options.keyCount;
    this.#session = session;
    this.#file = file;
    this.#options = options;
    this.#values = file.source();
  }

  async *pages(): AsyncGenerator<KeyRecord[]> {
    const records = new Records(this.#file.source());
    this.#templates = records.templates;
    let [page, start]: [KeyRecord[], number] = [[], 0];
    for (const record of records) {
      if (record.kind !== 'key') continue;
      if (covers(this.#options.scope, record)) page.push(record);
      if (page.length < PAGE_KEYS && record.offset - start < PAGE_BYTES) continue;
      this.#file.requireUnchanged();
      yield page;
      [page, start] = [[], record.offset];
      // A dry run waits for nothing else, and would not notice an interrupt.
      await nextTurn(this.#session);
    }
    yield page;
  }

  /** Sorts the names of both sides together, in bounded memory. Of two equal names, the sort keeps the later one: the file's. */
  async *lacking(others: AsyncIterable<readonly StoreKey[]>): AsyncGenerator<StoreKey[]> {
    const names = new SectionSorter('hash', 0, NAMES_MEMORY_BYTES);
    try {
      for await (const page of others) for (const key of page) names.add([idOf(key), 'other']);
      for await (const page of this.pages())
        for (const key of page) if (!this.#hasExpired(key)) names.add([idOf(key), '']);
      for await (const strings of names.sorted(() => nextTurn(this.#session)))
        yield strings.filter((_, i) => i % 2 === 0 && strings[i + 1] !== '').map(keyWithId);
    } finally {
      names.close();
    }
  }

  async read(key: StoreKey, use: (state: KeyState) => Promise<void>, onBytes?: OnBytes): Promise<boolean> {
    const record = key as KeyRecord;
    if (this.#hasExpired(record)) return false;
    return this.#budget.run(record.bytes, async () => {
      const decoded = await this.#decode(record, onBytes);
      if (decoded === undefined) return false;
      let value = decoded;
      try {
        if (this.#options.dropsFieldTtls) value = await withoutFieldTtls(value);
        await use({ value, endsAtMs: record.expiresAtMs - this.#options.clock.offsetMs });
      } finally {
        closeValue(value);
        closeValue(decoded);
      }
      return true;
    });
  }

  async check(isForced = false): Promise<void> {
    if (isForced) this.#file.requireUnchanged();
  }

  #hasExpired({ expiresAtMs }: KeyRecord): boolean {
    return Number.isFinite(expiresAtMs) && expiresAtMs <= this.#options.clock.nowMs;
  }

  /** Undefined for a hash whose fields have all expired. @throws KeyProblem */
  async #decode({ encoding, offset, bytes }: KeyRecord, onBytes?: OnBytes): Promise<AnyValue | undefined> {
    const { clock, collectionBytesMax } = this.#options;
    const stringBytesMax = Math.max(VALUE_BYTES_MAX, encoding.type === 'string' ? 0 : collectionBytesMax);
    const reader = new RdbReader(this.#values, { stringBytesMax }, offset);
    const options = {
      nowMs: clock.nowMs,
      collectionBytesMax,
      templates: this.#templates,
      pieceBytes: PIECE_BYTES,
    };
    try {
      if (encoding.type === 'string' || encoding.type === 'foreign')
        return decodeValue(reader, encoding, options);
      const pieces = decodePieces(reader, encoding, options);
      const first: Piece = pieces.next().value;
      const onPiece = () => onBytes?.('read', reader.offset - offset, bytes);
      const value = first.isWhole
        ? first.collection
        : await this.#sorts.run(1, () => this.#join(encoding.type, [[first], pieces], onPiece));
      if (value === undefined || value.length <= collectionBytesMax) return value;
      closeValue(value);
      const limit = `${formatBytes(collectionBytesMax)} (kvd --max-collection-size)`;
      throw new KeyProblem('size', `the ${encoding.type} is larger than ${limit}`);
    } catch (error) {
      throw problemOf(error);
    }
  }

  async #join(
    type: CollectionType,
    runs: Iterable<Piece>[],
    onPiece: () => void,
  ): Promise<AnyValue | undefined> {
    const sorter = new CollectionSorter(type);
    let isEmpty = true;
    try {
      for (const pieces of runs)
        for (const { collection } of pieces) {
          if (collection !== undefined) sorter.add(collection);
          isEmpty &&= collection === undefined;
          onPiece();
          await nextTurn(this.#session);
        }
      return isEmpty ? undefined : await sorter.finish(() => nextTurn(this.#session));
    } finally {
      sorter.close();
    }
  }
}

function problemOf(error: unknown): unknown {
  if (error instanceof MalformedRdb)
    return new KeyProblem(
      'source',
      `the value is invalid at offset ${formatCount(error.offset)}: ${error.message}`,
    );
  if (!(error instanceof KvError) || error.code === 'ABORTED') return error;
  return new KeyProblem(error.code === 'TOO_LARGE' ? 'size' : 'type', error.message);
}

/** The inverse of `idOf`. */
function keyWithId(id: string): StoreKey {
  return { database: Number.parseInt(id, 10), name: id.slice(id.indexOf(':') + 1) };
}
