/**
 * A connection to a running Redis or Valkey, which keeps the requests and replies in flight within the server's free memory. A limit on
 * its output buffers shows only when it closes the connection, so reads then continue on a new one, with a smaller window.
 */

import { KEY_BYTES_MAX } from '../../../src/base/limits.ts';
import { Semaphore } from '../../../src/base/semaphore.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { UsageError } from '../../usage-error.ts';
import type { StoreKey } from '../migration/store.ts';
import { RemoteClock } from '../remote-clock.ts';
import { checkRole, infoIn, numberIn, ServerCondition, WINDOW_BYTES_MIN } from './condition.ts';
import { Dispatcher, type Request, SelectRefused } from './dispatcher.ts';
import {
  type Command,
  ConnectionClosed,
  itemsIn,
  Pipeline,
  type PipelineOptions,
  type Role,
  stringIn,
} from './pipeline.ts';
import { type Login, logIn, runIdIn, type Survey, type SurveyOptions, survey } from './survey.ts';

export interface ServerOptions extends PipelineOptions, SurveyOptions {
  readonly login: Login | undefined;
  /** The user accepts that the fields of a hash lose their TTLs. */
  readonly dropsFieldTtls: boolean;
  /** The connection is never replaced, because a write would lose its WATCH. */
  readonly isWriter?: boolean;
}

/** The memory that the server needs for one word of a request or reply, beside its bytes. */
export const WORD_BYTES = 32;
const SCAN_COUNT_MAX = 500;
const INFO_BYTES = 8 * 1024;
const CHECK_INTERVAL_MS = 250;

export function bytesOfCommands(commands: readonly Command[]): number {
  let bytes = 0;
  for (const command of commands) for (const word of command) bytes += word.length + WORD_BYTES;
  return bytes;
}

/** The connection has been replaced, and {@link RedisServer.repeating} starts the read again. */
export class ReadLost extends UsageError {}

interface Link {
  readonly dispatcher: Dispatcher;
  /** The estimated size of the replies that have not arrived. */
  owedBytes: number;
  /** Set once the server has closed the connection. Resolves with the error for its requests. */
  ending?: Promise<UsageError>;
}

export class RedisServer {
  /** How often the connection has been replaced, which ends any WATCH. */
  reconnections = 0;
  readonly role: Role;
  /** The databases that are known to have had keys. The owner adds to them. */
  readonly databases: Set<number>;
  readonly survey: Survey;
  readonly readsFieldTtls: boolean;
  readonly condition: ServerCondition;
  /** Undefined if INFO does not tell the time. */
  readonly clock: RemoteClock | undefined;
  readonly #options: ServerOptions;
  readonly #window: Semaphore;
  readonly #selectable = new Map<number, Promise<boolean>>();
  readonly #used = new Set<number>();
  #link: Link;
  #isClosed = false;
  #checkedAtMs: number;

  private constructor(
    pipeline: Pipeline,
    options: ServerOptions,
    found: Pick<RedisServer, 'survey' | 'condition' | 'clock'>,
  ) {
    this.role = pipeline.role;
    this.databases = new Set(found.survey.databases.map(({ number }) => number));
    this.#link = { dispatcher: new Dispatcher(pipeline), owedBytes: 0 };
    this.#options = options;
    this.readsFieldTtls = found.survey.hasFieldTtls && !options.dropsFieldTtls;
    this.survey = found.survey;
    this.clock = found.clock;
    this.condition = found.condition;
    this.#window = new Semaphore(found.condition.windowBytes);
    this.#checkedAtMs = options.clock.monotonicMs();
  }

  /** The caller must close the result. @throws UsageError */
  static async open(options: ServerOptions): Promise<RedisServer> {
    const pipeline = new Pipeline(options);
    try {
      await logIn(pipeline, options.login);
      const [info] = await pipeline.send([['INFO']]);
      const timeMs = timeIn(info);
      const clock = timeMs === undefined ? undefined : new RemoteClock(options.clock, timeMs);
      const condition = new ServerCondition(options.role);
      condition.update(info);
      const found = await survey(pipeline, infoIn(info), options);
      const server = new RedisServer(pipeline, options, { survey: found, condition, clock });
      if (options.role === 'source') for (const database of server.databases) await server.#use(database);
      return server;
    } catch (error) {
      pipeline.close();
      throw error;
    }
  }

  /**
   * Runs the commands back to back in one database, once they and `replyBytes` fit the server's window. Redis evicts
   * before each command, so commands that exceed the window run alone, and only the last may have a large reply.
   * @throws SelectRefused or ReadLost; UsageError if the connection has failed.
   */
  send(database: Request['database'], commands: readonly Command[], replyBytes = 0): Promise<Reply[]> {
    return this.#send({ database, commands }, replyBytes);
  }

  /** Like {@link send}, for writes that must not run outside a transaction. It costs one more round trip. */
  transact(database: number, commands: readonly Command[]): Promise<Reply[]> {
    return this.#send({ database, commands, isTransaction: true }, 0);
  }

