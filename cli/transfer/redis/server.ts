/** A connection to a running Redis or Valkey, which keeps the requests and replies in flight within the server's free memory. */

import { KEY_BYTES_MAX } from '../../../src/base/limits.js';
import { Semaphore } from '../../../src/base/semaphore.js';
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import type { StoreKey } from '../migration/store.js';
import { checkRole, infoIn, ServerCondition } from './condition.js';
import { Dispatcher, type Request, SelectRefused } from './dispatcher.js';
import { type Command, itemsIn, Pipeline, type PipelineOptions, type Role, stringIn } from './pipeline.js';
import { type Login, logIn, type Survey, type SurveyOptions, survey } from './survey.js';

export interface ServerOptions extends PipelineOptions, SurveyOptions {
  readonly login: Login | undefined;
  /** The user accepts that the fields of a hash lose their TTLs. */
  readonly dropsFieldTtls: boolean;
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

export class RedisServer {
  readonly role: Role;
  /** The databases that are known to have had keys. The owner adds to them. */
  readonly databases: Set<number>;
  readonly survey: Survey;
  readonly checksFieldTtls: boolean;
  readonly condition: ServerCondition;
  readonly #dispatcher: Dispatcher;
  readonly #options: ServerOptions;
  readonly #window: Semaphore;
  readonly #selectable = new Map<number, Promise<boolean>>();
  readonly #used = new Set<number>();
  #checkedAtMs: number;

  private constructor(
    pipeline: Pipeline,
    options: ServerOptions,
    found: Pick<RedisServer, 'survey' | 'condition'>,
  ) {
    this.role = pipeline.role;
    this.databases = new Set(found.survey.databases.map(({ number }) => number));
    this.#dispatcher = new Dispatcher(pipeline);
    this.#options = options;
    this.checksFieldTtls = found.survey.hasFieldTtls && !options.dropsFieldTtls;
    this.survey = found.survey;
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
      const condition = new ServerCondition(options.role);
      condition.update(info);
      const found = await survey(pipeline, infoIn(info), options);
      const server = new RedisServer(pipeline, options, { survey: found, condition });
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
   * @throws SelectRefused; UsageError if the connection has failed.
   */
  send(database: Request['database'], commands: readonly Command[], replyBytes = 0): Promise<Reply[]> {
    return this.#send({ database, commands }, replyBytes);
  }

  /** Like {@link send}, for writes that must not run outside a transaction. It costs one more round trip. */
  transact(database: number, commands: readonly Command[]): Promise<Reply[]> {
    return this.#send({ database, commands, isTransaction: true }, 0);
  }

  /** Opens another connection with the same login. The caller must close it. @throws UsageError */
  async connectAgain(onPush: (push: Reply) => void): Promise<Pipeline> {
    const pipeline = new Pipeline({ ...this.#options, onPush });
    await logIn(pipeline, this.#options.login).catch((error: unknown) => {
      pipeline.close();
      throw error;
    });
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
    if (this.survey.usesRole) checkRole((await this.send(undefined, [['ROLE']]))[0]);
    // Each denied command would count in the server's ACL log.
    if (!this.survey.hasInfo) return;
    this.condition.update((await this.send(undefined, [['INFO']], INFO_BYTES))[0]);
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
    this.#dispatcher.close();
  }

  #send(request: Request, replyBytes: number): Promise<Reply[]> {
    return this.#window.run(replyBytes + bytesOfCommands(request.commands), () =>
      this.#dispatcher.send(request),
    );
  }

  /** @throws SelectRefused unless the connection can switch between this database and those used so far. */
  async #use(database: number): Promise<void> {
    const { returnError } = this.survey;
    if (database !== 0) await this.send(database, []);
    this.#used.add(database);
    if (returnError !== undefined && this.#used.has(0) && this.#used.size > 1)
      throw new SelectRefused(this.role, 0, returnError);
  }

  /** Asks for as many keys of `keyBytes` as fit the window, and reserves room for longer ones. */
  #scan(database: number, cursor: string, keyBytes: number): Promise<Reply[]> {
    const count = Math.min(SCAN_COUNT_MAX, Math.ceil(this.condition.windowBytes / (keyBytes + WORD_BYTES)));
    const page = this.send(database, [['SCAN', cursor, 'COUNT', String(count)]], count * KEY_BYTES_MAX);
    // The failure is thrown when the caller asks for that page, if it ever does.
    page.catch(() => {});
    return page;
  }
}
