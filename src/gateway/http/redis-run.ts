/**
 * Runs Redis commands for an HTTP request. Each request gets its own Redis session over an in-memory connection, so
 * every command is supported and appears in the Redis statistics.
 */

import { messageOf } from '../../base/errors.js';
import { FROM_REDIS } from '../../base/origin.js';
import type { Connection } from '../../ports/network.js';
import { REPLY_DEPTH_MAX } from '../../scripting/limits.js';
import { Flusher } from '../../wire/outbox.js';
import { REPLY_LIMITS, type Reply, type ReplyLimits, ReplyReader } from '../../wire/resp/reply-reader.js';
import { errorText } from '../redis/errors.js';
import { RedisSession } from '../redis/session.js';
import type { HttpContext } from './context.js';
import { DB } from './parameter.js';

/** A command's name and arguments. */
export type CommandArgs = readonly Uint8Array[];

const LINE_END = Buffer.from('\r\n');
/** A script's reply may be deeper, and its status or error longer, than those of any command. */
const LIMITS: ReplyLimits = {
  ...REPLY_LIMITS,
  depthMax: 2 * REPLY_DEPTH_MAX,
  itemsMax: Number.POSITIVE_INFINITY,
  lineBytesMax: REPLY_LIMITS.replyBytesMax,
};
const NO_BYTES = new Uint8Array(0);

/** Returns the replies in command order. There are fewer replies than commands if a command closed the connection. */
export async function runRedis(
  context: HttpContext,
  commands: readonly CommandArgs[],
): Promise<readonly Reply[]> {
  const { host, request, caller, faults } = context;
  const database = context.param(DB);
  context.session().requireDatabase(database);
  const connection = new MemoryConnection(request.remote, commands.length);
  const flusher = new Flusher(faults.guardClock(host.clock));
  const session = new RedisSession(
    connection,
    flusher,
    host.redis,
    { ...caller, origin: FROM_REDIS },
    faults,
  );
  session.store.database = database;
  try {
    session.onData(Buffer.concat(commands.flatMap(encode)));
    return await connection.replies;
  } finally {
    session.onClose();
  }
}

function encode(args: CommandArgs): Uint8Array[] {
  const parts = args.flatMap((arg) => [Buffer.from(`$${arg.length}\r\n`), arg, LINE_END]);
  return [Buffer.from(`*${args.length}\r\n`), ...parts];
}

class MemoryConnection implements Connection {
  readonly remote: string;
  readonly bufferedBytes = 0;
  readonly replies: Promise<readonly Reply[]>;
  readonly #reader = new ReplyReader(LIMITS);
  readonly #count: number;
  readonly #read: Reply[] = [];
  #finish: (replies: readonly Reply[]) => void = () => {};

  constructor(remote: string, count: number) {
    this.remote = remote;
    this.#count = count;
    this.replies = new Promise((resolve) => {
      this.#finish = resolve;
    });
    if (count === 0) this.end();
  }

  write(bytes: Uint8Array): boolean {
    try {
      this.#read.push(...this.#reader.read(bytes));
      // An error that follows complete replies is thrown by the next call.
      this.#reader.read(NO_BYTES);
    } catch (error) {
      // In RESP3 a script can return a malformed reply, such as a big number with letters.
      const text = errorText('PROTOCOL', messageOf(error), false);
      while (this.#read.length < this.#count) this.#read.push({ type: 'error', bytes: Buffer.from(text) });
    }
    if (this.#read.length >= this.#count) this.end();
    return true;
  }

  pause(): void {}

  resume(): void {}

  end(): void {
    this.#finish(this.#read);
  }

  destroy(): void {
    this.end();
  }
}
