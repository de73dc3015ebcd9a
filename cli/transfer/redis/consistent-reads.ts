/**
 * Reads the contents and the TTL that a key had at one instant, with whichever commands the source permits. A read does not wait for
 * the reply to MULTI: it changes nothing, and its result is taken only from EXEC.
 */

import { Semaphore } from '../../../src/base/semaphore.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import type { StoreKey } from '../migration/store.ts';
import { accepted, KeyChanged } from './key-replies.ts';
import { type Command, errorOf, integerIn, itemsIn } from './pipeline.ts';
import { ReadLost, type RedisServer } from './server.ts';

type Contents = readonly [contents: Reply, ttlMs: number];

/** Why the source runs no transaction: it is not permitted, or there is nothing left to evict. */
export type Obstacle = 'denied' | 'out of memory';

const EXCLUSIVE = Number.MAX_SAFE_INTEGER;

export class ConsistentReads {
  readonly #source: RedisServer;
  readonly #clock: Clock;
  /** Any EXEC ends the connection's WATCH, so a watched read excludes all other transactions. */
  readonly #transactions = new Semaphore(EXCLUSIVE);

  constructor(source: RedisServer, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
  }

  /** Reads the contents with one command, whose reply has about `bytes`. @throws KeyChanged or KeyProblem */
  async whole(key: StoreKey, command: Command, bytes: number): Promise<Contents> {
    if (!this.#source.survey.hasTransactions) return this.#betweenTtls(key, command, bytes);
    const results = await this.#transactions.run(1, () => this.#transact(key, [command], bytes));
    return results === undefined
      ? this.#betweenTtls(key, command, bytes)
      : [results[0]!, integerIn(results[1])];
  }

  /** Runs the commands in one transaction. Resolves with no results if the server refuses it. */
  async together(database: number, commands: readonly Command[], bytes: number): Promise<readonly Reply[]> {
    const transaction = [['MULTI'], ...commands, ['EXEC']];
    const results = (
      await this.#transactions.run(1, () => this.#source.send(database, transaction, bytes))
    ).at(-1);
    return results?.type === 'array' ? results.items : [];
  }

  /**
   * Runs `read`, which may send many commands, under WATCH. Resolves with the key's TTL in ms.
   * @param mayChange is asked after `read` whether its result is of use although the key has changed.
   * @throws KeyChanged or KeyProblem
   */
  async watched(
    key: StoreKey,
    read: () => Promise<void>,
    mayChange = () => false,
  ): Promise<number | Obstacle> {
    if (!this.#source.survey.hasTransactions) return 'denied';
    return this.#transactions.run(EXCLUSIVE, async () => {
      const { reconnections, role } = this.#source;
      const [watch] = await this.#source.send(key.database, [['WATCH', key.name]]);
      if (watch?.type === 'error') return 'denied';
      // EXEC must end the WATCH after a failed read too.
      const [contents] = await Promise.allSettled([read()]);
      const results = await this.#transact(key, [], 0).catch((error: unknown) => {
        if (error instanceof KeyChanged && mayChange()) return this.#transact(key, [], 0);
        throw error;
      });
      if (this.#source.reconnections !== reconnections)
        throw new ReadLost(`the ${role} closed the connection`);
      if (contents.status === 'rejected') throw contents.reason;
      return results === undefined ? 'out of memory' : integerIn(results[0]);
    });
  }

  /** Runs the commands and PTTL atomically. Undefined if the source is out of memory, and so queues not even reads. */
  async #transact(key: StoreKey, commands: readonly Command[], bytes: number): Promise<Reply[] | undefined> {
    const transaction = [['MULTI'], ...commands, ['PTTL', key.name], ['EXEC']];
    const replies = await this.#source.send(key.database, transaction, bytes);
    if (replies.some((reply) => /^(EXECABORT .*)?OOM/.test(errorOf(reply) ?? ''))) return undefined;
    const results = replies.map(accepted).at(-1);
    if (results?.type === 'nil') throw new KeyChanged();
    return itemsIn(results).map(accepted);
  }

  /** Runs the command between two PTTLs, which must show the same expiry. */
  async #betweenTtls({ database, name }: StoreKey, command: Command, bytes: number): Promise<Contents> {
    const ttl = ['PTTL', name];
    const sentAtMs = this.#clock.monotonicMs();
    const replies = await Promise.all([
      this.#source.send(database, [ttl, command], bytes),
      this.#source.send(database, [ttl]),
    ]);
    const [first, contents, last] = replies.flat().map(accepted);
    const [before, after] = [integerIn(first), integerIn(last)];
    const elapsedMs = this.#clock.monotonicMs() - sentAtMs;
    const hasRunDown = after >= 0 && after <= before && before - after <= elapsedMs + 1;
    if (before !== after && !hasRunDown) throw new KeyChanged();
    return [contents!, after];
  }
}
