/** The keys of a transaction, by key in Latin-1, in the order in which it found them. */
import { latin1Bytes } from '../base/bytes.ts';

export interface JobKeys extends Iterable<[name: string, key: Uint8Array]> {
  readonly size: number;
  has(name: string): boolean;
  get(name: string): Uint8Array | undefined;
  set(name: string, key: Uint8Array): unknown;
  delete(name: string): unknown;
  keys(): Iterable<string>;
  values(): Iterable<Uint8Array>;
}

/** For a large transaction. A byte array takes more memory than all else that its attempt keeps of a key, so each use makes a new one. */
export class NamedKeys implements JobKeys {
  readonly #names: Set<string>;

  constructor(names: Iterable<string>) {
    this.#names = new Set(names);
  }

  get size(): number {
    return this.#names.size;
  }

  has(name: string): boolean {
    return this.#names.has(name);
  }

  get(name: string): Uint8Array | undefined {
    return this.#names.has(name) ? latin1Bytes(name) : undefined;
  }

  set(name: string): void {
    this.#names.add(name);
  }

  delete(name: string): void {
    this.#names.delete(name);
  }

  keys(): Iterable<string> {
    return this.#names;
  }

  *values(): Iterable<Uint8Array> {
    for (const name of this.#names) yield latin1Bytes(name);
  }

  *[Symbol.iterator](): Iterator<[string, Uint8Array]> {
    for (const name of this.#names) yield [name, latin1Bytes(name)];
  }
}
