/** A transaction in a history, which its client updates while it runs. At every moment it claims no more than the client knows. */
import type { Access, Transaction } from './transaction-history.ts';

export class RecordedTransaction implements Transaction {
  readonly by: string;
  readonly calledAt: number;
  returnedAt = Infinity;
  accesses: readonly Access[] = [];
  /** Nothing can take effect before {@link sending}. */
  outcome: Transaction['outcome'] = 'failed';
  /** Undefined after a success or a conflict. */
  error: string | undefined;
  readonly #now: () => number;

  constructor(by: string, now: () => number) {
    this.by = by;
    this.calledAt = now();
    this.#now = now;
  }

  /** The client is about to send the request that commits. */
  sending(accesses: readonly Access[]): void {
    this.accesses = accesses;
    this.outcome = 'unknown';
  }

  succeeded(accesses = this.accesses): void {
    this.accesses = accesses;
    this.#end('ok');
  }

  /** A condition did not hold. That is no error, and nothing may have been written. */
  conflicted(): void {
    this.#end('failed');
  }

  failed(error: string, isDefinite: boolean): void {
    this.error = error;
    this.#end(isDefinite ? 'failed' : this.outcome);
  }

  #end(outcome: Transaction['outcome']): void {
    this.outcome = outcome;
    this.returnedAt = this.#now();
  }
}
