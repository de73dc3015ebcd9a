/** The ACL commands that `kvcli user` needs, on one connection. */
import { definite } from '../../src/base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import type { Session } from '../session.ts';
import { losslessText } from '../text/byte-encoding.ts';
import type { RedisConnection } from './connection.ts';
import { errorOfReply } from './error-reply.ts';
import { openSessionRedis } from './open.ts';

export interface ListedUser {
  readonly name: string;
  readonly isEnabled: boolean;
  readonly acceptsAnyPassword: boolean;
  /** In hex, oldest first. */
  readonly passwordHashes: readonly string[];
  /** Rules such as `%R~app:*`. */
  readonly keys: readonly string[];
  /** Rules such as `&app:*`. */
  readonly channels: readonly string[];
  readonly commands: string;
}

/** Each method throws a KvError for an error reply. */
export class AclClient {
  readonly #connection: RedisConnection;
  readonly #timeoutMs: number;

  private constructor(connection: RedisConnection, timeoutMs: number) {
    this.#connection = connection;
    this.#timeoutMs = timeoutMs;
  }

  /** Runs `use` on a new connection, and closes it. */
  static async with<T>(session: Session, use: (acl: AclClient) => Promise<T>): Promise<T> {
    const { connection } = await openSessionRedis(session);
    try {
      // Hashing a password is slow on purpose, so the usual timeout is too short for a busy node.
      return await use(new AclClient(connection, session.settings.timeoutMs ?? REQUEST_TIMEOUT_MS_MAX));
    } finally {
      connection.close();
    }
  }

  async list(): Promise<ListedUser[]> {
    const reply = await this.#request('LIST');
    if (reply.type !== 'array') throw definite('PROTOCOL', 'the reply to ACL LIST is not a list');
    return reply.items.flatMap((line) => ('bytes' in line ? parseUser(losslessText(line.bytes)) : []));
  }

  async find(name: string): Promise<ListedUser | undefined> {
    return (await this.list()).find((user) => user.name === name);
  }

  async set(name: string, rules: readonly string[]): Promise<void> {
    await this.#request('SETUSER', name, ...rules);
  }

  /** Returns whether the user existed. */
  async remove(name: string): Promise<boolean> {
    const reply = await this.#request('DELUSER', name);
    return reply.type === 'integer' && reply.value > 0n;
  }

  async #request(...args: string[]): Promise<Reply> {
    const reply = await this.#connection.request(['ACL', ...args], this.#timeoutMs);
    if (reply.type === 'error') throw errorOfReply(reply.bytes);
    return reply;
  }
}

/** Parses `user NAME RULE…`. Neither a name nor a rule can contain a space. */
function parseUser(line: string): ListedUser {
  const [, name = '', ...rules] = line.split(' ');
  return {
    name,
    isEnabled: rules.includes('on'),
    acceptsAnyPassword: rules.includes('nopass'),
    passwordHashes: rules.filter((rule) => rule.startsWith('#')).map((rule) => rule.slice(1)),
    keys: rules.filter((rule) => /^[~%]/.test(rule)),
    channels: rules.filter((rule) => rule.startsWith('&')),
    commands: rules.filter((rule) => /^[+-]/.test(rule)).join(' '),
  };
}
