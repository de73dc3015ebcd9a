/** Serves one read or atomic operation through all the intents that it meets. */

import type { IntentWait } from '../replication/coordinator/blocked-requests.ts';
import type { RequestTerms } from '../scheduling/request-terms.ts';
import type { Contention } from './contention/contention.ts';
import { Precedence } from './contention/precedence.ts';
import type { Deadline } from './deadline.ts';
import { decodeIntent } from './protocol/intent.ts';
import type { Holder } from './protocol/steps.ts';
import type { Resolver } from './resolver.ts';

/** A blocked request takes a turn at its second intent, or its first on a contended key, and claims the key from its third on. */
const TURN_AT_INTENT = 2;

export interface KeyWaitParts {
  readonly resolver: Resolver;
  readonly contention: Contention;
}

export class KeyWait implements IntentWait {
  readonly #parts: KeyWaitParts;
  readonly #key: Uint8Array;
  readonly #deadline: Deadline;
  readonly #terms: RequestTerms;
  readonly #precedence: Precedence;
  #intents = 0;

  constructor(parts: KeyWaitParts, key: Uint8Array, deadline: Deadline, terms: RequestTerms) {
    this.#parts = parts;
    this.#key = key;
    this.#deadline = deadline;
    this.#terms = terms;
    this.#precedence = new Precedence(parts.contention, deadline, true);
  }

  async pass(intent: Uint8Array): Promise<number> {
    const { id, coordinator } = decodeIntent(intent);
    // Not awaited, so that the wait does not keep the intent's bytes.
    return this.#pass({ id, coordinator }).then(() => Math.max(1, this.#deadline.remainingMs));
  }

  end(): void {
    this.#precedence.end();
  }

  async #pass(holder: Holder): Promise<void> {
    const { contention, resolver } = this.#parts;
    const [key, precedence] = [this.#key, this.#precedence];
    this.#deadline.check();
    const hadWaited = precedence.hasWaited;
    if (++this.#intents >= TURN_AT_INTENT) await this.#takeTurn('cluster');
    else if (contention.isContended([contention.hashOf(key)])) await this.#takeTurn('node');
    // If the request has just waited for its turn, the previous turn probably belonged to the intent's attempt. The intent
    // should be gone, so the request reads again without resolving it.
    if (precedence.hasWaited && !hadWaited) return;
    if (this.#intents > TURN_AT_INTENT) await precedence.claim([key], false);
    await contention.waits.behind(resolver.clear(key, holder), this.#deadline, this.#terms, key, () =>
      this.end(),
    );
  }

  async #takeTurn(scope: 'node' | 'cluster'): Promise<void> {
    const taken = this.#precedence.takeTurn([this.#key], scope);
    try {
      await this.#parts.contention.waits.behind(taken, this.#deadline, this.#terms, this.#key);
    } catch (error) {
      // The request has given up, but its turn may still be granted, and must then be returned.
      taken.then(() => this.end(), ignore);
      throw error;
    }
  }
}

function ignore(): void {}
