/**
 * Reads one key of a Redis server: first its type and size, so that the server never has to send a value that cannot be
 * stored, and then its contents and TTL together. Many keys are read at once, which fills the pipeline. A large collection
 * is read in pieces, which are sorted in temporary files.
 */

import { VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { formatBytes, formatCount, plural } from '../../../src/base/quantity.ts';
import { Semaphore } from '../../../src/base/semaphore.ts';
import { type CollectionType, VALUE_TYPES, type ValueType } from '../../../src/collections/collection.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import type { OnBytes } from '../../output/large-values.ts';
import { nextTurn, type Session } from '../../session.ts';
import { CollectionSorter } from '../large/collection-sorter.ts';
import { type AnyValue, closeValue, isTimed } from '../large/spooled-collection.ts';
import { KeyBusy, KeyProblem } from '../migration/findings.ts';
import type { KeyState, StoreKey } from '../migration/store.ts';
import { ConsistentReads, type Obstacle } from './consistent-reads.ts';
import { hashWithTtls } from './field-ttls.ts';
import { FirstReads } from './first-reads.ts';
import { accepted, KeyChanged, TTL_ABSENT } from './key-replies.ts';
import { PIECE_BYTES, type Piece, PieceReader, type Shape } from './piece-reader.ts';
import { collectionPieces, stringPieces } from './pieces.ts';
import { bytesIn, type Command, integerIn, itemsIn, stringIn } from './pipeline.ts';
import type { RedisServer } from './server.ts';
import { groupPieces, groupProgress } from './stream-pieces.ts';
import { COMMANDS, collectionOf, REDIS_TRAITS } from './types.ts';

export interface ReaderOptions {
  readonly collectionBytesMax: number;
  /** The caller can wait until the writers of a large collection have stopped, so one scan of it is enough. */
  readonly canWait: boolean;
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
/** A guess at a reply that describes the groups of a stream. */
const GROUPS_BYTES = 16 * 1024;
const ATTEMPTS_MAX = 10;
/** For a collection that cannot be read whole, where each attempt is a long scan. */
const LARGE_ATTEMPTS_MAX = 3;
/** Up to this size, a collection that has changed during its scan is read with one command, if the server has the memory. */
const LARGE_REPLY_BYTES_MAX = 64 * 1024 * 1024;
const TTL_NONE = -1;

interface Size {
  readonly type: ValueType;
  readonly count: number;
  /** The elements, and the items that a reply nests in them. */
  readonly items: number;
  readonly bytes: number;
}

/** The attempts to read one key. */
interface Reading {
  readonly key: StoreKey;
  readonly onBytes: OnBytes | undefined;
  attempt: number;
  /** What the last complete scan found. Unlike an estimate, it can justify a large reply. */
  scanned?: Size;
}

export class KeyReader {
  readonly #source: RedisServer;
  readonly #session: Session;
  readonly #canWait: boolean;
  readonly #collectionBytesMax: number;
  readonly #budget = new Semaphore(BYTES_IN_FLIGHT_MAX);
  readonly #reads: ConsistentReads;
  readonly #firstReads: FirstReads;
  #hasMemoryUsage = true;

  constructor(source: RedisServer, session: Session, { collectionBytesMax, canWait }: ReaderOptions) {
    this.#source = source;
    this.#session = session;
    this.#canWait = canWait;
    this.#reads = new ConsistentReads(source, session.clock);
    this.#firstReads = new FirstReads(source, this.#reads, session.clock);
    this.#collectionBytesMax = collectionBytesMax;
  }

  /**
   * Passes the key's value to `use`, and counts it as in memory until `use` has finished.
   * @returns false if the key no longer exists.
   * @throws KeyProblem; UsageError if the connection has failed.
   */
  async read(key: StoreKey, use: (found: KeyState) => Promise<void>, onBytes?: OnBytes): Promise<boolean> {
    for (const reading: Reading = { key, onBytes, attempt: 1 }; ; reading.attempt++) {
      let size: Size | undefined;
      const first = await this.#firstReads.read(key);
      if ('value' in first) {
        await use({ value: first.value, endsAtMs: this.#endOf(first.ttlMs) });
        return true;
      }
      const type = typeIn(first.type);
      if (type === undefined) return false;
      try {
        size = type === 'string' ? await this.#measureString(key) : await this.#measure(key, type);
        return await this.#fetchAndUse(reading, size, use);
      } catch (error) {
        if (!(error instanceof KeyChanged)) throw error;
        const isLarge = size !== undefined && !fitsOneReply(size);
        if (reading.attempt >= (isLarge ? (this.#canWait ? 1 : LARGE_ATTEMPTS_MAX) : ATTEMPTS_MAX))
          throw new KeyBusy(reading.attempt, reading.scanned ?? size ?? { type, bytes: 0 });
      }
    }
  }

  /** Reads a stream without its entries, and not at one instant. Undefined if the key is no such stream. */
  async readGroups(key: StoreKey): Promise<AnyValue | undefined> {
    const reader = new PieceReader(this.#source, key, { type: 'stream', count: 1, bytes: GROUPS_BYTES });
    const sorter = new CollectionSorter('stream');
    try {
      for await (const piece of groupPieces(reader)) sorter.add((await piece.convert())!);
      return await sorter.finish(() => nextTurn(this.#session));
    } catch (error) {
      if (error instanceof KeyChanged || error instanceof KeyProblem) return undefined;
      throw error;
    } finally {
      sorter.close();
    }
  }

  #fetchAndUse(reading: Reading, size: Size, use: (found: KeyState) => Promise<void>): Promise<boolean> {
    return this.#budget.run(memoryOf(size), async () => {
      const found = await this.#fetch(reading, size);
      if (found === undefined) return false;
      try {
        this.#requireSize(found.value);
        await use(found);
        return true;
      } finally {
        closeValue(found.value);
      }
    });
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
    if (bytes !== undefined && REDIS_TRAITS[type].isMemoryUsageReliable && count <= SAMPLES) {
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
  async #fetch(reading: Reading, size: Size): Promise<KeyState | undefined> {
    const { condition } = this.#source;
    const [{ key, attempt, scanned }, { type }] = [reading, size];
    if (scanned?.type === type && fitsLargeReply(scanned) && replyBytesOf(scanned) <= condition.windowBytes)
      return this.#whole(key, type, replyBytesOf(scanned));
    const replyBytes = replyBytesOf(size);
    const exceedsWindow = replyBytes > condition.windowBytes;
    const risksEviction = exceedsWindow && condition.risksFirstEviction(replyBytes);
    const lacksRoom = exceedsWindow || memoryOf(size) > BYTES_IN_FLIGHT_MAX;
    const risksDisconnect = replyBytes >= condition.lostReplyBytes;
    if (!fitsOneReply(size) || risksEviction || risksDisconnect || (lacksRoom && attempt === 1)) {
      const found = await (type === 'string'
        ? this.#stringInPieces(key, size)
        : this.#collectionInPieces(reading, { ...size, type }));
      if (typeof found !== 'string') return found;
      if (found === 'denied') condition.hasDeniedPieces = true;
      if (!fitsOneReply(size)) {
        const cause = found === 'denied' ? 'refused them' : 'is out of memory';
        throw new KeyProblem(
          'source',
          `a ${type} of this size needs WATCH and MULTI, but the ${this.#source.role} ${cause}`,
        );
      }
      if (found === 'denied' && risksEviction)
        throw new KeyProblem(
          'source',
          `without WATCH and MULTI, reading it could make the ${this.#source.role} evict keys`,
        );
    }
    return this.#whole(key, type, replyBytes);
  }

  async #whole(key: StoreKey, type: ValueType, replyBytes: number): Promise<KeyState | undefined> {
    const [contents, ttlMs] = await this.#reads.whole(key, COMMANDS[type].read(key.name), replyBytes);
    const endsAtMs = this.#endOf(ttlMs);
    if (ttlMs === TTL_ABSENT || contents.type === 'nil') return undefined;
    if (type === 'hash' && itemsIn(contents).length > 0)
      return { value: await this.#hashOf(key, itemsIn(contents)), endsAtMs };
    const value = type === 'string' ? bytesIn(contents) : collectionOf(type, itemsIn(contents));
    return value && { value, endsAtMs };
  }

  /** Only a hash with TTLs may lose fields during its read, because no retry could prevent that. */
  async #hashOf(key: StoreKey, pairs: readonly Reply[]): Promise<AnyValue> {
    const hash = await hashWithTtls(this.#source, key, pairs);
    if (hash === undefined || (2 * hash.size < pairs.length && !isTimed(hash))) throw new KeyChanged();
    return hash;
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

  async #collectionInPieces(reading: Reading, shape: Size & Shape): Promise<KeyState | Obstacle | undefined> {
    const sorter = new CollectionSorter(shape.type);
    const { key, onBytes } = reading;
    const unwatchedState = async () =>
      shape.type === 'stream' ? groupProgress(new PieceReader(this.#source, key, shape)) : '';
    const read = async () => {
      const before = await unwatchedState();
      const total = { ...shape, items: shape.count, bytes: 0 };
      for await (const piece of this.#pieces(key, shape)) {
        const collection = await piece.convert();
        if (collection !== undefined) sorter.add(collection);
        total.bytes += piece.bytesMin;
        total.items += piece.nestedItems;
        onBytes?.('read', total.bytes, Math.max(total.bytes, shape.bytes));
      }
      reading.scanned = total;
      if ((await unwatchedState()) !== before) throw new KeyChanged();
    };
    try {
      // Expiring fields could break every WATCH. A following run hears of any real write, and then reads the key again.
      const ttlMs = await this.#reads.watched(key, read, () => this.#canWait && sorter.isTimed);
      if (typeof ttlMs === 'string') return ttlMs;
      if (ttlMs === TTL_ABSENT) return undefined;
      const found = {
        endsAtMs: this.#endOf(ttlMs),
        value: sorter.orderedHash ?? (await sorter.finish(() => nextTurn(this.#session))),
      };
      // Redis keeps a hash whose fields have all expired until it reclaims them.
      return shape.type === 'hash' && found.value.size === 0 ? undefined : found;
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

/** Undefined for an absent key. @throws KeyProblem */
function typeIn(reply: Reply): ValueType | undefined {
  const name = stringIn(accepted(reply));
  const type = VALUE_TYPES.find((each) => each === name);
  if (type !== undefined || name === 'none') return type;
  throw new KeyProblem('type', `Quoral cannot store values of the module type ${JSON.stringify(name)}`);
}

function fitsOneReply({ bytes, items }: Size): boolean {
  return bytes <= VALUE_BYTES_MAX && items <= REPLY_ELEMENTS_MAX;
}

function fitsLargeReply({ bytes, items }: Size): boolean {
  return bytes <= LARGE_REPLY_BYTES_MAX && items <= REPLY_ELEMENTS_MAX;
}

function replyBytesOf({ bytes, items }: Size): number {
  return bytes + items * FRAMING_BYTES;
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
