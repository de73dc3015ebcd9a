/**
 * Revokes the transactions of lost connections, which Redis may still read at any time. Each transaction watches the fence key of its
 * database, and a later connection, of this run or another, touches that key. The key never exists outside a transaction.
 */
import { UsageError } from '../../usage-error.ts';
import { RunStopped } from '../migration/follow/run-stopped.ts';
import type { StoreKey } from '../migration/store.ts';
import { isDenial } from './key-replies.ts';
import { errorOf } from './pipeline.ts';
import type { RedisServer } from './server.ts';

export const TEMPORARY_PREFIX = 'quoral-export:';
const FENCE_KEY = `${TEMPORARY_PREFIX}fence`;

/** What a failed connection leaves to the next one of its run. */
export class Leftovers {
  /** The temporary keys that it could not delete. */
  readonly temporaries = new Set<StoreKey>();
  /** Its transaction without a reply. */
  lost: { readonly database: number; readonly isWatched: boolean } | undefined;
}

export class WriteFence {
  readonly #server: RedisServer;
  readonly #leftovers: Leftovers;
  /** Whether the user may use the fence key, for each database in which that is known. */
  readonly #isAllowed = new Map<number, boolean>();
  #isWatched = false;

  constructor(server: RedisServer, leftovers: Leftovers) {
    this.#server = server;
    this.#leftovers = leftovers;
  }

  /** Must precede a transaction's other WATCH, which the first touch would end. */
  async watch(database: number): Promise<void> {
    if (!this.#isAllowed.has(database)) await this.#touch(database);
    this.#isWatched = false;
    if (this.#isAllowed.get(database) === false) return;
    // A WATCH that travelled with its transaction could arrive after the touch.
    const [reply] = await this.#server.send(database, [['WATCH', FENCE_KEY]]);
    if (isDenial(reply)) this.#isAllowed.set(database, false);
    this.#isWatched = reply?.type !== 'error';
  }

  onLost(database: number): void {
    this.#leftovers.lost ??= { database, isWatched: this.#isWatched };
  }

  /** A new connection must call this before it reads or writes a key. @throws UsageError */
  async settle(): Promise<void> {
    const { lost } = this.#leftovers;
    if (lost === undefined) return;
    if (!lost.isWatched)
      throw new RunStopped('the target may still run a write of a lost connection', {
        advice: `close that connection with CLIENT KILL, give the user the rules ~${TEMPORARY_PREFIX}* +watch, and start again`,
      });
    const error = await this.#touch(lost.database);
    if (error !== undefined) throw new UsageError(`the target refused a write to ${FENCE_KEY}: ${error}`);
    this.#leftovers.lost = undefined;
  }

  /** Resolves with the error, if Redis refuses. */
  async #touch(database: number): Promise<string | undefined> {
    const replies = await this.#server.transact(database, [
      ['SET', FENCE_KEY, ''],
      ['UNLINK', FENCE_KEY],
    ]);
    // A batch that failed early has left a WATCH, which this EXEC has ended.
    if (replies.at(-1)?.type === 'nil') return this.#touch(database);
    const error = replies.find(({ type }) => type === 'error');
    if (error === undefined || isDenial(error)) this.#isAllowed.set(database, error === undefined);
    return errorOf(error);
  }
}
