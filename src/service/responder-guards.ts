/**
 * Keeps a gateway's exceptions out of the coordinator, which calls responders while it updates its own state and answers
 * other clients. Guards are pooled, so a request allocates none.
 */

import type { ErrorCode } from '../base/errors.ts';
import type { Operation } from '../base/origin.ts';
import type { Witness } from '../replication/coordinator/witness.ts';
import type { KnownRecord, Responder } from '../replication/peer.ts';
import type { KeyRef } from '../ring/key-ref.ts';
import { NODE_TERMS, type RequestTerms } from '../scheduling/request-terms.ts';
import type { FaultBoundary } from './fault-boundary.ts';

export class ResponderGuards {
  /** The limit on requests in flight bounds its size. */
  readonly #pool: Guard[] = [];

  /** @returns a responder for exactly one result. */
  guard(responder: Responder, faults: FaultBoundary): Guard {
    const guard = this.#pool.pop() ?? new Guard(this.#pool);
    guard.terms = responder.terms;
    guard.responder = responder;
    guard.faults = faults;
    guard.heldMs = 0;
    guard.witness = responder.witness;
    guard.onWatermark = responder.onWatermark === undefined ? undefined : guard.passWatermark;
    return guard;
  }
}

/** The plain writes of one session that have no result yet. Their guards form the list, so adding one allocates nothing. */
export class OpenWrites {
  #newest: Guard | undefined;

  add(guard: Guard, key: KeyRef): void {
    guard.list = this;
    guard.hashLo = key.hashLo | 0;
    guard.older = this.#newest;
    if (this.#newest !== undefined) this.#newest.newer = guard;
    this.#newest = guard;
  }

  remove(guard: Guard): void {
    const { older, newer, ended } = guard;
    if (older !== undefined) older.newer = newer;
    if (newer !== undefined) newer.older = older;
    else this.#newest = older;
    guard.list = guard.older = guard.newer = guard.ended = undefined;
    ended?.resolve();
  }

  /** Resolves when the present writes to the key have ended. Undefined if there are none. */
  endOf(key: KeyRef): Promise<unknown> | undefined {
    const ends: Promise<void>[] = [];
    for (let guard = this.#newest; guard !== undefined; guard = guard.older) {
      if (guard.hashLo !== (key.hashLo | 0)) continue;
      guard.ended ??= Promise.withResolvers();
      ends.push(guard.ended.promise);
    }
    return ends.length === 0 ? undefined : Promise.all(ends);
  }
}

export class Guard implements Responder {
  terms: RequestTerms = NODE_TERMS;
  /** How long the service has held the request back, in whole milliseconds. */
  heldMs = 0;
  responder: Responder | undefined;
  faults: FaultBoundary | undefined;
  witness: Witness | undefined;
  onWatermark: Responder['onWatermark'];
  readonly passWatermark = (watermark: number): void => this.responder!.onWatermark!(watermark);
  /** Called if the write has found a value. */
  onReplaced: (() => void) | undefined;
  // For {@link OpenWrites}.
  list: OpenWrites | undefined;
  older: Guard | undefined;
  newer: Guard | undefined;
  hashLo = 0;
  ended: PromiseWithResolvers<void> | undefined;
  readonly #pool: Guard[];

  constructor(pool: Guard[]) {
    this.#pool = pool;
  }

  get fieldCutoffMs(): number | undefined {
    return this.responder?.fieldCutoffMs;
  }

  knownRecord(token: number): KnownRecord | undefined {
    return this.witness && this.responder!.knownRecord?.(token);
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    try {
      this.responder!.onRead(token, bytes, start, length);
    } catch (error) {
      this.faults!.onFault(error);
    }
    this.#release();
  }

  onWritten(token: number, time: number, node: number, existed: boolean): void {
    if (existed) this.onReplaced?.();
    try {
      this.responder!.onWritten(token, time, node, existed);
    } catch (error) {
      this.faults!.onFault(error);
    }
    this.#release();
  }

  onError(token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    try {
      this.responder!.onError(token, code, message, isDefinite);
    } catch (error) {
      this.faults!.onFault(error);
    }
    this.#release();
  }

  onElapsed(elapsedMs: number, operation: Operation, key: KeyRef): void {
    try {
      this.responder!.onElapsed?.(this.heldMs === 0 ? elapsedMs : elapsedMs + this.heldMs, operation, key);
    } catch (error) {
      this.faults!.onFault(error);
    }
  }

  #release(): void {
    this.list?.remove(this);
    this.responder = undefined;
    this.faults = undefined;
    this.witness = undefined;
    this.onReplaced = undefined;
    this.terms = NODE_TERMS;
    this.#pool.push(this);
  }
}
