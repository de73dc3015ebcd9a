/**
 * Reads one key of the source: first its type and size, so that the source never has to send a value that cannot be
 * stored, and then its contents and TTL together. Many keys are read at once, which fills the pipeline. A large collection
 * is read in pieces, which are sorted in temporary files.
 */

import { VALUE_BYTES_MAX } from '../../../src/base/limits.js';
import { formatBytes, formatCount, plural } from '../../../src/base/quantity.js';
import { Semaphore } from '../../../src/base/semaphore.js';
import { type CollectionType, VALUE_TYPES, type ValueType } from '../../../src/collections/collection.js';
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { nextTurn, type Session } from '../../session.js';
import { CollectionSorter } from '../large/collection-sorter.js';
import { type AnyValue, closeValue } from '../large/spooled-collection.js';
import { KeyProblem } from '../migration/findings.js';
import type { KeyState, StoreKey } from '../migration/store.js';
import { ConsistentReads, type Obstacle } from './consistent-reads.js';
import { requireNoFieldTtl } from './field-ttls.js';
import { accepted, KeyChanged, TTL_ABSENT } from './key-replies.js';
import { PIECE_BYTES, type Piece, PieceReader, type Shape } from './piece-reader.js';
import { collectionPieces, stringPieces } from './pieces.js';
import { bytesIn, type Command, integerIn, itemsIn, stringIn } from './pipeline.js';
import type { RedisServer } from './server.js';
import { groupProgress } from './stream-pieces.js';
import { COMMANDS, collectionOf } from './types.js';

export interface ReaderOptions {
  readonly collectionBytesMax: number;
  /** The values are only checked, so the pieces of a large collection need not be of one instant. */
  readonly isDryRun: boolean;
}

const BYTES_IN_FLIGHT_MAX = 32 * 1024 * 1024;
/** The memory that one element takes beside its bytes, in Redis or in a parsed reply, at most. */
const ELEMENT_BYTES = 256;
/** Redis allocates less than this many times the length of a string. */
const ALLOCATION_FACTOR = 4;
/** MEMORY USAGE is exact up to this many elements, and takes no longer for more. */
const SAMPLES = 1000;
/** What a reply adds to the stored bytes of an element: its framing, and the digits of a number. */
const FRAMING_BYTES = 32;
const REPLY_ELEMENTS_MAX = 2_000_000;
const ATTEMPTS_MAX = 10;
/** For a collection that cannot be read whole, where each attempt is a long scan. */
const LARGE_ATTEMPTS_MAX = 3;
const TTL_NONE = -1;

interface Size {
  readonly type: ValueType;
  readonly count: number;
  /** The elements, and the items that a reply nests in them. */
  readonly items: number;
  readonly bytes: number;
}

export class KeyReader {
  readonly #source: RedisServer;
  readonly #session: Session;
  readonly #isDryRun: boolean;
  readonly #collectionBytesMax: number;
  readonly #budget = new Semaphore(BYTES_IN_FLIGHT_MAX);
  readonly #reads: ConsistentReads;
  #hasMemoryUsage = true;

  constructor(source: RedisServer, session: Session, { collectionBytesMax, isDryRun }: ReaderOptions) {
    this.#source = source;
    this.#session = session;
    this.#isDryRun = isDryRun;
    this.#reads = new ConsistentReads(source, session.clock);
    this.#collectionBytesMax = collectionBytesMax;
  }

