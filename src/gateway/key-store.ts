/**
 * Keys by promises, for what takes several steps or several keys: the coordinator with the quorums of one client. Redis' GET
 * and SET do not come this way.
 */

import { copyBytes } from '../base/bytes.js';
import { type ErrorCode, KvError } from '../base/errors.js';
import { KEY_BYTES_MAX, keyLengthError } from '../base/limits.js';
import { KeyRef } from '../replication/key-ref.js';
import type { Origin } from '../replication/origin.js';
import type { Responder } from '../replication/peer.js';
import { isAbsent, recordExpiryMs, recordValue } from '../version/record.js';
import { type Change, type Changed, ChangeEnd, type RetryIdentity } from './atomic/change.js';
import type { StoreHost } from './store-host.js';

export interface StoredValue {
  readonly value: Uint8Array;
  /** Milliseconds since 1970, 0 for none. */
  readonly expiryMs: number;
}

/** Who asks for keys, and how: quorums and time budget; 0 for the default. */
export interface StoreUser {
  readonly host: Pick<StoreHost, 'coordinator' | 'hasher'>;
  readonly origin: Origin;
  readonly session: { readonly r: number; readonly w: number; readonly budgetMs?: number };
}

/** What a write has come to: the version that it made, and whether the key was there before, as far as its replicas knew. */
export interface Written {
  readonly time: number;
  readonly node: number;
  readonly existed: boolean;
}

/** Keys of one command that are asked for at the same time. */
const PARALLEL = 64;

export class KeyStore {
  readonly #host: StoreUser['host'];
  readonly #r: number;
  readonly #w: number;
  readonly #budgetMs: number;
  readonly #origin: Origin;
  readonly #key = new KeyRef();

  constructor({ host, session, origin }: StoreUser) {
    this.#origin = origin;
    this.#host = host;
    this.#r = session.r;
    this.#w = session.w;
    this.#budgetMs = session.budgetMs ?? 0;
  }

  /** Undefined: absent. @throws KvError */
  get(key: Uint8Array): Promise<StoredValue | undefined> {
    return this.read(key, storedValue);
  }

  /** Whether the key is there; its value is not copied. @throws KvError */
  has(key: Uint8Array): Promise<boolean> {
    return this.read(key, (bytes, start, length) => !isAbsent(bytes, start, length));
  }

  /** What `read` makes of the settled record. @throws KvError */
  read<T>(key: Uint8Array, read: RecordReader<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#host.coordinator.get(
        this.#ref(key),
        this.#r,
        this.#budgetMs,
        new ReadEnd(this.#origin, read, resolve, reject),
        0,
      );
    });
  }

  /** @throws KvError */
  set(key: Uint8Array, value: Uint8Array, expiryMs: number): Promise<Written> {
    return this.#put(key, value, expiryMs);
  }

  /** @throws KvError */
  delete(key: Uint8Array): Promise<Written> {
    return this.#put(key, undefined, 0);
  }

  /**
   * Changes a key by what it holds, as one step.
   * @param wantsVersion whether the version in the answer matters: it costs others who wait for the key a step of their own.
   * @param identity given if the client may retry it.
   * @throws KvError
   */
  change<T>(
    key: Uint8Array,
    change: Change<T>,
    wantsVersion = false,
    identity?: RetryIdentity,
  ): Promise<Changed<T>> {
    return new Promise((resolve, reject) => {
      const { coordinator } = this.#host;
      const counting = { meter: coordinator.meter, origin: this.#origin };
      const end = new ChangeEnd(change, wantsVersion, resolve, reject, counting, identity);
      coordinator.change(this.#ref(key), end, this.#budgetMs);
    });
  }

  #put(key: Uint8Array, value: Uint8Array | undefined, expiryMs: number): Promise<Written> {
    return new Promise((resolve, reject) => {
      const end = new WriteEnd(this.#origin, resolve, reject);
      const length = value?.length ?? 0;
      const ref = this.#ref(key);
      this.#host.coordinator.put(ref, value, 0, length, expiryMs, this.#w, this.#budgetMs, end, 0);
    });
  }

  #ref(key: Uint8Array): KeyRef {
    if (key.length === 0 || key.length > KEY_BYTES_MAX) throw keyLengthError(key.length);
    const { hasher } = this.#host;
    hasher.hash(key);
    this.#key.set(key, 0, key.length, hasher.hi, hasher.lo);
    return this.#key;
  }
}

