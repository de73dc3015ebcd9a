/** What clients did and saw of each key, for the checker. An operation without a reply is indeterminate. */
import { arrayField } from '../../src/wire/body.ts';
import type { Scan } from '../simulation/checkers/scans.ts';
import type { Answer } from '../support/frame-client.ts';
import type { Operation } from '../support/linearizability.ts';
import { RecordedTransaction } from '../support/recorded-transaction.ts';
import type { Effect, RequestKind } from './requests.ts';

export class Histories {
  readonly byKey: ReadonlyMap<string, Set<Operation>>;
  /** Those that have ended, and gave all keys. */
  readonly scans: Scan[] = [];
  readonly transactions: RecordedTransaction[] = [];
  /** Calls and answers are in one order, each with a moment of its own. */
  #moment = 0;

  constructor(keys: readonly string[]) {
    this.byKey = new Map(keys.map((key) => [key, new Set()]));
  }

  /**
   * A request begins.
   * @returns what its answer is given to; it gives back what the request did to its key or saw of it, if that is known.
   */
  begin(
    key: string,
    kind: Pick<RequestKind, 'effect'>,
    words: readonly string[],
    by: string,
  ): (answer: Answer) => Effect | undefined {
    const history = this.byKey.get(key)!;
    const calledAt = this.#moment++;
    const possible = kind.effect(words, undefined);
    const open = possible === undefined ? undefined : { ...possible, calledAt, returnedAt: Infinity, by };
    if (open !== undefined) history.add(open);
    return (answer) => {
      const returnedAt = this.#moment++;
      if (answer.kind === 'error' && !answer.definite) return undefined;
      if (open !== undefined) history.delete(open);
      const effect = answer.kind === 'error' ? undefined : kind.effect(words, answer);
      if (effect !== undefined) history.add({ ...effect, calledAt, returnedAt, by });
      // An atomic write has also read the value that it replaced.
      if (effect?.kind === 'write' && effect.before !== undefined)
        history.add({ kind: 'read', value: effect.before, calledAt, returnedAt, by });
      return effect;
    };
  }

  beginTransaction(by: string): RecordedTransaction {
    const transaction = new RecordedTransaction(by, () => this.#moment++);
    this.transactions.push(transaction);
    return transaction;
  }

  /** A client starts a scan. @returns what the answer is given to. */
  beginScan(by: string): (answer: Answer) => void {
    const startedAt = this.#moment++;
    return (answer) => {
      const endedAt = this.#moment++;
      // One that has to go on says nothing yet of the keys that it lacks.
      if (answer.kind !== 'result' || answer.body.cursor !== null) return;
      const entries = (arrayField(answer.body, 'entries') ?? []) as readonly (readonly [Uint8Array])[];
      const keys = entries.map(([key]) => new TextDecoder().decode(key));
      this.scans.push({ by, startedAt, endedAt, prefix: '', keys });
    };
  }
}
