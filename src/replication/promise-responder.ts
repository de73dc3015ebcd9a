/** Adapts the coordinator's callbacks to a promise, for requests off the hot path. */

import { type ErrorCode, KvError } from '../base/errors.ts';
import type { RequestTerms } from '../scheduling/request-terms.ts';
import type { Responder } from './peer.ts';

/** Rejects a promise on an error. Its owner replaces the callback for success. */
export class PromiseResponder implements Responder {
  readonly terms: RequestTerms;
  fieldCutoffMs: Responder['fieldCutoffMs'];
  onRead: Responder['onRead'] = ignore;
  onWritten: Responder['onWritten'] = ignore;
  readonly #reject: (error: KvError) => void;

  constructor(terms: RequestTerms, reject: (error: KvError) => void) {
    this.terms = terms;
    this.#reject = reject;
  }

  onError(_token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#reject(new KvError(code, message, { definite: isDefinite }));
  }
}

function ignore(): void {}
