/**
 * Runs Redis commands for an HTTP request. Each request gets its own Redis session over an in-memory connection, so every command is
 * supported and appears in the Redis statistics. The connection has backpressure: commands run as fast as the client reads the results.
 */

import { FROM_REDIS } from '../../base/origin.ts';
import { spend, spendOnCopy } from '../../base/work-meter.ts';
import type { HttpClient } from '../../ports/http.ts';
import type { Connection } from '../../ports/network.ts';
import { Flusher } from '../../wire/outbox.ts';
import { HeldBytes } from '../../wire/resp/held-bytes.ts';
import { ReplyWriter } from '../../wire/resp/reply-writer.ts';
import { COMMAND_BYTES } from '../redis/clients/transaction.ts';
import { RedisSession } from '../redis/connection/session.ts';
import { errorText } from '../redis/errors.ts';
import type { HttpContext } from './context.ts';
import { DB } from './parameter.ts';
import { RedisResults } from './redis-result.ts';

/** A command's name and arguments. */
export interface CommandArgs extends Iterable<Uint8Array> {
  readonly length: number;
}

/** The client has sent all its commands, so pausing early cannot deadlock. */
const UNREAD_BYTES_MAX = 256 * 1024;
/** Includes its conversion from JSON. */
const ARGUMENT_STEPS = 100;
/** A proxy may time out or repeat a request unnoticed, and the popped element would be lost. */
const NO_WAITS = 'a command cannot wait over HTTP; use its non-blocking form, a Redis client or the library';
const CLOSED = 'ERR an earlier command closed the connection';
const KILLED = errorText('CONNECTION_LOST', 'the node closed the connection before the reply', false);

/** No command starts before all have been taken from `commands`, which may throw. */
export async function runRedis(context: HttpContext, commands: Iterable<CommandArgs>): Promise<RedisRun> {
  const { requests, count } = await context.work.inSlices(encode(commands));
  const database = context.param(DB);
  context.session().requireDatabase(database);
  return context.memory.handOver(requests.length, requests.length + count * COMMAND_BYTES, () => {
    const run = new RedisRun(context, count);
    run.start(requests, database);
    return run;
  });
}

function* encode(commands: Iterable<CommandArgs>): Generator<void, { requests: Uint8Array; count: number }> {
  const requests = new HeldBytes();
  const writer = new ReplyWriter(requests);
  let count = 0;
  for (const args of commands) {
    count++;
    writer.array(args.length);
    for (const arg of args) {
      spend(ARGUMENT_STEPS);
      spendOnCopy(arg.length);
      yield writer.bulk(arg, 0, arg.length);
    }
  }
  return { requests: requests.take(0), count };
}

export class RedisRun implements Connection {
  readonly remote: string;
  /** The number of commands. */
  readonly count: number;
  readonly results: RedisResults;
  /** The error of the commands that get no reply. A session that ends by itself has answered all those that it has begun. */
  unansweredError = CLOSED;
  readonly #session: RedisSession;
  readonly #client: HttpClient;
  #isEnded = false;
  #isAbandoned = false;
  #wake: (() => void) | undefined;

  constructor(context: HttpContext, count: number) {
    const { host, request, caller, faults } = context;
    this.remote = request.remote;
    this.count = count;
    this.results = new RedisResults(context.header('upstash-encoding') === 'base64');
    this.#client = request.client;
    const flusher = new Flusher(faults.guardClock(host.clock));
    const limits = { unsentBytesMax: UNREAD_BYTES_MAX, relay: request.client };
    this.#session = new RedisSession(
      this,
      flusher,
      host.redis,
      { ...caller, origin: FROM_REDIS },
      faults,
      limits,
    );
  }

  start(requests: Uint8Array, database: number): void {
    const session = this.#session;
    session.store.database = database;
    session.waitRefusal = NO_WAITS;
    try {
      session.onData(requests);
      session.endInput();
    } finally {
      this.#client.onEnded(() => session.faults.run(() => this.#abandon()));
      this.#client.onLeft(() => session.faults.run(() => session.onEnd()));
    }
  }

  /** Whether {@link results} has a reply now, or more of a streamed one. */
  get hasReply(): boolean {
    // The end of a long reply may still be in the outbox.
    this.#session.outbox.flush();
    return this.results.nextType !== undefined;
  }

  /** @returns false if no further reply will come, as when a command has closed the connection. */
  async awaitReply(): Promise<boolean> {
    if (!this.hasReply) this.#session.onDrain();
    while (!this.hasReply && !this.#isEnded && !this.#isAbandoned)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.hasReply;
  }

  /** The response has ended. If it was cut short, the remaining writes still run unless they must wait, and their replies are discarded. */
  #abandon(): void {
    this.#isAbandoned = true;
    this.#wake?.();
    if (this.#isEnded) return this.#session.onClose();
    this.#session.memory.close();
    this.#session.onDrain();
  }

  // The connection, as the session sees it.

  get bufferedBytes(): number {
    return this.#isAbandoned ? 0 : this.results.bytes;
  }

  get unsentMark(): number {
    return -this.#client.sentBytes;
  }

  write(bytes: Uint8Array): boolean {
    if (!this.#isAbandoned) this.results.add(bytes);
    this.#wake?.();
    return this.#isAbandoned;
  }

  pause(): void {}

  resume(): void {}

  end(): void {
    this.#isEnded = true;
    this.#wake?.();
    if (this.#isAbandoned) this.#session.onClose();
  }

  destroy(): void {
    if (!this.#isEnded) this.unansweredError = KILLED;
    this.end();
  }
}
