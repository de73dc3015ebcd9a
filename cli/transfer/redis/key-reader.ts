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
import { KeyProblem } from './findings.js';
import { bytesIn, type Command, errorOf, integerIn, itemsIn, stringIn } from './pipeline.js';
import type { RedisSource, SourceKey } from './source.js';
import { COMMANDS, collectionOf, SCAN_COMMANDS, storedBytesMin } from './types.js';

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
/** A larger collection is measured in pieces of about this size. */
const PIECE_BYTES = 256 * 1024;
const PIECE_ELEMENTS_MAX = 1000;
const ATTEMPTS_MAX = 10;
const TTL_ABSENT = -2;
const TTL_NONE = -1;

/** The key changed between two commands in a way that invalidates the read. */
class KeyChanged extends Error {}

export class KeyReader {
  readonly #source: RedisSource;
  readonly #clock: Clock;
  readonly #collectionBytesMax: number;
  readonly #budget = new ByteBudget(BYTES_IN_FLIGHT_MAX);
  #hasMemoryUsage = true;

  constructor(source: RedisSource, clock: Clock, collectionBytesMax: number) {
    this.#source = source;
    this.#clock = clock;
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
        const bytes = type === 'string' ? await this.#measureString(key) : await this.#measure(key, type);
        return await this.#budget.spend(bytes, async () => {
          const found = await this.#fetch(key, type);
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

  async #measureString(key: SourceKey): Promise<number> {
    const bytes = integerIn(await this.#ask(key, [COMMANDS.string.size, key.name]));
    requireStringSize(bytes);
    return bytes;
  }

  /** Estimates the memory that reading the collection takes. @throws KeyProblem if it is certainly too large. */
  async #measure(key: SourceKey, type: CollectionType): Promise<number> {
    const usage = this.#hasMemoryUsage ? [['MEMORY', 'USAGE', key.name, 'SAMPLES', String(SAMPLES)]] : [];
    const [size, memory] = await this.#source.send(key.database, [[COMMANDS[type].size, key.name], ...usage]);
    const count = integerIn(accepted(size));
    if (memory?.type === 'error') this.#hasMemoryUsage = false;
    const overhead = count * ELEMENT_BYTES;
    if (count > this.#collectionBytesMax) throw this.#tooLarge(type, count);
    if (memory?.type === 'integer' && count <= SAMPLES) {
      const bytes = integerIn(memory);
      if (bytes <= PIECE_BYTES) return bytes + overhead;
      if (bytes > ALLOCATION_FACTOR * this.#collectionBytesMax + overhead) throw this.#tooLarge(type, count);
    }
    // Small elements at the start say nothing about later ones, so the average size bounds a piece too.
    const fitting = memory?.type === 'integer' ? Math.ceil((count * PIECE_BYTES) / integerIn(memory)) : count;
    const measure = () => this.#measureInPieces(key, type, count, Math.min(fitting, PIECE_ELEMENTS_MAX));
    return overhead + (await this.#budget.spend(2 * PIECE_BYTES, measure));
  }

  /** Stops at the limit. The pieces start with one element, and grow as long as the elements are small. */
  async #measureInPieces(
    key: SourceKey,
    type: CollectionType,
    count: number,
    elementsMax: number,
  ): Promise<number> {
    let [total, elements, cursor] = [0, 1, '0'];
    do {
      const piece = await this.#piece(key, type, cursor, elements);
      const bytes = storedBytesMin(type, piece.items);
      total += bytes;
      if (total > this.#collectionBytesMax) throw this.#tooLarge(type, count);
      const fitting = Math.ceil((elements * PIECE_BYTES) / (bytes + 1));
      elements = Math.max(1, Math.min(8 * elements, fitting, elementsMax));
      cursor = piece.cursor;
    } while (cursor !== '0');
    return total;
  }

  async #piece(
    key: SourceKey,
    type: CollectionType,
    cursor: string,
    elements: number,
  ): Promise<{ items: readonly Reply[]; cursor: string }> {
    if (type === 'list') {
      const end = Number(cursor) + elements;
      const items = itemsIn(await this.#ask(key, ['LRANGE', key.name, cursor, String(end - 1)]));
      return { items, cursor: items.length < elements ? '0' : String(end) };
    }
    const command = [SCAN_COMMANDS[type], key.name, cursor, 'COUNT', String(elements)];
    const [next, items] = itemsIn(await this.#ask(key, command));
    return { items: itemsIn(items), cursor: stringIn(next) };
  }

  async #fetch(key: SourceKey, type: ValueType): Promise<SourceValue | undefined> {
    const [contents, ttlMs] = await this.#withTtl(key, COMMANDS[type].read(key.name));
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

  /** Runs the command and PTTL atomically, if the source allows it. */
  async #withTtl(key: SourceKey, command: Command): Promise<[contents: Reply, ttlMs: number]> {
    if (!this.#source.survey.hasTransactions) return this.#betweenTtls(key, command);
    const replies = await this.#source.send(key.database, [['MULTI'], command, ['PTTL', key.name], ['EXEC']]);
    // A source that is out of memory queues nothing, not even reads.
    if (replies.some((reply) => errorOf(reply)?.startsWith('OOM'))) return this.#betweenTtls(key, command);
    const [contents, ttl] = itemsIn(replies.map(accepted).at(-1)).map(accepted);
    return [contents!, integerIn(ttl)];
  }

  /** Runs the command between two PTTLs, which must show the same expiry. */
  async #betweenTtls(key: SourceKey, command: Command): Promise<[contents: Reply, ttlMs: number]> {
    const ttl = ['PTTL', key.name];
    const sentAtMs = this.#clock.monotonicMs();
    const [first, contents, last] = (await this.#source.send(key.database, [ttl, command, ttl])).map(
      accepted,
    );
    const [before, after] = [integerIn(first), integerIn(last)];
    const elapsedMs = this.#clock.monotonicMs() - sentAtMs;
    const hasRunDown = after >= 0 && after <= before && before - after <= elapsedMs + 1;
    if (before !== after && !hasRunDown) throw new KeyChanged();
    return [contents!, after];
  }

  async #requireNoFieldTtl(key: SourceKey, pairs: readonly Reply[]): Promise<void> {
    for (let at = 0; at < pairs.length; at += 2 * PIECE_ELEMENTS_MAX) {
      const piece = pairs.slice(at, at + 2 * PIECE_ELEMENTS_MAX);
      const fields = piece.filter((_, i) => i % 2 === 0).map(stringIn);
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

/** @throws KeyChanged or KeyProblem if the reply is an error. */
function accepted(reply: Reply | undefined): Reply {
  const error = errorOf(reply);
  if (error === undefined) return reply!;
  throw error.startsWith('WRONGTYPE')
    ? new KeyChanged()
    : new KeyProblem('source', `the source replied with ${error}`);
}
