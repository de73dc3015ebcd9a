/**
 * Waits for a command that takes as long as its data needs. A second connection shows that the node still responds, and for FLUSHALL and
 * FLUSHDB counts the keys that are left.
 */
import { formatDuration } from '../../src/base/duration.ts';
import { indefinite, KvError, requireKvError } from '../../src/base/errors.ts';
import { REQUEST_TIMEOUT_MS_DEFAULT, REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { waitArgumentOf } from '../../src/collections/wait-argument.ts';
import type { Timer } from '../../src/ports/clock.ts';
import type { Address } from '../../src/ports/network.ts';
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import { startSteps } from '../output/progress.ts';
import type { Session, Settings } from '../session.ts';
import { losslessBytes } from '../text/byte-encoding.ts';
import type { RedisConnection } from './connection.ts';
import { openSessionRedis } from './open.ts';

const POLL_MS = 1000;
/** A node that answers no poll for this long is given up. */
const SILENCE_MS = 30_000;
const MAY_CONTINUE = 'the flush may still be running';

/** Sends a user's command, with the timeout that suits it. @throws KvError as `RedisConnection.request` does. */
export function requestCommand(
  session: Session,
  connection: RedisConnection,
  args: readonly string[],
): Promise<Reply> {
  const { timeoutMs = REQUEST_TIMEOUT_MS_DEFAULT } = session.settings;
  return mayTakeLong(args, session.settings)
    ? requestLong(session, connection, args)
    : connection.request(args, timeoutMs + waitMsOf(args));
}

/** Any command on data may be long, or wait for a transaction. CLIENT REPLY and SHUTDOWN may get no reply at all. */
function mayTakeLong(args: readonly string[], { timeoutMs }: Settings): boolean {
  if (isFlush(args)) return true;
  return timeoutMs === undefined && waitMsOf(args) === 0 && !/^(client|shutdown)$/i.test(args[0]!);
}

function waitMsOf([name = '', ...args]: readonly string[]): number {
  const wait = waitArgumentOf(name.toLowerCase(), args.map(losslessBytes));
  // The node may reply late, while it settles a pop whose outcome is unknown.
  return wait === undefined ? 0 : (wait.waitMs ?? Infinity) + REQUEST_TIMEOUT_MS_MAX;
}

function isFlush([name = '']: readonly string[]): boolean {
  return /^flush(all|db)$/i.test(name);
}

/** Sends the command, and polls until its reply. @throws KvError as `RedisConnection.request` does. */
async function requestLong(
  session: Session,
  connection: RedisConnection,
  args: readonly string[],
): Promise<Reply> {
  const progress = new Progress(session, connection.host, args[0]!.toUpperCase());
  try {
    return await Promise.race([connection.request(args, Infinity), progress.silence]);
  } catch (error) {
    if (!(error instanceof KvError) || error.definite || !isFlush(args)) throw error;
    throw indefinite(error.code, `${error.message}; ${MAY_CONTINUE}`, error);
  } finally {
    progress.stop();
  }
}

class Progress {
  /** Rejects if the node stops responding. */
  readonly silence: Promise<never>;
  readonly #session: Session;
  readonly #command: string;
  readonly #isFlush: boolean;
  readonly #stopped = new AbortController();
  readonly #startMs: number;
  #fail: (error: unknown) => void = () => {};
  #heardAtMs: number;
  #timer: Timer | undefined;
  #connection: RedisConnection | undefined;
  /** Started late, so that a short flush prints nothing. */
  #steps: ReturnType<typeof startSteps> | undefined;
  #keysMax = 0;

  constructor(session: Session, host: Address, command: string) {
    this.#session = { ...session, hosts: [host], signal: this.#stopped.signal };
    this.#command = command;
    this.#isFlush = isFlush([command]);
    this.#startMs = this.#heardAtMs = session.clock.monotonicMs();
    this.silence = new Promise((_, reject) => {
      this.#fail = reject;
    });
    this.#pollLater();
  }

  stop(): void {
    this.#stopped.abort();
    if (this.#timer !== undefined) this.#session.clock.clearTimer(this.#timer);
    this.#connection?.close();
    this.#steps?.stop();
  }

  #pollLater(): void {
    this.#timer = this.#session.clock.setTimer(POLL_MS, () => void this.#poll().catch(this.#fail));
  }

  async #poll(): Promise<void> {
    const { clock, output, settings } = this.#session;
    const keys = await this.#countKeys();
    if (this.#stopped.signal.aborted) return this.#connection?.close();
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#heardAtMs >= SILENCE_MS)
      throw indefinite('CONNECTION_LOST', `the node has not responded for ${formatDuration(SILENCE_MS)}`);
    if (!this.#isFlush) return this.#pollLater();
    this.#keysMax = Math.max(this.#keysMax, keys ?? 0);
    const left = keys === undefined ? '' : `${formatCount(keys)} keys left, `;
    this.#steps ??= startSteps({ output, clock, label: this.#command, quiet: settings.json });
    const done = this.#keysMax - (keys ?? this.#keysMax);
    this.#steps.update(done, this.#keysMax, `${left}running for ${formatDuration(nowMs - this.#startMs)}`);
    this.#pollLater();
  }

  /** Undefined if the node does not say, for example because the user may not run INFO. */
  async #countKeys(): Promise<number | undefined> {
    const { clock, db = 0 } = this.#session;
    try {
      this.#connection ??= (await openSessionRedis(this.#session)).connection;
      const reply = await this.#connection.request(
        this.#isFlush ? ['INFO', 'keyspace'] : ['PING'],
        SILENCE_MS,
      );
      this.#heardAtMs = clock.monotonicMs();
      return keysIn(reply, this.#command === 'FLUSHDB' ? db : undefined);
    } catch (error) {
      // A node that refuses the login, or closes the connection at its limit, is still there.
      if (!['TIMEOUT', 'CONNECT_FAILED'].includes(requireKvError(error).code))
        this.#heardAtMs = clock.monotonicMs();
      this.#connection?.close();
      this.#connection = undefined;
      return undefined;
    }
  }
}

/** @param database undefined for all. */
function keysIn(reply: Reply, database: number | undefined): number | undefined {
  if (reply.type === 'error' || !('bytes' in reply)) return undefined;
  return [
    ...Buffer.from(reply.bytes)
      .toString('latin1')
      .matchAll(/^db(\d+):keys=(\d+)/gm),
  ]
    .filter(([, each]) => database === undefined || Number(each) === database)
    .reduce((sum, [, , keys]) => sum + Number(keys), 0);
}
