/**
 * Collects the operations that the commands of a transaction issue on one key, and executes them as a single sequence. Commands
 * issue their operations before they first await, so they run unchanged inside MULTI.
 */
import { assert, definite, type ErrorCode } from '../../base/errors.js';
import type { Watch } from '../../ops/sequence.js';
import type { Operation, ResultOf } from '../../ops/table.js';
import type { Executed } from '../../service/executor.js';
import type { Keys } from './command-context.js';

interface Collected {
  readonly operation: Operation;
  readonly resolve: (executed: Executed) => void;
  readonly reject: (error: unknown) => void;
}

export class KeySequence implements Keys {
  readonly #collected: Collected[] = [];
  #isClosed = false;

  execute<O extends Operation>(_key: Uint8Array, operation: O): Promise<Executed<ResultOf<O>>> {
    return new Promise<Executed>((resolve, reject) => {
      assert(!this.#isClosed, 'a command in a transaction issues its operations before it awaits');
      this.#collected.push({ operation, resolve, reject });
    }) as Promise<Executed<ResultOf<O>>>;
  }

  write(key: Uint8Array, value: Uint8Array | undefined, expiryMs = 0): Promise<unknown> {
    return this.execute(
      key,
      value === undefined ? { op: 'delete' } : { op: 'set', value, expiry: expiryMs || undefined },
    );
  }

  /**
   * Executes the sequence, and gives each command its result. If it does not run, the commands are never resumed.
   * @returns false if the key was watched and has changed.
   * @throws KvError
   */
  async commit(keys: Keys, key: Uint8Array, watch: Watch | undefined): Promise<boolean> {
    this.#isClosed = true;
    const operations = this.#collected.map(({ operation }) => operation);
    // Every command has failed already, and the user may have no access to the key.
    if (operations.length === 0 && watch === undefined) return true;
    const { result, version } = await keys.execute(key, { op: 'sequence', operations, ...watch });
    if (result.answers === null) return false;
    for (const [i, { resolve, reject }] of this.#collected.entries()) {
      const answer = result.answers[i]!;
      if (answer.code === undefined) resolve({ result: answer, version });
      else reject(definite(answer.code as ErrorCode, String(answer.message)));
    }
    return true;
  }
}
