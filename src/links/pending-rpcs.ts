/** Tracks the peer RPCs of one link: promise-based requests off the request path, which end with RESULT or ERROR. */
import { definite, indefinite, type KvError, requireKvError } from '../base/errors.ts';
import type { Clock } from '../ports/clock.ts';
import { REQUEST_ID_LIMIT } from '../replication/coordinator/request-table.ts';
import { type Body, writeBody } from '../wire/body.ts';
import type { Outbox } from '../wire/outbox.ts';
import { type PeerRpc, readResult } from '../wire/peer-rpc.ts';

interface PendingRpc {
  readonly deadlineMs: number;
  /** @throws KvError if the body does not match the schema. */
  readonly resolve: (body: Body) => void;
  readonly reject: (error: KvError) => void;
}

/** RPC ids use the upper half of the u32 range, so they never collide with the coordinator's request ids. */
export class PendingRpcs {
  readonly #clock: Clock;
  readonly #peer: string;
  readonly #waiting = new Map<number, PendingRpc>();
  #next = 0;
  #isClosed = false;

  constructor(clock: Clock, peer: string) {
    this.#clock = clock;
    this.#peer = peer;
  }

  /** The number of RPCs in flight. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /** Whether a reply with this id belongs to a peer RPC. */
  owns(id: number): boolean {
    return id >= REQUEST_ID_LIMIT;
  }

  /** Sends a MessagePack request. Resolves with its RESULT; rejects on ERROR, timeout or disconnection. */
  send<Q, R>(outbox: Outbox, rpc: PeerRpc<Q, R>, request: NoInfer<Q>, timeoutMs: number): Promise<R> {
    if (this.#isClosed) return Promise.reject(notConnected(this.#peer));
    const id = REQUEST_ID_LIMIT + this.#next;
    this.#next = (this.#next + 1) % REQUEST_ID_LIMIT;
    return new Promise((resolve, reject) => {
      const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
      this.#waiting.set(id, {
        deadlineMs,
        resolve: (body) => resolve(readResult(rpc, body, this.#peer)),
        reject,
      });
      writeBody(outbox, rpc.type, id, rpc.request.write(request));
    });
  }

  onResult(id: number, body: Body | undefined): void {
    const rpc = this.#take(id);
    try {
      if (body === undefined) throw indefinite('PROTOCOL', `${this.#peer} sent a malformed response`);
      rpc?.resolve(body);
    } catch (error) {
      rpc?.reject(requireKvError(error));
    }
  }

  onError(id: number, error: KvError): void {
    this.#take(id)?.reject(error);
  }

  /** Fails the RPCs that are past their deadline. Called on every tick. */
  sweep(): void {
    const now = this.#clock.monotonicMs();
    for (const [id, rpc] of this.#waiting) {
      if (rpc.deadlineMs > now) continue;
      this.#take(id)?.reject(indefinite('TIMEOUT', `${this.#peer} did not respond in time`));
    }
  }

  /** Call when the connection is lost. */
  failAll(): void {
    const error = indefinite('CONNECTION_LOST', `the connection to ${this.#peer} was lost`);
    for (const id of [...this.#waiting.keys()]) this.#take(id)?.reject(error);
  }

  /** Fails all pending and future RPCs, because without ticks they would never time out. */
  close(): void {
    this.#isClosed = true;
    this.failAll();
  }

  #take(id: number): PendingRpc | undefined {
    const rpc = this.#waiting.get(id);
    this.#waiting.delete(id);
    return rpc;
  }
}

/** The error for an RPC that was not sent because the link is down. */
export function notConnected(peer: string): KvError {
  return definite('CONNECT_FAILED', `not connected to ${peer}`);
}