/** The value of a settled record, copied; undefined when the key is absent. */
export function storedValue(bytes: Uint8Array, start: number, length: number): StoredValue | undefined {
  if (isAbsent(bytes, start, length)) return undefined;
  return { value: copyBytes(recordValue(bytes, start, length)), expiryMs: recordExpiryMs(bytes, start) };
}

/**
 * Runs `run` for each item, as many at a time as the node has room for: one that is refused as BUSY waits for the others, and fails only
 * when none is under way.
 * @returns how each ended, in the order of the items.
 */
export async function forEachKey<T, R>(
  items: readonly T[],
  run: (item: T) => Promise<R>,
): Promise<PromiseSettledResult<R>[]> {
  const results: PromiseSettledResult<R>[] = new Array(items.length);
  const refused: number[] = [];
  let next = 0;
  let workers = Math.min(PARALLEL, items.length);
  const work = async (): Promise<void> => {
    while (refused.length > 0 || next < items.length) {
      const i = refused.pop() ?? next++;
      const [result] = (await Promise.allSettled([run(items[i]!)])) as [PromiseSettledResult<R>];
      if (workers > 1 && isRefused(result)) {
        refused.push(i);
        break;
      }
      results[i] = result;
    }
    workers--;
  };
  await Promise.all(Array.from({ length: workers }, work));
  return results;
}

function isRefused(result: PromiseSettledResult<unknown>): boolean {
  return result.status === 'rejected' && isBusy(result.reason);
}

function isBusy(error: unknown): boolean {
  return error instanceof KvError && error.code === 'BUSY' && error.definite;
}

/** The results of all, or the first error; after that no more are begun. */
export async function allOf<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<R[]> {
  let problem: { readonly error: unknown } | undefined;
  const results = await forEachKey(items, async (item) => {
    if (problem !== undefined) throw problem.error;
    try {
      return await run(item);
    } catch (error) {
      if (!isBusy(error)) problem ??= { error };
      throw error;
    }
  });
  return results.map((result) => {
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  });
}

/**
 * Runs `write` for each item; it says whether it has changed anything.
 * @returns how many have.
 * @throws the first error, which says that the command may have happened if a part of it may have.
 */
export async function writeAll<T>(
  items: readonly T[],
  write: (item: T) => Promise<boolean>,
): Promise<number> {
  const results = await forEachKey(items, write);
  const errors = results.flatMap((result) =>
    result.status === 'rejected' ? [result.reason as unknown] : [],
  );
  const changed = results.filter((result) => result.status === 'fulfilled' && result.value).length;
  const [first] = errors;
  if (errors.length === 0) return changed;
  if (!(first instanceof KvError) || results.length === 1) throw first;
  const open = errors.filter((error) => !(error instanceof KvError && error.definite)).length;
  const done = `${results.length - errors.length} of ${results.length} keys done`;
  const message = `${first.message} (${done}${open === 0 ? '' : `, ${open} may be`})`;
  throw new KvError(first.code, message, { definite: changed + open === 0, cause: first });
}

/** What is wanted of a settled record, whose bytes are valid during the call only; `length` 0 when there is none. */
export type RecordReader<T> = (bytes: Uint8Array, start: number, length: number) => T;

class ReadEnd<T> implements Responder {
  readonly origin: Origin;
  readonly #read: RecordReader<T>;
  readonly #resolve: (result: T) => void;
  readonly #reject: (error: KvError) => void;

  constructor(
    origin: Origin,
    read: RecordReader<T>,
    resolve: (result: T) => void,
    reject: (error: KvError) => void,
  ) {
    this.origin = origin;
    this.#read = read;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  onRead(_token: number, bytes: Uint8Array, start: number, length: number): void {
    this.#resolve(this.#read(bytes, start, length));
  }

  onWritten(): void {}

  onError(_token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#reject(new KvError(code, message, { definite: isDefinite }));
  }
}

/** Takes the answer to a write, and is what is made of it: one object less for each. */
class WriteEnd implements Responder, Written {
  readonly origin: Origin;
  time = 0;
  node = 0;
  existed = false;
  readonly #resolve: (written: Written) => void;
  readonly #reject: (error: KvError) => void;

  constructor(origin: Origin, resolve: (written: Written) => void, reject: (error: KvError) => void) {
    this.origin = origin;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  onRead(): void {}

  onWritten(_token: number, time: number, node: number, existed: boolean): void {
    this.time = time;
    this.node = node;
    this.existed = existed;
    this.#resolve(this);
  }

  onError(_token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#reject(new KvError(code, message, { definite: isDefinite }));
  }
}
