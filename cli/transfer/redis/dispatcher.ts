/**
 * Sends each request in its database, and a write only within its transaction. Redis runs whatever follows a SELECT or MULTI that
 * it has refused, so nothing is sent until their replies arrive. Requests that wait meanwhile share one SELECT per database, and so
 * keep their order only within a database.
 */
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { UsageError } from '../../usage-error.ts';
import type { Command, Pipeline, Role } from './pipeline.ts';

export interface Request {
  /** Undefined if the commands do not depend on one. */
  readonly database: number | undefined;
  /** May be empty, to try only the SELECT. */
  readonly commands: readonly Command[];
  /** Adds MULTI and EXEC. The replies end with that of EXEC, or are only the refusal of MULTI. */
  readonly isTransaction?: true;
}

interface Waiting {
  readonly request: Request;
  readonly resolve: (replies: Promise<Reply[]> | Reply[]) => void;
  readonly reject: (error: unknown) => void;
}

export class SelectRefused extends UsageError {
  /** The user lacks the permission, or the server the database. */
  readonly isPermanent: boolean;

  constructor(role: Role, database: number, error: string) {
    const isPermanent = /^(NOPERM|ERR) /.test(error);
    super(`the ${role} refused SELECT ${database}: ${error}`, {
      advice: isPermanent ? 'allow SELECT, or copy one database with redis://HOST/DATABASE' : 'try again',
    });
    this.isPermanent = isPermanent;
  }
}

export class Dispatcher {
  readonly #pipeline: Pipeline;
  readonly #waiting = new Map<Request['database'], Waiting[]>();
  #isDraining = false;

  /** No other code may send on the pipeline from now on. */
  constructor(pipeline: Pipeline) {
    this.#pipeline = pipeline;
  }

  /** @throws SelectRefused; UsageError if the connection has failed. */
  send(request: Request): Promise<Reply[]> {
    const { database, commands, isTransaction } = request;
    if (!this.#isDraining && !isTransaction && !this.#needsSelect(database))
      return this.#pipeline.send(commands);
    return new Promise((resolve, reject) => {
      if (!this.#waiting.has(database)) this.#waiting.set(database, []);
      this.#waiting.get(database)!.push({ request, resolve, reject });
      if (!this.#isDraining) void this.#drain();
    });
  }

  close(): void {
    this.#pipeline.close();
  }

  #needsSelect(database: number | undefined): database is number {
    return database !== undefined && database !== this.#pipeline.database;
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    for (const [database, group] of this.#waiting) {
      try {
        // Later requests form a new group, so that a busy database cannot starve the others.
        await this.#select(database).finally(() => this.#waiting.delete(database));
        for (const { request, resolve } of group) {
          const { commands, isTransaction } = request;
          const [multi] = isTransaction ? await this.#pipeline.send([['MULTI']]) : [];
          if (multi?.type === 'error') resolve([multi]);
          else resolve(this.#pipeline.send(isTransaction ? [...commands, ['EXEC']] : commands));
        }
      } catch (error) {
        for (const { reject } of group) reject(error);
      }
    }
    this.#isDraining = false;
  }

  async #select(database: number | undefined): Promise<void> {
    if (!this.#needsSelect(database)) return;
    const error = await this.#pipeline.select(database);
    if (error !== undefined) throw new SelectRefused(this.#pipeline.role, database, error);
  }
}
