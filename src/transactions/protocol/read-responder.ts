/** Decodes the records that a transaction reads. One responder can serve many concurrent reads, which their tokens tell apart. */

import { type ErrorCode, KvError } from '../../base/errors.ts';
import { type FoundKey, foundByRead, versionByRead } from '../../ops/key-view.ts';
import type { Responder } from '../../replication/peer.ts';
import { NODE_TERMS, type RequestTerms } from '../../scheduling/request-terms.ts';
import type { Version } from '../../version/version.ts';

export interface ReadOptions {
  /** The node's own by default. For a read, their account also reserves a large record. */
  readonly terms?: RequestTerms | undefined;
  /** The step waits until the key's intent is resolved, like a client's request. Otherwise it sees the intent. */
  readonly waitsForIntents?: boolean;
  /** A read that finds the key absent learns the GC watermark, if its replicas agree on that. */
  readonly wantsWatermark?: boolean;
}

const NODE_STEP = NODE_TERMS.forTransactionStep();

export function stepTermsOf({ terms = NODE_STEP }: ReadOptions): RequestTerms {
  return terms.forTransactionStep();
}

export interface ReadListener {
  /** The bytes of `found` are valid only during the call. @param record the version of the record itself. */
  onFound(token: number, found: FoundKey, record: Version): void;
  /** Also receives what {@link onFound} throws. */
  onFailed(token: number, error: unknown): void;
}

export class ReadResponder implements Responder {
  readonly terms: RequestTerms;
  readonly onIntent: Responder['onIntent'];
  readonly onWatermark: Responder['onWatermark'];
  readonly #listener: ReadListener;
  /** Belongs to the next record. */
  #watermark: number | undefined;

  constructor(listener: ReadListener, options: ReadOptions) {
    this.#listener = listener;
    this.terms = stepTermsOf(options);
    this.onIntent = options.waitsForIntents === true ? undefined : this.onRead.bind(this);
    this.onWatermark = options.wantsWatermark === true ? this.#keepWatermark.bind(this) : undefined;
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const watermark = this.#watermark;
    this.#watermark = undefined;
    try {
      const found = foundByRead(bytes, start, length, watermark);
      this.#listener.onFound(token, found, versionByRead(bytes, start, length));
    } catch (error) {
      this.#listener.onFailed(token, error);
    }
  }

  onWritten(): void {}

  onError(token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#listener.onFailed(token, new KvError(code, message, { definite: isDefinite }));
  }

  #keepWatermark(watermark: number): void {
    this.#watermark = watermark;
  }
}
