/** Adapts the coordinator's callbacks to a promise, for requests off the hot path. */
import { type ErrorCode, KvError } from '../base/errors.js';
import type { Origin } from '../base/origin.js';
import type { Responder } from './peer.js';

/** Rejects a promise on an error. Its owner replaces the callback for success. */
export class PromiseResponder implements Responder {
  readonly origin: Origin;
  readonly account: Responder['account'];
  readonly replyIndex: Responder['replyIndex'];
  readonly isPatient: Responder['isPatient'];
  fieldCutoffMs: Responder['fieldCutoffMs'];
  onRead: Responder['onRead'] = ignore;
  onWritten: Responder['onWritten'] = ignore;
  readonly #reject: (error: KvError) => void;

  constructor(
    origin: Origin,
    reject: (error: KvError) => void,
    payer?: Pick<Responder, 'account' | 'replyIndex' | 'isPatient'>,
  ) {
    this.account = payer?.account;
    this.replyIndex = payer?.replyIndex;
    this.isPatient = payer?.isPatient;
    this.origin = origin;
    this.#reject = reject;
  }

  onError(_token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#reject(new KvError(code, message, { definite: isDefinite }));
  }
}

function ignore(): void {}
