/** A Redis client that sends each command once, to the node that `pickAddress` names. */
import { finished } from 'node:stream/promises';
import { messageOf } from '../../../src/base/errors.ts';
import type { Random } from '../../../src/ports/random.ts';
import { encodeCommand, RespClient } from '../../clients/resp-client.ts';
import { type Reply, show } from '../../clients/resp-reply.ts';
import type { Ending, SentPipeline } from '../../support/pipelines/sent-pipeline.ts';
import type { RecordedTransaction } from '../../support/recorded-transaction.ts';
import { drawRedisForm, type Exchange, runOverRedis } from '../../support/redis-program.ts';
import type { Program } from '../../support/transaction-program.ts';
import type { Outcome } from '../history.ts';
import type { Command } from '../model.ts';
import { type Client, errorOutcome, ok, type Request } from './client.ts';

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
  readonly #timeoutMs: number;
  readonly #connections = new Map<string, RespClient>();

  constructor(pickAddress: () => string, timeoutMs: number) {
    this.#pickAddress = pickAddress;
    this.#timeoutMs = timeoutMs;
  }

  supports(kind: Command['kind']): boolean {
    return kind in WORDS;
  }

  send(key: string, command: Command): Promise<Outcome> {
    return this.#sendAll([], [{ key, command }])[0]!;
  }

  pipeline(requests: readonly Request[]): Promise<Outcome>[] {
    return this.#sendAll([['QUORAL', 'PIPELINE', 'FENCED']], requests);
  }

  async sendInOrder(pipeline: SentPipeline, ending: Ending): Promise<void> {
    const address = this.#pickAddress();
    const connection = await this.#connect(address).catch(() => undefined);
    if (connection === undefined) return pipeline.onNotSent();
    connection.send(Buffer.concat(pipeline.requests.map((words) => encodeCommand(words))));
    if (ending !== 'read') connection.socket.end();
    if (ending === 'close') await finished(connection.socket, { readable: false }).catch(() => {});
    while (ending !== 'close' && !pipeline.isAnswered) {
      const reply = await connection.reply(this.#timeoutMs).catch(() => undefined);
      if (reply === undefined) break;
      pipeline.onReply(reply);
    }
    if (ending !== 'read' || !pipeline.isAnswered) this.#disconnect(address);
  }

  async transact(program: Program, record: RecordedTransaction, random: Random): Promise<void> {
    const address = this.#pickAddress();
    // One connection throughout, because a new one would have lost the WATCH.
    const connecting = this.#connect(address);
    let isBroken = false;
    const exchange: Exchange = async (commands) => {
      isBroken = true;
      const connection = await connecting;
      connection.send(Buffer.concat(commands.map((words) => encodeCommand(words))));
      const replies: Reply[] = [];
      for (const _ of commands) replies.push(await connection.reply(this.#timeoutMs));
      isBroken = false;
      return replies;
    };
    try {
      await runOverRedis(drawRedisForm(program, random), program, exchange, record);
    } catch (error) {
      if (!isBroken) throw error;
      this.#disconnect(address);
      record.failed(messageOf(error), false);
    }
  }

  /** The replies to `prelude` are ignored. A release without pipeline modes refuses it, and is checked all the same. */
  #sendAll(prelude: readonly string[][], requests: readonly Request[]): Promise<Outcome>[] {
    const address = this.#pickAddress();
    let isSent = false;
    const send = async (): Promise<RespClient> => {
      const connection = await this.#connect(address);
      isSent = true;
      const commands = [...prelude, ...requests.map(({ key, command }) => wordsOf(key, command))];
      connection.send(Buffer.concat(commands.map((words) => encodeCommand(words))));
      for (const _ of prelude) await connection.reply(this.#timeoutMs);
      return connection;
    };
    const sent = send();
    let previous: Promise<unknown> = sent;
    return requests.map(({ command }) => {
      const reply = previous.then(async () => (await sent).reply(this.#timeoutMs));
      previous = reply;
      return reply.then(
        (received) => outcomeOf(command, received),
        (error: unknown) => {
          this.#disconnect(address);
          return errorOutcome(command, messageOf(error), !isSent);
        },
      );
    });
  }

  async close(): Promise<void> {
    for (const connection of this.#connections.values()) connection.close();
  }

  #disconnect(address: string): void {
    this.#connections.get(address)?.close();
    this.#connections.delete(address);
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
