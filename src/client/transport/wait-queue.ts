/**
 * The FIFO queue of requests held back by the in-flight limits. Requests that complete while queued are skipped lazily.
 */
import type { Request } from './request.ts';
import { QUEUED } from './request-state.ts';

const COMPACT_AT = 1024;

export class WaitQueue {
  #items: Request[] = [];
  #head = 0;
  /** A lower bound on the earliest deadline in the queue. */
  #dueMs = Number.POSITIVE_INFINITY;

  /** When to call {@link expire} next; infinite if the queue is empty. */
  get dueMs(): number {
    return this.first() === undefined ? Number.POSITIVE_INFINITY : this.#dueMs;
  }

  push(request: Request): void {
    request.state = QUEUED;
    this.#items.push(request);
    this.#dueMs = Math.min(this.#dueMs, request.deadlineMs);
  }

  /** The request that has waited longest. */
  first(): Request | undefined {
    if (this.#items.length === 0) return undefined;
    while (this.#head < this.#items.length) {
      const request = this.#items[this.#head]!;
      if (request.state === QUEUED) return request;
      this.#head++;
    }
    this.#items.length = 0;
    this.#head = 0;
    this.#dueMs = Number.POSITIVE_INFINITY;
    return undefined;
  }

  /** Removes the request that {@link first} returned. */
  shift(): void {
    this.#head++;
    if (this.#head < COMPACT_AT || this.#head * 2 < this.#items.length) return;
    this.#items = this.#items.slice(this.#head);
    this.#head = 0;
  }

  /** Removes and returns the requests whose deadlines have passed. */
  expire(nowMs: number): Request[] {
    if (nowMs < this.#dueMs) return [];
    const waiting = this.#items.slice(this.#head).filter((request) => request.state === QUEUED);
    this.#items = waiting.filter((request) => request.deadlineMs > nowMs);
    this.#head = 0;
    this.#dueMs = this.#items.reduce(
      (dueMs, request) => Math.min(dueMs, request.deadlineMs),
      Number.POSITIVE_INFINITY,
    );
    return waiting.filter((request) => request.deadlineMs <= nowMs);
  }
}
