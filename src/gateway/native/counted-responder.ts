/** Counts the GETs, SETs or DELETEs of one connection as their results pass to it. Only a sampled or slow request allocates. */

import type { ErrorCode } from '../../base/errors.ts';
import { FROM_FRAME, type Operation } from '../../base/origin.ts';
import type { ClientLoad, RequestTotals } from '../../features/load/client-load.ts';
import { RequestTrace } from '../../features/load/request-trace.ts';
import type { Sender } from '../../features/load/sender.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import type { Responder } from '../../service/session.ts';
import { holdsPagedString } from '../../version/record.ts';
import type { NativeCall } from './call.ts';

export interface Results extends Pick<Responder, 'onRead' | 'onWritten' | 'onError'> {
  /** In place of `onRead`. The stored key and the record are valid only during the call. */
  onPagedString(token: number, call: NativeCall, key: Uint8Array, record: Uint8Array): void;
}

export class CountedResponder implements Responder {
  readonly terms: RequestTerms;
  readonly #load: ClientLoad;
  readonly #totals: RequestTotals;
  readonly #sender: Sender;
  readonly #responder: Results;
  readonly #call: NativeCall;
  /** That of the next result. */
  #key: KeyRef | undefined;

  constructor(call: NativeCall, operation: Operation, responder: Results) {
    const { host, store, context } = call;
    this.#call = call;
    const load = host.load.clients;
    this.terms = context.terms;
    this.#load = load;
    this.#totals = load.totals[operation];
    this.#sender = store;
    this.#responder = responder;
  }

  onElapsed(elapsedMs: number, operation: Operation, key: KeyRef): void {
    this.#key = key;
    if (this.#load.time(this.#totals, elapsedMs)) this.#attribute(elapsedMs, operation, key);
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    this.#totals.ok[FROM_FRAME]!++;
    if (length > 0 && holdsPagedString(bytes, start))
      this.#responder.onPagedString(
        token,
        this.#call,
        this.#key!.key(),
        bytes.subarray(start, start + length),
      );
    else this.#responder.onRead(token, bytes, start, length);
  }

  onWritten(token: number, time: number, node: number, existed: boolean): void {
    this.#totals.ok[FROM_FRAME]!++;
    this.#responder.onWritten(token, time, node, existed);
  }

  onError(token: number, code: ErrorCode, message: string, definite: boolean): void {
    this.#totals.error[FROM_FRAME]!++;
    this.#responder.onError(token, code, message, definite);
  }

  #attribute(elapsedMs: number, operation: Operation, key: KeyRef): void {
    this.#load.attribute(
      new RequestTrace(operation, operation).setKey(0, key.key()),
      this.#sender,
      elapsedMs,
    );
  }
}
