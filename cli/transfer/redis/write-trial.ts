/** Finds out for a dry run whether the target permits the writes of a key, without running any. */

import { KEY_BYTES_MAX } from '../../../src/base/limits.ts';
import type { StoreKey } from '../migration/store.ts';
import { isDenial } from './key-replies.ts';
import type { Command } from './pipeline.ts';
import type { RedisServer } from './server.ts';
import { requireNoError } from './write-batches.ts';

/** Enough for the arity of every command, which is all that Redis checks of a queued command's syntax. */
const WORDS_MAX = 6;

export class WriteTrial {
  readonly #server: RedisServer;
  /** Each command is tried once with a key of the export, and once with a temporary key. */
  readonly #trials = new Map<string, Promise<void>>();

  constructor(server: RedisServer) {
    this.#server = server;
  }

  /** @throws KeyProblem; UsageError if the connection has failed. */
  async require({ database, name }: StoreKey, commands: Iterable<Command>): Promise<void> {
    const server = this.#server;
    // Redis checks the access to the key before it rejects the argument.
    const replies = await server.repeating(() => server.send(database, [['PEXPIRE', name, 'dry-run']]));
    requireNoError(replies.filter(isDenial));
    for (const command of commands) {
      const keyAt = command[0] === 'XGROUP' ? 2 : 1;
      const id = `${command.slice(0, keyAt)} ${command[keyAt] === name}`;
      if (!this.#trials.has(id)) this.#trials.set(id, this.#try(command));
      await this.#trials.get(id);
    }
  }

  /** Redis checks a command when it queues it. Closing the connection discards it, and unlike DISCARD cannot be refused. */
  async #try(command: Command): Promise<void> {
    const pipeline = await this.#server.connectAgain();
    try {
      if (command[0] !== 'WATCH') requireNoError(await pipeline.send([['MULTI']]));
      // A queued value counts against `maxmemory`, so a large one could evict keys.
      const words = command.map((word) => (word.length > KEY_BYTES_MAX ? '' : word));
      requireNoError((await pipeline.send([words.slice(0, WORDS_MAX)])).filter(isDenial));
    } finally {
      pipeline.close();
    }
  }
}
