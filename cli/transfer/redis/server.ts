/** A connection to a running Redis or Valkey, which keeps the requests and replies in flight within the server's free memory. */

import { KEY_BYTES_MAX } from '../../../src/base/limits.js';
import { Semaphore } from '../../../src/base/semaphore.js';
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { UsageError } from '../../usage-error.js';
import type { StoreKey } from '../migration/store.js';
import { checkRole, infoIn, ServerCondition } from './condition.js';
import {
  type Command,
  errorOf,
  itemsIn,
  Pipeline,
  type PipelineOptions,
  type Role,
  stringIn,
} from './pipeline.js';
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
  readonly #pipeline: Pipeline;
  readonly #options: ServerOptions;
  readonly #window: Semaphore;
  readonly #selectable = new Map<number, Promise<boolean>>();
  #checkedAtMs: number;
  /** The database that the commands sent so far leave selected. */
  #selected = 0;

  private constructor(
    pipeline: Pipeline,
    options: ServerOptions,
    found: Pick<RedisServer, 'survey' | 'condition'>,
  ) {
    this.role = pipeline.role;
    this.databases = new Set(found.survey.databases.map(({ number }) => number));
    this.#pipeline = pipeline;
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
      // Refused only if the survey could not leave database 0 either.
      const error = errorOf((await pipeline.send([['SELECT', '0']]))[0]);
      if (error !== undefined && !/^(NOPERM|ERR) /.test(error))
        throw new UsageError(`the ${options.role} refused SELECT: ${error}`, { advice: 'try again' });
      const other = found.databases.find(({ number }) => number !== 0);
      if (error !== undefined && other !== undefined)
        throw new UsageError(
          `the ${options.role} has keys in database ${other.number}, but refused SELECT: ${error}`,
          {
            advice: 'allow SELECT, or copy database 0 only with redis://HOST/0',
          },
        );
      return new RedisServer(pipeline, options, { survey: found, condition });
    } catch (error) {
      pipeline.close();
      throw error;
    }
  }

  /**
   * Runs the commands back to back in one database, once they and `replyBytes` fit the server's window. Redis evicts
   * before each command, so commands that exceed the window run alone, and only the last may have a large reply.
   * @throws UsageError if the connection has failed.
   */
  send(database: number, commands: readonly Command[], replyBytes = 0): Promise<Reply[]> {
    return this.#window.run(replyBytes + bytesOfCommands(commands), () => {
      if (database !== this.#selected) this.#pipeline.require(['SELECT', String(database)]);
      this.#selected = database;
      return this.#pipeline.send(commands);
    });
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
  async canSelect(database: number): Promise<boolean> {
    if (database === 0 || this.databases.has(database)) return true;
    if (!this.#selectable.has(database)) {
      const probe = this.send(0, [
        ['SELECT', String(database)],
        ['SELECT', '0'],
      ]);
      this.#selectable.set(
        database,
        probe.then(([reply]) => reply?.type !== 'error'),
      );
    }
    return this.#selectable.get(database)!;
  }

  /** Updates the condition. @throws UsageError if the server has become stale, or the connection has failed. */
  async check(): Promise<void> {
    this.#checkedAtMs = this.#options.clock.monotonicMs();
    if (this.survey.usesRole) checkRole((await this.send(this.#selected, [['ROLE']]))[0]);
    // Each denied command would count in the server's ACL log.
    if (!this.survey.hasInfo) return;
    this.condition.update((await this.send(this.#selected, [['INFO']], INFO_BYTES))[0]);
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
    this.#pipeline.close();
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
