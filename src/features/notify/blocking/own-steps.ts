/** The steps on one stored key that the node takes for no single client, and so without access checks. */

import { COLLECTION_BYTES_MAX } from '../../../base/limits.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import type { Source, Undo } from '../../../ops/collections/wait.ts';
import { Workspace } from '../../../ops/collections/workspace.ts';
import type { FoundKey } from '../../../ops/key-view.ts';
import type { MemoryAccount } from '../../../scheduling/memory/account.ts';
import { NODE_TERMS, type Payer } from '../../../scheduling/request-terms.ts';
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import { resultOf, type TransactionRequest } from '../../../transactions/request.ts';
import type { Transactions } from '../../../transactions/transactions.ts';
import type { TransactionView, ViewAccess } from '../../../transactions/view.ts';
import type { Version } from '../../../version/version.ts';

const ANY_ACCESS: ViewAccess = { requireRead() {}, requireWrite() {}, requireOperation() {} };
/** A gap wakes every line at once. */
const READS_MAX = 128;

export class OwnSteps {
  readonly #transactions: Pick<Transactions, 'run'>;
  readonly #terms: Payer;
  readonly #reads = new Semaphore(READS_MAX);

  constructor(transactions: Pick<Transactions, 'run'>, account: MemoryAccount) {
    this.#transactions = transactions;
    this.#terms = NODE_TERMS.with({ account });
  }

  /** One read of at least a majority. @throws KvError, also the source's. */
  readSupply(key: Uint8Array, source: Source): Promise<{ supply: number; version: Version }> {
    return this.#reads.run(1, () =>
      this.#transact({
        keys: [key],
        isReadOnly: true,
        run(view) {
          const found = view.read(key);
          return { supply: source.supply(workspaceOf(found, view)), version: found.version };
        },
      }),
    );
  }

  /**
   * @param expiryMs that of the key before the pop, which may have deleted it.
   * @param isFlushed whether a flush has come since the pop, given the key's version.
   * @returns false if so. @throws KvError
   */
  putBack(
    key: Uint8Array,
    undo: Undo,
    expiryMs: number,
    isFlushed: (found: Version) => boolean,
  ): Promise<boolean> {
    return this.#transact({
      keys: [key],
      settles: true,
      run(view) {
        const found = view.read(key);
        if (isFlushed(found.version)) return false;
        const keys = workspaceOf(found.value === undefined ? { ...found, expiryMs } : found, view);
        undo.apply(keys);
        const changes = keys.changes();
        for (const [, state] of changes) view.write(key, state);
        for (const [, event] of keys.events('', changes) ?? []) view.notify(key, event);
        return true;
      },
    });
  }

  #transact<R>(request: TransactionRequest<R>): Promise<R> {
    return new ResultMemory(this.#terms)
      .run((memory) =>
        this.#transactions.run(
          { ...request, isForWaiter: true },
          { terms: this.#terms, access: ANY_ACCESS, memory },
        ),
      )
      .then(resultOf);
  }
}

/** Elements go back even if pushes have filled their collection since. */
function workspaceOf(found: FoundKey, { nowMs, listsEvents }: TransactionView): Workspace {
  return new Workspace(() => found, { bytesMax: COLLECTION_BYTES_MAX, seed: 0 }, nowMs, listsEvents);
}
