/**
 * Reads one key of the source: first its type and size, so that the source never has to send a value that cannot be
 * stored, and then its contents and TTL together. Many keys are read at once, which fills the pipeline.
 */
import { VALUE_BYTES_MAX } from '../../../src/base/limits.js';
import { formatBytes, formatCount, plural } from '../../../src/base/quantity.js';
import {
  type CollectionType,
  VALUE_TYPES,
  type Value,
  type ValueType,
} from '../../../src/collections/collection.js';
import type { Clock } from '../../../src/ports/clock.js';
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { ByteBudget } from './byte-budget.js';
import { ConsistentReads, type KeyState } from './consistent-reads.js';
import { KeyProblem } from './findings.js';
import { accepted, KeyChanged } from './key-replies.js';
import { collectionPieces, fieldPieces, PIECE_BYTES, type Shape, stringPieces } from './pieces.js';
import { bytesIn, type Command, integerIn, itemsIn, stringIn } from './pipeline.js';
import type { RedisSource, SourceKey } from './source.js';
import { COMMANDS, collectionOf, storedBytesMin } from './types.js';

/** A state that the key had at one instant. */
export interface SourceValue {
  readonly value: Value;
  /** When the key expires, on kvcli's monotonic clock; infinite if it does not. */
  readonly endsAtMs: number;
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
const ATTEMPTS_MAX = 10;
const TTL_ABSENT = -2;
const TTL_NONE = -1;

interface Size {
  readonly type: ValueType;
  readonly count: number;
  readonly bytes: number;
}

export class KeyReader {
  readonly #source: RedisSource;
  readonly #clock: Clock;
  readonly #collectionBytesMax: number;
  readonly #budget = new ByteBudget(BYTES_IN_FLIGHT_MAX);
  readonly #reads: ConsistentReads;
  #hasMemoryUsage = true;

  constructor(source: RedisSource, clock: Clock, collectionBytesMax: number) {
    this.#source = source;
    this.#clock = clock;
    this.#reads = new ConsistentReads(source, clock);
    this.#collectionBytesMax = collectionBytesMax;
  }

