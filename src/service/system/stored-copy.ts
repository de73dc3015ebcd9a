/**
 * A node's own copy of a system record, among its metadata. The node starts with that value, because it serves requests before it can
 * have read the record. The copy has no version, so the first read replaces it.
 */
import type { Generation } from '../../storage/generation.ts';
import { readMetadata } from '../../storage/read-metadata.ts';
import type { Storage } from '../../storage/storage.ts';

export interface CopyType<T> {
  /** The value without a copy. */
  readonly initial: T;
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

export class StoredCopy<T> {
  /** The value that an earlier run has stored. */
  readonly found: T;
  readonly #type: CopyType<T>;
  readonly #storage: Storage;
  readonly #key: Uint8Array;
  /** The latest write. A failure of the storage may have taken it. */
  #stored: { readonly value: T; readonly generation: Generation; readonly ended: Promise<void> };

  constructor(type: CopyType<T>, storage: Storage, key: Uint8Array) {
    this.#type = type;
    this.#storage = storage;
    this.#key = key;
    const bytes = readMetadata(storage.engine, key);
    this.found = bytes === undefined ? type.initial : type.decode(bytes);
    this.#stored = { value: this.found, generation: storage.generation, ended: Promise.resolve() };
  }

  /** Resolves when the value is on disk, or its write has failed. Call it regularly, so that a failed write is repeated. */
  store(value: T): Promise<void> {
    const { generation } = this.#storage;
    const isInitial = value === this.#type.initial;
    const stored = this.#stored;
    if (value === stored.value && (isInitial || generation === stored.generation)) return stored.ended;
    const written = isInitial
      ? generation.deleteDurable(this.#key)
      : generation.putDurable(this.#key, this.#type.encode(value));
    this.#stored = { value, generation, ended: written.catch(() => {}) };
    return this.#stored.ended;
  }
}
