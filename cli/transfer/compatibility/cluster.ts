/**
 * Reads the cluster's settings, to tell which remedies have been applied. It connects only when a check first needs one. A setting
 * that cannot be read is undefined, and the check then assumes the default.
 */
import { KvError } from '../../../src/base/errors.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import type { RedisConnection } from '../../redis/connection.ts';
import { openSessionRedis } from '../../redis/open.ts';
import type { Session } from '../../session.ts';
import { UsageError } from '../../usage-error.ts';
import type { Unchecked } from './compatibility.ts';
import { fieldIn, refusalIn, textIn } from './replies.ts';

const TIMEOUT_MS = 5000;

export class Cluster {
  /** The database that `--db` sends all keys to. */
  readonly database: number | undefined;
  readonly #session: Session;
  readonly #causes = new Set<string>();
  #connection: RedisConnection | undefined;
  #hasFailed = false;

  constructor(session: Session) {
    this.#session = session;
    this.database = session.db;
  }

  /** Undefined if the cluster refuses the command, or cannot be reached. Await each call before the next. */
  async send(...command: readonly string[]): Promise<Reply | undefined> {
    if (this.#hasFailed) return undefined;
    try {
      this.#connection ??= (await openSessionRedis(this.#session)).connection;
      const reply = await this.#connection.request(command, this.#session.settings.timeoutMs ?? TIMEOUT_MS);
      if (reply.type !== 'error') return reply;
      this.#causes.add(`${command.slice(0, 2).join(' ')}: ${refusalIn(reply)}`);
    } catch (error) {
      if (!(error instanceof KvError || error instanceof UsageError)) throw error;
      this.#hasFailed = true;
      this.#causes.add(error instanceof KvError ? error.code : error.message);
    }
    return undefined;
  }

  async config(name: string): Promise<string | undefined> {
    return textIn(fieldIn(await this.send('CONFIG', 'GET', name), name));
  }

  unchecked(): Unchecked[] {
    if (this.#causes.size === 0) return [];
    const causes = [...this.#causes].join(', ');
    return [{ topic: 'cluster', message: `whether the cluster already has these remedies (${causes})` }];
  }

  close(): void {
    this.#connection?.close();
  }
}
