/**
 * In-flight requests, indexed by wire id. An id combines an entry's index and its generation, so a lookup is one array
 * access, and a reply to an abandoned attempt matches nothing.
 */
import { assert } from '../../base/errors.ts';
import type { Request } from './request.ts';

const INDEX_BITS = 16;
const INDEX_MASK = 0xffff;
const GENERATION_MAX = 0xffff;

/** Maximum requests in flight. Leaves room in the 16-bit index for background requests. */
export const REQUESTS_MAX = 60_000;
/** The most BLOCK requests of a client. */
export const WAITS_MAX = 4096;
/** What operations and renewals may use together. The rest is for waits and refreshes of the ring. */
export const SHARED_REQUESTS_MAX = REQUESTS_MAX + 1024;

export class RequestTable {
  readonly #entries: (Request | undefined)[] = [];
  readonly #generations: number[] = [];
  readonly #free: number[] = [];

  get size(): number {
    return this.#entries.length - this.#free.length;
  }

  /** Assigns `request` an entry and its first id. */
  add(request: Request): void {
    let index = this.#free.pop();
    if (index === undefined) {
      index = this.#entries.length;
      assert(index <= INDEX_MASK, 'the request table is full');
      this.#generations.push(0);
      this.#entries.push(undefined);
    }
    this.#entries[index] = request;
    request.index = index;
    this.renew(request);
  }

  /**
   * Assigns `request` a new id, so that replies to the old id are ignored. An id is never 0, which means "no request".
   */
  renew(request: Request): void {
    const last = this.#generations[request.index]!;
    const generation = last === GENERATION_MAX ? 1 : last + 1;
    this.#generations[request.index] = generation;
    request.id = ((generation << INDEX_BITS) | request.index) >>> 0;
  }

  find(id: number): Request | undefined {
    const request = this.#entries[id & INDEX_MASK];
    return request !== undefined && request.id === id ? request : undefined;
  }

  remove(request: Request): void {
    this.#entries[request.index] = undefined;
    this.#free.push(request.index);
    request.index = -1;
    request.id = 0;
  }

  /** Calls `visit` for every request. `visit` may add and remove requests. */
  forEach(visit: (request: Request) => void): void {
    const end = this.#entries.length;
    for (let i = 0; i < end; i++) {
      const request = this.#entries[i];
      if (request !== undefined) visit(request);
    }
  }
}
