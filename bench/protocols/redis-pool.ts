/** Gives each concurrent operation its own connection, because a slow reply would hold up those behind it. */
import { RedisConnection } from '../../cli/redis/connection.ts';
import type { Address } from '../../src/ports/network.ts';
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import type { Shell } from '../harness/shell.ts';

export class RedisPool {
  readonly #address: Address;
  readonly #timeoutMs: number;
  readonly #shell: Shell;
  readonly #idle: RedisConnection[] = [];

  constructor(address: Address, timeoutMs: number, shell: Shell) {
    this.#address = address;
    this.#timeoutMs = timeoutMs;
    this.#shell = shell;
  }

  /** Sends the commands one after another. Returns the last reply if it is a string or a number, and otherwise null. */
  async send(...commands: string[][]): Promise<string | null> {
    const connection =
      this.#idle.pop() ??
      new RedisConnection(this.#address, {
        ...this.#shell,
        signal: new AbortController().signal,
        onPush() {},
      });
    try {
      let text: string | null = null;
      for (const command of commands) text = textOf(await connection.request(command, this.#timeoutMs));
      this.#idle.push(connection);
      return text;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  close(): void {
    for (const connection of this.#idle) connection.close();
  }
}

function textOf(reply: Reply): string | null {
  if (reply.type === 'error') throw new Error(Buffer.from(reply.bytes).toString());
  if (reply.type === 'integer') return `${reply.value}`;
  return 'bytes' in reply ? Buffer.from(reply.bytes).toString() : null;
}
