/** A native call with the responders for GET, SET and DELETE. The requests of a connection share two of these, unless they have waited. */

import type { Payer } from '../../scheduling/request-terms.ts';
import type { CallContext } from '../../service/call-context.ts';
import type { ServiceSession } from '../../service/session.ts';
import type { RedisHost } from '../redis/host.ts';
import type { NativeCall } from './call.ts';
import { CountedResponder, type Results } from './counted-responder.ts';

export class PlainCall implements NativeCall {
  readonly host: RedisHost;
  readonly store: ServiceSession;
  readonly context: CallContext;
  readonly #results: Results;
  #gets: CountedResponder | undefined;
  #sets: CountedResponder | undefined;
  #deletes: CountedResponder | undefined;

  constructor(host: RedisHost, store: ServiceSession, terms: Payer, results: Results) {
    this.host = host;
    this.store = store;
    this.context = store.context({ terms });
    this.#results = results;
  }

  get gets(): CountedResponder {
    this.#gets ??= new CountedResponder(this, 'get', this.#results);
    return this.#gets;
  }

  get sets(): CountedResponder {
    this.#sets ??= new CountedResponder(this, 'set', this.#results);
    return this.#sets;
  }

  get deletes(): CountedResponder {
    this.#deletes ??= new CountedResponder(this, 'delete', this.#results);
    return this.#deletes;
  }
}
