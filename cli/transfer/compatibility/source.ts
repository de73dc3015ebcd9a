/**
 * Reads facts about the source. INFO and HELLO come first, because managed services deny the administrative commands, and each
 * denial counts in the source's ACL log. Requests are not pipelined, because replies count against `maxmemory`.
 */
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import type { Command } from '../redis/pipeline.ts';
import { fieldIn, refusalIn, textIn } from './replies.ts';

/** Sends commands to the source. A reply may be an error. */
export type Ask = (commands: readonly Command[]) => Promise<Reply[]>;

/** In place of a fact: why the source did not tell it. */
export class Refusal {
  /** Such as `CONFIG GET: NOPERM`. */
  readonly cause: string;

  constructor(command: string, reply: Reply | undefined) {
    this.cause = `${command}: ${refusalIn(reply)}`;
  }
}

export class Source {
  readonly #ask: Ask;
  readonly #info: string;
  readonly #hello: Reply | undefined;

  private constructor(ask: Ask, info: string, hello: Reply | undefined) {
    this.#ask = ask;
    this.#info = info;
    this.#hello = hello;
  }

  static async open(ask: Ask): Promise<Source> {
    // Without a version, HELLO leaves the connection's protocol as it is.
    const [hello, info] = await ask([['HELLO'], ['INFO']]);
    return new Source(ask, textIn(info) ?? '', hello);
  }

  async send(...command: Command): Promise<Reply | undefined> {
    return (await this.#ask([command]))[0];
  }

  /** One parameter at a time, as Redis 6 requires. Never a pattern, which could match a password. */
  async config(name: string): Promise<string | Refusal> {
    const reply = await this.send('CONFIG', 'GET', name);
    return textIn(fieldIn(reply, name)) ?? new Refusal(`CONFIG GET ${name}`, reply);
  }

  /** A field of INFO. */
  info(field: string): string | undefined {
    return new RegExp(`^${field}:(.*)`, 'm').exec(this.#info)?.[1];
  }

  /** The first group of each match in a section of INFO. Undefined if the section is missing. */
  infoList(section: string, pattern: RegExp): string[] | undefined {
    if (!this.#info.includes(`# ${section}`)) return undefined;
    return [...this.#info.matchAll(pattern)].map((match) => match[1]!);
  }

  /** A field of HELLO, which no ACL rule can deny. */
  hello(field: string): Reply | undefined {
    return fieldIn(this.#hello, field);
  }

  /** The databases that have keys. */
  get databases(): number[] | undefined {
    return this.infoList('Keyspace', /^db(\d+):/gm)?.map(Number);
  }

  get isReplica(): boolean {
    return /^(slave|replica)$/.test(this.info('role') ?? textIn(this.hello('role')) ?? '');
  }

  /** False for another product, or an unknown version. */
  isAtLeast(product: 'redis' | 'valkey', version: string): boolean {
    return (this.info(`${product}_version`) ?? '').localeCompare(version, 'en', { numeric: true }) >= 0;
  }

  /** False if the version is unknown. */
  isOlderThan(major: number): boolean {
    return Number.parseInt(this.info('redis_version') ?? '', 10) < major;
  }
}
