/** A running Redis or Valkey whose keys are read. Nothing in this folder sends it a command that writes. */
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { UsageError } from '../../usage-error.js';
import { type Command, errorOf, itemsIn, Pipeline, type PipelineOptions, stringIn } from './pipeline.js';
import { type Login, logIn, type Survey, type SurveyOptions, survey } from './server.js';

export interface SourceOptions extends PipelineOptions, SurveyOptions {
  readonly login: Login | undefined;
}

export interface SourceKey {
  readonly database: number;
  /** One character per byte (Latin-1). */
  readonly name: string;
}

const SCAN_COUNT = '500';

export class RedisSource {
  readonly survey: Survey;
  readonly #pipeline: Pipeline;
  /** The database that the commands sent so far leave selected. */
  #selected = 0;

  private constructor(pipeline: Pipeline, found: Survey) {
    this.#pipeline = pipeline;
    this.survey = found;
  }

  /** The caller must close the result. @throws UsageError */
  static async open(options: SourceOptions): Promise<RedisSource> {
    const pipeline = new Pipeline(options);
    try {
      await logIn(pipeline, options.login);
      const found = await survey(pipeline, options);
      // Refused only if the survey could not leave database 0 either.
      const error = errorOf((await pipeline.send([['SELECT', '0']]))[0]);
      if (error !== undefined && !/^(NOPERM|ERR) /.test(error))
        throw new UsageError(`the source refused SELECT: ${error}`, { advice: 'try again' });
      const other = found.databases.find(({ number }) => number !== 0);
      if (error !== undefined && other !== undefined)
        throw new UsageError(
          `the source has keys in database ${other.number}, but refused SELECT: ${error}`,
          {
            advice: 'allow SELECT, or copy database 0 only with redis://HOST/0',
          },
        );
      return new RedisSource(pipeline, found);
    } catch (error) {
      pipeline.close();
      throw error;
    }
  }

  /** Runs the commands back to back in one database. @throws UsageError if the connection has failed. */
  send(database: number, commands: readonly Command[]): Promise<Reply[]> {
    if (database !== this.#selected) this.#pipeline.require(['SELECT', String(database)]);
    this.#selected = database;
    return this.#pipeline.send(commands);
  }

  /**
   * Yields every key that exists from start to end, in pages, and fetches one page ahead. The server may repeat a key
   * while it resizes its table.
   */
  async *pages(): AsyncGenerator<SourceKey[]> {
    for (const { number: database } of this.survey.databases) {
      let next: Promise<Reply[]> | undefined = this.#scan(database, '0');
      while (next !== undefined) {
        const [position, names] = itemsIn((await next)[0]);
        const cursor: string = stringIn(position);
        next = cursor === '0' ? undefined : this.#scan(database, cursor);
        yield itemsIn(names).map((name) => ({ database, name: stringIn(name) }));
      }
    }
  }

  close(): void {
    this.#pipeline.close();
  }

  #scan(database: number, cursor: string): Promise<Reply[]> {
    const page = this.send(database, [['SCAN', cursor, 'COUNT', SCAN_COUNT]]);
    // The failure is thrown when the caller asks for that page, if it ever does.
    page.catch(() => {});
    return page;
  }
}