  /**
   * Passes the key's value to `use`, and counts it as in memory until `use` has finished.
   * @returns false if the key no longer exists.
   * @throws KeyProblem; UsageError if the connection has failed.
   */
  async read(key: StoreKey, use: (found: KeyState) => Promise<void>): Promise<boolean> {
    for (let attempt = 1, attemptsMax = ATTEMPTS_MAX; ; attempt++) {
      try {
        const type = await this.#typeOf(key);
        if (type === undefined) return false;
        const size = type === 'string' ? await this.#measureString(key) : await this.#measure(key, type);
        if (!fitsOneReply(size)) attemptsMax = LARGE_ATTEMPTS_MAX;
        return await this.#budget.run(memoryOf(size), async () => {
          const found = await this.#fetch(key, size, attempt);
          if (found === undefined) return false;
          try {
            this.#requireSize(found.value);
            await use(found);
            return true;
          } finally {
            closeValue(found.value);
          }
        });
      } catch (error) {
        if (!(error instanceof KeyChanged)) throw error;
        if (attempt >= attemptsMax)
          throw new KeyProblem('source', `it changed during each of ${attempt} attempts to read it`);
      }
    }
  }

  async #typeOf(key: StoreKey): Promise<ValueType | undefined> {
    const name = stringIn(await this.#ask(key, ['TYPE', key.name]));
    const type = VALUE_TYPES.find((each) => each === name);
    if (type !== undefined || name === 'none') return type;
    throw new KeyProblem('type', `Quoral cannot store values of the module type ${JSON.stringify(name)}`);
  }

  async #measureString(key: StoreKey): Promise<Size> {
    const bytes = integerIn(await this.#ask(key, [COMMANDS.string.size, key.name]));
    requireStringSize(bytes);
    return { type: 'string', count: 1, items: 1, bytes };
  }

  /** Estimates the size of a collection. @throws KeyProblem if it is certainly too large. */
  async #measure(key: StoreKey, type: CollectionType): Promise<Size> {
    const usage = this.#hasMemoryUsage ? [['MEMORY', 'USAGE', key.name, 'SAMPLES', String(SAMPLES)]] : [];
    const [size, memory] = await this.#source.send(key.database, [[COMMANDS[type].size, key.name], ...usage]);
    const count = integerIn(accepted(size));
    if (memory?.type === 'error') this.#hasMemoryUsage = false;
    const overhead = count * ELEMENT_BYTES;
    if (count > this.#collectionBytesMax) throw this.#tooLarge(type, count);
    const bytes = memory?.type === 'integer' ? integerIn(memory) : undefined;
    // Redis stores the field names that a stream's entries share only once, and keeps deleted entries.
    if (bytes !== undefined && type !== 'stream' && count <= SAMPLES) {
      if (bytes <= PIECE_BYTES) return { type, count, items: count, bytes };
      if (bytes > ALLOCATION_FACTOR * this.#collectionBytesMax + overhead) throw this.#tooLarge(type, count);
    }
    return this.#budget.run(2 * PIECE_BYTES, async () => {
      const total = { type, count, items: count, bytes: 0 };
      for await (const piece of this.#pieces(key, { type, count, bytes })) {
        total.bytes += piece.bytesMin;
        total.items += piece.nestedItems;
        // From here on, the exact size changes nothing.
        if (total.bytes > VALUE_BYTES_MAX) return { ...total, bytes: Math.max(total.bytes, bytes ?? 0) };
      }
      return total;
    });
  }

  /** @throws KeyProblem as soon as the pieces exceed the limit. */
  async *#pieces(key: StoreKey, shape: Shape): AsyncGenerator<Piece> {
    let total = 0;
    for await (const piece of collectionPieces(this.#source, key, shape)) {
      total += piece.bytesMin;
      if (total > this.#collectionBytesMax) throw this.#tooLarge(shape.type, shape.count);
      yield piece;
    }
  }

  /**
   * Reads in pieces if the source or kvcli has no room for the whole reply. A key that changes often can only be read whole,
   * so a retry does that, unless it is too large or could cost the source its first keys. A reply that exceeds the window is
   * read alone.
   */
  async #fetch(key: StoreKey, size: Size, attempt: number): Promise<KeyState | undefined> {
    const { condition } = this.#source;
    const { type } = size;
    const replyBytes = size.bytes + size.items * FRAMING_BYTES;
    const exceedsWindow = replyBytes > condition.windowBytes;
    const risksEviction = exceedsWindow && condition.risksFirstEviction(replyBytes);
    const lacksRoom = exceedsWindow || memoryOf(size) > BYTES_IN_FLIGHT_MAX;
    if (!fitsOneReply(size) || risksEviction || (lacksRoom && attempt === 1)) {
      const found = await (type === 'string'
        ? this.#stringInPieces(key, size)
        : this.#collectionInPieces(key, { ...size, type }));
      if (typeof found !== 'string') return found;
      if (found === 'denied') condition.hasDeniedPieces = true;
      if (!fitsOneReply(size)) {
        const cause = found === 'denied' ? 'refused them' : 'is out of memory';
        throw new KeyProblem(
          'source',
          `a ${type} of this size needs WATCH and MULTI, but the source ${cause}`,
        );
      }
      if (found === 'denied' && risksEviction)
        throw new KeyProblem(
          'source',
          'without WATCH and MULTI, reading it could make the source evict keys',
        );
    }
    return this.#whole(key, type, replyBytes);
  }

  async #whole(key: StoreKey, type: ValueType, replyBytes: number): Promise<KeyState | undefined> {
    const [contents, ttlMs] = await this.#reads.whole(key, COMMANDS[type].read(key.name), replyBytes);
    const endsAtMs = this.#endOf(ttlMs);
    if (ttlMs === TTL_ABSENT || contents.type === 'nil') return undefined;
    const value = type === 'string' ? bytesIn(contents) : collectionOf(type, itemsIn(contents));
    if (type === 'hash') await requireNoFieldTtl(this.#source, key, itemsIn(contents));
    return value && { value, endsAtMs };
  }

  async #stringInPieces(key: StoreKey, { bytes }: Size): Promise<KeyState | Obstacle | undefined> {
    const pieces: Uint8Array[] = [];
    const ttlMs = await this.#reads.watched(key, async () => {
      let total = 0;
      for await (const piece of stringPieces(this.#source, key)) {
        total += piece.length;
        if (total > bytes) throw new KeyChanged();
        pieces.push(piece);
      }
    });
    if (typeof ttlMs === 'string') return ttlMs;
    return ttlMs === TTL_ABSENT ? undefined : { endsAtMs: this.#endOf(ttlMs), value: Buffer.concat(pieces) };
  }

  async #collectionInPieces(key: StoreKey, shape: Size & Shape): Promise<KeyState | Obstacle | undefined> {
    const sorter = new CollectionSorter(shape.type);
    const allowsChanges = this.#isDryRun && !fitsOneReply(shape);
    const unwatchedState = async () =>
      shape.type === 'stream' && !allowsChanges
        ? groupProgress(new PieceReader(this.#source, key, shape))
        : '';
    const read = async () => {
      const before = await unwatchedState();
      for await (const piece of this.#pieces(key, shape)) {
        const collection = await piece.convert();
        if (collection !== undefined) sorter.add(collection);
      }
      if ((await unwatchedState()) !== before) throw new KeyChanged();
    };
    try {
      const ttlMs = await this.#reads.watched(key, read, { allowsChanges });
      if (typeof ttlMs === 'string') return ttlMs;
      if (ttlMs === TTL_ABSENT) return undefined;
      return { endsAtMs: this.#endOf(ttlMs), value: await sorter.finish(() => nextTurn(this.#session)) };
    } finally {
      sorter.close();
    }
  }

  /** Counted from the reply, so that the copy never expires before the original. */
  #endOf(ttlMs: number): number {
    return ttlMs === TTL_NONE ? Number.POSITIVE_INFINITY : this.#session.clock.monotonicMs() + ttlMs;
  }

  #requireSize(value: AnyValue): void {
    if (value instanceof Uint8Array) requireStringSize(value.length);
    else if (value.length > this.#collectionBytesMax) throw this.#tooLarge(value.type, value.size);
  }

  async #ask({ database }: StoreKey, command: Command): Promise<Reply> {
    return accepted((await this.#source.send(database, [command]))[0]);
  }

  #tooLarge(type: CollectionType, count: number): KeyProblem {
    const limit = `${formatBytes(this.#collectionBytesMax)} (kvd --max-collection-size)`;
    return new KeyProblem('size', `the ${type} of ${plural(count, 'element')} is larger than ${limit}`);
  }
}

function fitsOneReply({ bytes, items }: Size): boolean {
  return bytes <= VALUE_BYTES_MAX && items <= REPLY_ELEMENTS_MAX;
}

function memoryOf({ bytes, items }: Size): number {
  return bytes + items * ELEMENT_BYTES;
}

function requireStringSize(bytes: number): void {
  if (bytes <= VALUE_BYTES_MAX) return;
  throw new KeyProblem(
    'size',
    `the string has ${formatCount(bytes)} bytes, more than ${formatCount(VALUE_BYTES_MAX)}`,
  );
}
