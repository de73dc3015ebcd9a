/**
 * The keys of the migration benchmark, and what each must hold. A key's name, type and TTL follow from its index, and its value
 * from its index and version, so only the keys that were written after the load take memory.
 */

export type Command = string[];

/** A read, and the reply of a store that has every write. */
export interface Expectation {
  readonly command: Command;
  readonly reply: unknown;
}

/** The expected reply to TTL for a key that has one. */
export const EXPIRES = 'a positive TTL';

const BUSY_LIST = 'busy-list';
const VALUE_BYTES = 100;
const HASH_FIELDS = ['a', 'b', 'c', 'd'];
/** Longer than any run, so that no key expires. */
const TTL_S = 864_000;
const LIST_PAGE = 500;
const DELETED = -1;
/** A prime, so that overwrites and deletes are spread over all keys. */
const STRIDE = 1_000_003;

const isHash = (index: number) => index % 10 === 0;
const hasTtl = (index: number) => index % 7 === 0;
/** Scatters the indexes over the key order. */
const keyOf = (index: number) => `key:${(Math.imul(index, 0x9e3779b1) >>> 0).toString(16)}`;
const textOf = (stamp: string, bytes = VALUE_BYTES) => stamp.padEnd(bytes, '.');
const fieldOf = (index: number, version: number, field: string) =>
  textOf(`${index}:${version}:${field}`, VALUE_BYTES / HASH_FIELDS.length);

export class Dataset {
  readonly #loadedKeys: number;
  readonly #listLength: number;
  /** The last write of each key, by index. A loaded key has version 0. */
  readonly #versions = new Map<number, number>();
  #indexes: number;
  #deletedKeys = 0;
  #writes = 0;
  /** The busy list holds consecutive numbers from this one. */
  #listHead = 0;

  /** @param listLength of the busy list; 0 for none. */
  constructor(keys: number, listLength: number) {
    this.#loadedKeys = keys;
    this.#indexes = keys;
    this.#listLength = listLength;
  }

  get keyCount(): number {
    return this.#indexes - this.#deletedKeys + Math.min(1, this.#listLength);
  }

  /** The commands that fill an empty store, before the first {@link nextWrite}. */
  *load(): Generator<Command> {
    for (let index = 0; index < this.#loadedKeys; index++) yield* writeOf(index, 0);
    for (const { elements } of this.#listPages()) yield ['rpush', BUSY_LIST, ...elements];
  }

  /** Of ten writes, one adds a key and one deletes a key. The others overwrite; one in a hundred rotates the busy list instead. */
  nextWrite(): Command[] {
    const version = ++this.#writes;
    if (this.#listLength > 0 && version % 100 === 50) return this.#rotateList();
    const isNew = version % 10 === 1;
    // The extra step per ten writes keeps a kind of write from always meeting the same type of key.
    const index = isNew ? this.#indexes++ : (version * STRIDE + Math.floor(version / 10)) % this.#indexes;
    if (this.#versions.get(index) === DELETED) this.#deletedKeys--;
    const isDelete = version % 10 === 2;
    this.#versions.set(index, isDelete ? DELETED : version);
    if (!isDelete) return writeOf(index, version);
    this.#deletedKeys++;
    return [['del', keyOf(index)]];
  }

  /** Covers every key that was written after the load, about `sampleKeys` of the others, and the whole busy list. */
  *expectations(sampleKeys: number): Generator<Expectation> {
    for (const [index, version] of this.#versions) yield* expectationsOf(index, version);
    for (let i = 0; i < Math.min(sampleKeys, this.#loadedKeys); i++) {
      const index = (i * STRIDE) % this.#loadedKeys;
      if (!this.#versions.has(index)) yield* expectationsOf(index, 0);
    }
    yield { command: ['llen', BUSY_LIST], reply: this.#listLength };
    for (const { start, elements } of this.#listPages())
      yield { command: ['lrange', BUSY_LIST, `${start}`, `${start + LIST_PAGE - 1}`], reply: elements };
  }

  #rotateList(): Command[] {
    return [
      ['rpush', BUSY_LIST, textOf(`${this.#listHead++ + this.#listLength}`)],
      ['lpop', BUSY_LIST],
    ];
  }

  *#listPages(): Generator<{ start: number; elements: string[] }> {
    for (let start = 0; start < this.#listLength; start += LIST_PAGE) {
      const length = Math.min(LIST_PAGE, this.#listLength - start);
      yield { start, elements: Array.from({ length }, (_, i) => textOf(`${this.#listHead + start + i}`)) };
    }
  }
}

function writeOf(index: number, version: number): Command[] {
  const key = keyOf(index);
  if (!isHash(index))
    return [['set', key, textOf(`${index}:${version}`), ...(hasTtl(index) ? ['EX', `${TTL_S}`] : [])]];
  const hset = ['hset', key, ...HASH_FIELDS.flatMap((field) => [field, fieldOf(index, version, field)])];
  return hasTtl(index) ? [hset, ['expire', key, `${TTL_S}`]] : [hset];
}

function* expectationsOf(index: number, version: number): Generator<Expectation> {
  const key = keyOf(index);
  if (version === DELETED) {
    yield { command: ['exists', key], reply: 0 };
    return;
  }
  yield isHash(index)
    ? {
        command: ['hmget', key, ...HASH_FIELDS],
        reply: HASH_FIELDS.map((field) => fieldOf(index, version, field)),
      }
    : { command: ['get', key], reply: textOf(`${index}:${version}`) };
  yield { command: ['ttl', key], reply: hasTtl(index) ? EXPIRES : -1 };
}
