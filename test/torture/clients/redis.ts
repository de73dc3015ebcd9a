/** A Redis client that sends each command once, to the node that `pickAddress` names. */
import { messageOf } from '../../../src/base/errors.js';
import { encodeCommand, RespClient } from '../../clients/resp-client.js';
import { type Reply, show } from '../../clients/resp-reply.js';
import type { Outcome } from '../history.js';
import type { Command } from '../model.js';
import { type Client, errorOutcome, ok, REPLY_TIMEOUT_MS } from './client.js';

/** The command name, and the words that follow key and value. */
const WORDS: Partial<Record<Command['kind'], readonly [string, ...string[]]>> = {
  get: ['GET'],
  set: ['SET'],
  delete: ['DEL'],
  getAndSet: ['GETSET'],
  getAndDelete: ['GETDEL'],
  setIfAbsent: ['SET', 'NX'],
  setIfPresent: ['SET', 'XX'],
  append: ['APPEND'],
  increment: ['INCR'],
};

export class RedisClient implements Client {
  readonly #pickAddress: () => string;
  readonly #connections = new Map<string, RespClient>();

  constructor(pickAddress: () => string) {
    this.#pickAddress = pickAddress;
  }

  supports(kind: Command['kind']): boolean {
    return kind in WORDS;
  }

  async send(key: string, command: Command): Promise<Outcome> {
    const address = this.#pickAddress();
    let isSent = false;
    let reply: Reply;
    try {
      const connection = await this.#connect(address);
      isSent = true;
      connection.send(encodeCommand(wordsOf(key, command)));
      reply = await connection.reply(REPLY_TIMEOUT_MS);
    } catch (error) {
      this.#connections.get(address)?.close();
      this.#connections.delete(address);
      return errorOutcome(command, messageOf(error), !isSent);
    }
    return outcomeOf(command, reply);
  }

  async close(): Promise<void> {
    for (const connection of this.#connections.values()) connection.close();
  }

  async #connect(address: string): Promise<RespClient> {
    const known = this.#connections.get(address);
    if (known !== undefined && !known.isClosed) return known;
    const connection = await RespClient.connect(address);
    this.#connections.set(address, connection);
    return connection;
  }
}

function wordsOf(key: string, command: Command): string[] {
  const [name, ...flags] = WORDS[command.kind]!;
  return [name, key, ...('value' in command ? [command.value] : []), ...flags];
}

function outcomeOf(command: Command, reply: Reply): Outcome {
  switch (reply.kind) {
    case 'error':
      return errorOutcome(command, reply.text, !reply.text.endsWith('it may have happened'));
    case 'simple':
      return ok(true);
    case 'integer':
      return ok(command.kind === 'delete' ? true : Number(reply.text));
    case 'bulk':
      return ok(reply.bytes.toString());
    case 'null':
      return ok(command.kind === 'setIfAbsent' || command.kind === 'setIfPresent' ? false : null);
    default:
      throw new Error(`unexpected reply to ${command.kind}: ${show(reply)}`);
  }
}