  /**
   * Passes the key's value to `use`, and counts it as in memory until `use` has finished.
   * @returns false if the key no longer exists.
   * @throws KeyProblem; UsageError if the connection has failed.
   */
  async read(key: SourceKey, use: (found: SourceValue) => Promise<void>): Promise<boolean> {
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      try {
        const type = await this.#typeOf(key);
        if (type === undefined) return false;
        const size = type === 'string' ? await this.#measureString(key) : await this.#measure(key, type);
        return await this.#budget.spend(size.bytes + size.count * ELEMENT_BYTES, async () => {
          const found = await this.#valueOf(key, type, await this.#fetch(key, size, attempt));
          if (found !== undefined) await use(found);
          return found !== undefined;
        });
      } catch (error) {
        if (!(error instanceof KeyChanged)) throw error;
      }
    }
    throw new KeyProblem('source', `it changed during each of ${ATTEMPTS_MAX} attempts to read it`);
  }

  async #typeOf(key: SourceKey): Promise<ValueType | undefined> {
    const name = stringIn(await this.#ask(key, ['TYPE', key.name]));
    const type = VALUE_TYPES.find((each) => each === name);
    if (type !== undefined || name === 'none') return type;
    const kind = name === 'stream' ? 'streams' : `values of the module type ${JSON.stringify(name)}`;
    throw new KeyProblem('type', `Quoral cannot store ${kind}`);
  }

  async #measureString(key: SourceKey): Promise<Size> {
    const bytes = integerIn(await this.#ask(key, [COMMANDS.string.size, key.name]));
    requireStringSize(bytes);
    return { type: 'string', count: 1, bytes };
  }

  /** Estimates the size of a collection. @throws KeyProblem if it is certainly too large. */
  async #measure(key: SourceKey, type: CollectionType): Promise<Size> {
    const usage = this.#hasMemoryUsage ? [['MEMORY', 'USAGE', key.name, 'SAMPLES', String(SAMPLES)]] : [];
    const [size, memory] = await this.#source.send(key.database, [[COMMANDS[type].size, key.name], ...usage]);
    const count = integerIn(accepted(size));
    if (memory?.type === 'error') this.#hasMemoryUsage = false;
    const overhead = count * ELEMENT_BYTES;
    if (count > this.#collectionBytesMax) throw this.#tooLarge(type, count);
    const bytes = memory?.type === 'integer' ? integerIn(memory) : undefined;
    if (bytes !== undefined && count <= SAMPLES) {
      if (bytes <= PIECE_BYTES) return { type, count, bytes };
      if (bytes > ALLOCATION_FACTOR * this.#collectionBytesMax + overhead) throw this.#tooLarge(type, count);
    }
    const measure = () => this.#walk(key, { type, count, bytes });
    return { type, count, bytes: await this.#budget.spend(2 * PIECE_BYTES, measure) };
  }

  /** Reads a collection in pieces, and resolves with its size. @throws KeyProblem as soon as that exceeds the limit. */
  async #walk(key: SourceKey, shape: Shape, onPiece?: (items: readonly Reply[]) => void): Promise<number> {
    let total = 0;
    for await (const items of collectionPieces(this.#source, key, shape)) {
      total += storedBytesMin(shape.type, items);
      if (total > this.#collectionBytesMax) throw this.#tooLarge(shape.type, shape.count);
      onPiece?.(items);
    }
    return total;
  }

  /**
   * Reads in pieces if the source has no room for the whole reply. A key that changes often can only be read whole, so
   * a retry does that, unless it could cost the source its first keys. A reply that exceeds the window is read alone.
   */
  async #fetch(key: SourceKey, size: Size, attempt: number): Promise<KeyState> {
    const { condition } = this.#source;
    const replyBytes = size.bytes + size.count * FRAMING_BYTES;
    if (replyBytes > condition.windowBytes && (attempt === 1 || condition.risksFirstEviction(replyBytes))) {
      const state = await this.#reads.watched(key, () => this.#assemble(key, size));
      if (state === 'denied') {
        condition.hasDeniedPieces = true;
        if (condition.risksFirstEviction(replyBytes))
          throw new KeyProblem(
            'source',
            'without WATCH and MULTI, reading it could make the source evict keys',
          );
      } else if (state !== undefined) return state;
    }
    return this.#reads.whole(key, COMMANDS[size.type].read(key.name), replyBytes);
  }

  /** Builds the reply to the type's `read` from pieces. */
  async #assemble(key: SourceKey, { type, count, bytes }: Size): Promise<Reply> {
    if (type !== 'string') {
      const pieces: (readonly Reply[])[] = [];
      await this.#walk(key, { type, count, bytes }, (items) => pieces.push(items));
      return { type: 'array', items: pieces.flat() };
    }
    const pieces: Uint8Array[] = [];
    let total = 0;
    for await (const piece of stringPieces(this.#source, key)) {
      total += piece.length;
      if (total > bytes) throw new KeyChanged();
      pieces.push(piece);
    }
    return { type: 'string', bytes: Buffer.concat(pieces) };
  }

  async #valueOf(
    key: SourceKey,
    type: ValueType,
    [contents, ttlMs]: KeyState,
  ): Promise<SourceValue | undefined> {
    // Counted from the reply, so that the copy never expires before the original.
    const endsAtMs = ttlMs === TTL_NONE ? Number.POSITIVE_INFINITY : this.#clock.monotonicMs() + ttlMs;
    if (ttlMs === TTL_ABSENT || contents.type === 'nil') return undefined;
    if (type === 'string') {
      const value = bytesIn(contents);
      requireStringSize(value.length);
      return { value, endsAtMs };
    }
    const value = collectionOf(type, itemsIn(contents));
    if (value === undefined) return undefined;
    if (value.length > this.#collectionBytesMax) throw this.#tooLarge(type, value.size);
    if (type === 'hash' && this.#source.survey.hasFieldTtls)
      await this.#requireNoFieldTtl(key, itemsIn(contents));
    return { value, endsAtMs };
  }

  async #requireNoFieldTtl(key: SourceKey, pairs: readonly Reply[]): Promise<void> {
    for (const fields of fieldPieces(this.#source, pairs)) {
      const reply = await this.#ask(key, ['HPTTL', key.name, 'FIELDS', String(fields.length), ...fields]);
      const ttls = itemsIn(reply).map(integerIn);
      if (ttls.some((ttlMs) => ttlMs >= 0))
        throw new KeyProblem('field-ttl', 'Quoral cannot store a hash whose fields have TTLs');
      // A field that is gone may have had one.
      if (ttls.includes(TTL_ABSENT)) throw new KeyChanged();
    }
  }

  async #ask({ database }: SourceKey, command: Command): Promise<Reply> {
    return accepted((await this.#source.send(database, [command]))[0]);
  }

  #tooLarge(type: CollectionType, count: number): KeyProblem {
    const limit = `${formatBytes(this.#collectionBytesMax)} (kvd --max-collection-size)`;
    return new KeyProblem('size', `the ${type} of ${plural(count, 'element')} is larger than ${limit}`);
  }
}

function requireStringSize(bytes: number): void {
  if (bytes <= VALUE_BYTES_MAX) return;
  throw new KeyProblem(
    'size',
    `the string has ${formatCount(bytes)} bytes, more than ${formatCount(VALUE_BYTES_MAX)}`,
  );
}