  /** Runs `read` again whenever the connection is replaced under it, so that it can plan for the smaller window. */
  async repeating<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (!(error instanceof ReadLost)) throw error;
      }
    }
  }

  /** Opens another connection with the same login. The caller must close it. @throws UsageError */
  async connectAgain(onPush: (push: Reply) => void = () => {}): Promise<Pipeline> {
    const pipeline = new Pipeline({ ...this.#options, onPush });
    await logIn(pipeline, this.#options.login);
    return pipeline;
  }

  /** Whether {@link send} may use this database. */
  canSelect(database: number): Promise<boolean> {
    if (!this.#selectable.has(database)) {
      const onError = (error: unknown) => {
        if (error instanceof SelectRefused && error.isPermanent && !this.#used.has(database)) return false;
        throw error;
      };
      this.#selectable.set(
        database,
        this.#use(database).then(() => true, onError),
      );
    }
    return this.#selectable.get(database)!;
  }

  /** Updates the condition. @throws UsageError if the server has become stale, or the connection has failed. */
  async check(): Promise<void> {
    this.#checkedAtMs = this.#options.clock.monotonicMs();
    if (this.survey.usesRole) checkRole(await this.#ask('ROLE'));
    // Each denied command would count in the server's ACL log.
    if (!this.survey.hasInfo) return;
    const askedAtMs = this.#options.clock.monotonicMs();
    const info = await this.#ask('INFO', INFO_BYTES);
    const timeMs = timeIn(info);
    if (timeMs !== undefined) this.clock?.update(timeMs, askedAtMs);
    this.condition.update(info);
    this.#window.resize(this.condition.windowBytes);
  }

  async checkIfDue(): Promise<void> {
    if (this.#options.clock.monotonicMs() - this.#checkedAtMs >= CHECK_INTERVAL_MS) await this.check();
  }

  /**
   * Yields every key that exists from start to end, in pages, and fetches one page ahead. The server may repeat a key
   * while it resizes its table.
   */
  async *pages(): AsyncGenerator<StoreKey[]> {
    for (const database of this.databases) {
      let next: Promise<Reply[]> | undefined = this.#scan(database, '0', KEY_BYTES_MAX);
      while (next !== undefined) {
        const [position, names] = itemsIn((await next)[0]);
        const cursor: string = stringIn(position);
        const keys = itemsIn(names).map((name) => ({ database, name: stringIn(name) }));
        const longest = keys.reduce((bytes, { name }) => Math.max(bytes, name.length), 0);
        next = cursor === '0' ? undefined : this.#scan(database, cursor, longest || KEY_BYTES_MAX);
        yield keys;
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#link.dispatcher.close();
  }

  async #ask(command: string, replyBytes = 0): Promise<Reply | undefined> {
    return (await this.repeating(() => this.send(undefined, [[command]], replyBytes)))[0];
  }

  #send(request: Request, replyBytes: number): Promise<Reply[]> {
    // A request that waits for the window was planned for this connection, and fails with it.
    const link = this.#link;
    return this.#window.run(replyBytes + bytesOfCommands(request.commands), async () => {
      link.owedBytes += replyBytes;
      try {
        return await link.dispatcher.send(request);
      } catch (error) {
        if (!(error instanceof ConnectionClosed)) throw error;
        link.ending ??= this.#onClosed(error, link.owedBytes);
        throw await link.ending;
      } finally {
        link.owedBytes -= replyBytes;
      }
    });
  }

  async #onClosed(error: ConnectionClosed, owedBytes: number): Promise<UsageError> {
    if (this.#options.isWriter || owedBytes <= WINDOW_BYTES_MIN) return error;
    let pipeline: Pipeline | undefined;
    const { runId } = this.survey;
    const advice = 'check its log, and raise its client-output-buffer-limit if that was exceeded';
    if (runId === undefined) return new UsageError(error.message, { advice });
    try {
      pipeline = await this.connectAgain();
      const [info] = await pipeline.send([['INFO'], ...(this.#options.isShard ? [['READONLY']] : [])]);
      // A SCAN cursor is valid only in the process that issued it.
      if (runIdIn(infoIn(info)) !== runId || this.#isClosed) return error;
      if (!this.condition.shrinkWindow(owedBytes)) return new UsageError(error.message, { advice });
      this.#window.resize(this.condition.windowBytes);
      this.#link = { dispatcher: new Dispatcher(pipeline), owedBytes: 0 };
      this.reconnections += 1;
      pipeline = undefined;
      return new ReadLost(error.message, { advice });
    } catch (failure) {
      if (failure instanceof UsageError) return error;
      throw failure;
    } finally {
      pipeline?.close();
    }
  }

  /** @throws SelectRefused unless the connection can switch between this database and those used so far. */
  async #use(database: number): Promise<void> {
    const { returnError } = this.survey;
    if (database !== 0) await this.repeating(() => this.send(database, []));
    this.#used.add(database);
    if (returnError !== undefined && this.#used.has(0) && this.#used.size > 1)
      throw new SelectRefused(this.role, 0, returnError);
  }

  /** Asks for as many keys of `keyBytes` as fit the window, and reserves room for longer ones. */
  #scan(database: number, cursor: string, keyBytes: number): Promise<Reply[]> {
    const page = this.repeating(() => {
      const count = Math.min(SCAN_COUNT_MAX, Math.ceil(this.condition.windowBytes / (keyBytes + WORD_BYTES)));
      return this.send(database, [['SCAN', cursor, 'COUNT', String(count)]], count * KEY_BYTES_MAX);
    });
    // The failure is thrown when the caller asks for that page, if it ever does.
    page.catch(() => {});
    return page;
  }
}

function timeIn(info: Reply | undefined): number | undefined {
  const microseconds = numberIn(infoIn(info), 'server_time_usec');
  return microseconds === undefined ? undefined : microseconds / 1000;
}
