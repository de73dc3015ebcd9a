/**
 * The requests in flight. A request id combines a table index with that entry's generation, so a late reply to a
 * finished request matches nothing. No id is 0.
 *
 * Generations wrap around, so a freed entry is reused only after many others. An id then recurs after 16 million
 * requests at the earliest, which takes minutes, while replies are at most seconds late.
 */
import { assert } from '../../base/errors.ts';
import type { ReplicaPeer } from '../peer.ts';
import type { Reply } from '../reply.ts';

/** A request that waits for replies. The table sets `index` and `id`. */
export interface InFlight {
  index: number;
  id: number;
  readonly deadlineMs: number;
  /** The index of a peer among the request's replicas, or −1. */
  replicaIndexOf(peer: ReplicaPeer): number;
  onReply(replica: number, reply: Reply): void;
  /** Called periodically before the deadline. */
  onSweep(nowMs: number): void;
  /** Called at the deadline. @returns whether it has moved. */
  extendDeadline?(): boolean;
  onDeadline(): void;
  /** The configuration has changed. */
  onPlacement(): void;
}

const INDEX_BITS = 19;
const INDEX_MASK = (1 << INDEX_BITS) - 1;
/** Ids stay below this. The upper half of the u32 range belongs to other parts of the node. */
export const REQUEST_ID_LIMIT = 0x80000000;
const GENERATION_LIMIT = REQUEST_ID_LIMIT >>> INDEX_BITS;
/** The free list keeps at least this many entries. */
const FREE_MIN = 4096;

/** Most requests that can be in flight at once. */
export const REQUESTS_MAX = INDEX_MASK;

export class RequestTable {
  readonly #entries: (InFlight | undefined)[] = [];
  readonly #generations: number[] = [];
  /** The free list: a FIFO queue in which each entry holds the index of the next. */
  readonly #nextFree: number[] = [];
  #firstFree = 0;
  #lastFree = 0;
  #freeCount = 0;
  #active = 0;

  get active(): number {
    return this.#active;
  }

  /** Assigns an entry and an id. The caller has checked that there is room. */
  add(request: InFlight): void {
    const index = this.#freeCount > FREE_MIN ? this.#reuseEntry() : this.#newEntry();
    assert(this.#entries[index] === undefined, 'a request table entry holds one request');
    this.#entries[index] = request;
    this.#active++;
    request.index = index;
    this.renew(request);
  }

  /** Assigns a new id, so that replies to the old one are dropped. */
  renew(request: InFlight): void {
    const index = request.index;
    assert(this.#entries[index] === request, 'only a request in flight gets a new id');
    const generation = (this.#generations[index]! + 1) % GENERATION_LIMIT;
    this.#generations[index] = generation;
    // The index is offset by 1 so that no id is 0.
    request.id = generation * (INDEX_MASK + 1) + index + 1;
  }

  remove(request: InFlight): void {
    assert(this.#entries[request.index] === request, 'a request is released once');
    this.#entries[request.index] = undefined;
    this.#free(request.index);
    this.#active--;
    request.id = 0;
  }

  find(id: number): InFlight | undefined {
    const request = this.#entries[(id & INDEX_MASK) - 1];
    return request !== undefined && request.id === id ? request : undefined;
  }

  /** `visit` may finish any request, not only the one that it is given. */
  forEach(visit: (request: InFlight) => void): void {
    const { length } = this.#entries;
    for (let i = 0; i < length; i++) {
      const request = this.#entries[i];
      if (request !== undefined) visit(request);
    }
  }

  #newEntry(): number {
    const index = this.#entries.length;
    this.#entries.push(undefined);
    this.#generations.push(0);
    this.#nextFree.push(0);
    return index;
  }

  #reuseEntry(): number {
    const index = this.#firstFree;
    this.#firstFree = this.#nextFree[index]!;
    this.#freeCount--;
    return index;
  }

  #free(index: number): void {
    if (this.#freeCount === 0) this.#firstFree = index;
    else this.#nextFree[this.#lastFree] = index;
    this.#lastFree = index;
    this.#freeCount++;
  }
}
