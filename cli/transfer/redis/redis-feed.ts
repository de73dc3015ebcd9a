/** The changes of a Redis server, from `CLIENT TRACKING … BCAST` and, for what that omits, from INFO (`src/docs/migration.md`). */
import { UsageError } from '../../usage-error.ts';
import { ChangedNames } from '../migration/follow/changed-names.ts';
import { type ChangeFeed, type Changes, FeedRefused, type StoreKey } from '../migration/store.ts';
import { infoIn, numberIn } from './condition.ts';
import { errorOf, type Pipeline } from './pipeline.ts';
import type { RedisServer } from './server.ts';
import { databasesIn } from './survey.ts';

export interface FeedOptions extends Required<Pick<ChangeFeed, 'readGroups'>> {
  /** Undefined for all. */
  readonly database: number | undefined;
  readonly covers: (key: StoreKey) => boolean;
}

interface Counters {
  readonly commands: number;
  readonly swaps: number;
  readonly groupCalls: number;
}

/** These stream commands change nothing, or cause an invalidation. Any other may not, including those of later releases. */
const REPORTED_STREAM_COMMANDS = /^x(add|del|trim|len|range|revrange|read|pending|info)(\||$)/;
/** The server will accept the command later. */
const TRANSIENT_ERROR = /^(LOADING|BUSY|MASTERDOWN|ERR max number)/;

export class RedisFeed implements ChangeFeed {
  readonly readGroups: FeedOptions['readGroups'];
  readonly #server: RedisServer;
  readonly #options: FeedOptions;
  readonly #names = new ChangedNames();
  #pipeline!: Pipeline;
  #counters!: Counters;

  private constructor(server: RedisServer, options: FeedOptions) {
    this.readGroups = options.readGroups;
    this.#server = server;
    this.#options = options;
  }

  /** The caller must close the result. @throws FeedRefused; UsageError if the connection fails. */
  static async open(server: RedisServer, options: FeedOptions): Promise<RedisFeed> {
    if (server.survey.isNode)
      throw new FeedRefused(`the ${server.role} is a Quoral node, which is followed only through -h`);
    const feed = new RedisFeed(server, options);
    feed.#pipeline = await server.connectAgain((push) => feed.#names.onPush(push));
    try {
      for (const command of ['HELLO 3', 'CLIENT TRACKING ON BCAST']) await feed.#ask(command);
      feed.#counters = await feed.#readCounters();
      return feed;
    } catch (error) {
      feed.close();
      throw error;
    }
  }

  async next(): Promise<Changes> {
    // Redis sends invalidations at the end of a turn of its event loop, perhaps after a reply, but before its next turn.
    await this.#ask('INFO keyspace');
    const [before, counters] = [this.#counters, await this.#readCounters()];
    const { names, gap } = this.#names.take(`the ${this.#server.role} was flushed`);
    // An invalidation names no database. One that is empty now, and has always been, cannot hold any of these keys.
    const filled = databasesIn(await this.#ask('INFO keyspace'));
    if (this.#options.database === undefined)
      for (const { number } of filled) this.#server.databases.add(number);
    const keys = [...this.#server.databases].flatMap((database) => names.map((name) => ({ database, name })));
    this.#counters = counters;
    return {
      keys: keys.filter(this.#options.covers),
      gap: gap ?? this.#gapBetween(before, counters),
      mayOmitGroups: counters.groupCalls !== before.groupCalls,
    };
  }

  close(): void {
    this.#pipeline.close();
  }

  #gapBetween(before: Counters, after: Counters): string | undefined {
    const { role } = this.#server;
    if (after.commands < before.commands)
      return `the ${role}'s statistics were reset, which can hide a SWAPDB`;
    return after.swaps === before.swaps ? undefined : `the ${role} ran SWAPDB`;
  }

  async #readCounters(): Promise<Counters> {
    const [calls, stats] = await Promise.all([this.#ask('INFO commandstats'), this.#ask('INFO stats')]);
    if (!/^cmdstat_/m.test(calls) && !/^# Commandstats/m.test(calls))
      throw new FeedRefused(
        `the ${this.#server.role}'s INFO has no commandstats, so SWAPDB could go unnoticed`,
      );
    let groupCalls = 0;
    for (const [, name, count] of calls.matchAll(/^cmdstat_(x[^:]*):calls=(\d+)/gm))
      if (!REPORTED_STREAM_COMMANDS.test(name!)) groupCalls += Number(count);
    return {
      commands: numberIn(stats, 'total_commands_processed') ?? 0,
      swaps: Number(/^cmdstat_swapdb:calls=(\d+)/m.exec(calls)?.[1] ?? 0),
      groupCalls,
    };
  }

  /** Resolves with the reply if that is text. */
  async #ask(command: string): Promise<string> {
    const [reply] = await this.#pipeline.send([command.split(' ')]);
    const error = errorOf(reply);
    if (error === undefined) return infoIn(reply);
    const message = `the ${this.#server.role} refused ${command}: ${error}`;
    if (TRANSIENT_ERROR.test(error)) throw new UsageError(message);
    throw new FeedRefused(message, {
      advice: 'following needs Redis 6 or later, and the rules +client|tracking +info',
    });
  }
}
