/** Redis's side of a migration. As a source it is only read: no command that writes exists outside {@link RedisTarget}. */
import type { OnBytes } from '../../output/large-values.ts';
import type { Session } from '../../session.ts';
import { KeyProblem } from '../migration/findings.ts';
import { KeyRefused } from '../migration/key-refused.ts';
import {
  type ChangeFeed,
  covers,
  type KeyState,
  type Scope,
  type Store,
  type StoreKey,
} from '../migration/store.ts';
import { KeyReader, type ReaderOptions } from './key-reader.ts';
import { accepted } from './key-replies.ts';
import { integerIn } from './pipeline.ts';
import { RedisFeed } from './redis-feed.ts';
import type { RedisServer } from './server.ts';

export interface RedisStoreOptions extends ReaderOptions {
  readonly scope: Scope;
}

export class RedisStore implements Store {
  readonly name: string;
  readonly keyCount: number | undefined;
  protected readonly server: RedisServer;
  readonly #scope: Scope;
  readonly #reader: KeyReader;

  constructor(session: Session, server: RedisServer, options: RedisStoreOptions) {
    const { databases } = server.survey;
    this.name = `the ${server.role}`;
    const keyCount = databases.reduce((sum, { keys }) => sum + (keys ?? Number.NaN), 0);
    this.keyCount = Number.isNaN(keyCount) ? undefined : keyCount;
    this.server = server;
    this.#scope = options.scope;
    this.#reader = new KeyReader(server, session, options);
  }

  async *pages(): AsyncGenerator<StoreKey[]> {
    for await (const page of this.server.pages()) yield page.filter((key) => this.covers(key));
  }

  has({ database, name }: StoreKey): Promise<boolean> {
    return this.#inDatabase(database, async () => {
      const [reply] = await this.server.send(database, [['EXISTS', name]]);
      return integerIn(accepted(reply)) > 0;
    });
  }

  read(key: StoreKey, use: (state: KeyState) => Promise<void>, onBytes?: OnBytes): Promise<boolean> {
    return this.#inDatabase(key.database, () => this.#reader.read(key, use, onBytes));
  }

  check(isForced = false): Promise<void> {
    return isForced ? this.server.check() : this.server.checkIfDue();
  }

  openFeed(): Promise<ChangeFeed> {
    return RedisFeed.open(this.server, {
      database: this.#scope.database,
      covers: (key) => this.covers(key),
      readGroups: (key) => this.server.repeating(() => this.#reader.readGroups(key)),
    });
  }

  protected covers(key: StoreKey): boolean {
    return covers(this.#scope, key);
  }

  /** Resolves with false if the server has no such database. */
  async #inDatabase(database: number, read: () => Promise<boolean>): Promise<boolean> {
    const { server } = this;
    try {
      return (
        (server.databases.has(database) || (await server.canSelect(database))) &&
        (await server.repeating(read))
      );
    } catch (error) {
      if (error instanceof KeyProblem && error.reason === 'source' && server.role === 'target')
        throw new (error instanceof KeyRefused ? KeyRefused : KeyProblem)('target', error.message);
      throw error;
    }
  }
}
