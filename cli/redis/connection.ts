/**
 * A minimal Redis protocol client for one node, with one request in flight at a time. Push messages go to a callback as
 * they arrive and never count as replies.
 */
import { REASONS, reasonOf } from '../../src/base/error-reasons.ts';
import { definite, indefinite, type KvError, messageOf } from '../../src/base/errors.ts';
import { formatCount } from '../../src/base/quantity.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Address, Connection, ConnectionHandler, Network } from '../../src/ports/network.ts';
import { type Reply, ReplyReader } from '../../src/wire/resp/reply-reader.ts';
import { losslessBytes } from '../text/byte-encoding.ts';
import { errorOfReply } from './error-reply.ts';

const NEWLINE = Buffer.from('\r\n');
/** A longer timer would fire at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export interface RedisOptions {
  readonly network: Network;
  readonly clock: Clock;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  readonly onPush: (push: Reply) => void;
}

/** The first commands on a connection. */
export interface Opening {
  /** An AUTH command. */
  readonly login?: readonly string[] | undefined;
  /** Default: nothing after a login, otherwise PING. */
  readonly greeting?: readonly string[] | undefined;
  /** Per host and command. */
  readonly timeoutMs: number;
}

/**
 * Connects to the first of `hosts` that accepts the login and sends any reply to the greeting, and returns the connection
 * and that reply.
 * @throws KvError, always definite: a refused login if there was one, otherwise the last host's error.
 */
export async function openRedis(
  hosts: readonly Address[],
  opening: Opening,
  options: RedisOptions,
): Promise<{ connection: RedisConnection; reply: Reply }> {
  let lastError: KvError | undefined;
  for (const host of hosts) {
    const connection = new RedisConnection(host, options);
    try {
      return { connection, reply: await greet(connection, opening) };
    } catch (error) {
      connection.close();
      if (lastError?.code !== 'AUTH_FAILED') lastError = openError(host, error as KvError);
      if (options.signal.aborted) break;
    }
  }
  throw lastError!;
}

async function greet(connection: RedisConnection, { login, greeting, timeoutMs }: Opening): Promise<Reply> {
  const reply = await connection.request(login ?? greeting ?? ['PING'], timeoutMs);
  if (reply.type === 'error') {
    const error = errorOfReply(reply.bytes);
    // The node closes the connection after this reply, so a further command would seem to be lost.
    if (isTlsRefusal(error)) throw definite('PROTOCOL', error.message);
    if (login !== undefined) throw error;
  }
  return login === undefined || greeting === undefined ? reply : connection.request(greeting, timeoutMs);
}

/** The Redis port sends these refusals as `ERR`, without their own codes. */
function isTlsRefusal({ message }: KvError): boolean {
  const reasons = ['tlsRequired', 'certificateRequired'] as const;
  return reasons.some((reason) => reasonOf({ code: REASONS[reason].code, message }) === reason);
}

/** The error is definite, because only the greeting was sent. */
function openError(host: Address, error: KvError): KvError {
  const message = error.code === 'CONNECT_FAILED' ? error.message : `${host}: ${error.message}`;
  return definite(error.code, message, error.cause ?? error);
}

/** The request that is awaiting its reply. */
interface PendingRequest {
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: KvError) => void;
}

/** The caller must await each request before sending the next. */
export class RedisConnection implements ConnectionHandler {
  readonly host: Address;
  readonly #options: RedisOptions;
  readonly #reader = new ReplyReader();
  #connection: Connection | undefined;
  #pending: PendingRequest | undefined;
  /** A request queued until the connection opens. */
  #unsent: Uint8Array | undefined;
  #failure: KvError | undefined;
  #pushes = 0;
  #isSubscriber = false;
  /** The number of unsolicited replies. */
  #extra = 0;

  constructor(host: Address, options: RedisOptions) {
    this.host = host;
    this.#options = options;
    options.network.connect(host, this, (connection) => this.#onConnect(connection));
  }

  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  /** Whether more replies came than there were requests. */
  get hasExtra(): boolean {
    return this.#extra > 0;
  }

  /**
   * Sends one command, and waits for its reply.
   * @throws KvError `TIMEOUT`, `CONNECTION_LOST`, `CONNECT_FAILED`, `ABORTED`, `PROTOCOL`; indeterminate once it was sent.
   */
  request(args: readonly string[], timeoutMs: number): Promise<Reply> {
    const { clock, signal } = this.#options;
    return new Promise((resolve, reject) => {
      const onAbort = () => this.#fail(this.#error('ABORTED', 'interrupted before the node replied'));
      const onTime = () => {
        if (!this.#isSubscriber || this.#pushes === 0)
          this.#fail(this.#error('TIMEOUT', this.#timeoutMessage(timeoutMs)));
      };
      const timer = timeoutMs > TIMER_MS_MAX ? undefined : clock.setTimer(timeoutMs, onTime);
      signal.addEventListener('abort', onAbort);
      const end = () => {
        if (timer !== undefined) clock.clearTimer(timer);
        signal.removeEventListener('abort', onAbort);
        this.#pending = undefined;
      };
      this.#pending = {
        resolve: (reply) => {
          end();
          resolve(reply);
        },
        reject: (error) => {
          end();
          reject(error);
        },
      };
      if (this.#failure !== undefined) return this.#pending.reject(this.#failure);
      this.#send(requestOf(args));
      if (signal.aborted) onAbort();
    });
  }

  /**
   * Sends a command such as SUBSCRIBE. Its confirmations and all messages count as pushes, also in RESP2, and the timeout
   * applies only to the first. Resolves only if the node refuses the command.
   * @throws KvError as {@link request} does.
   */
  subscribe(args: readonly string[], timeoutMs: number): Promise<Reply> {
    this.#isSubscriber = true;
    return this.request(args, timeoutMs);
  }

  /** Stops reading until {@link resume}. */
  pause(): void {
    this.#connection?.pause();
  }

  resume(): void {
    this.#connection?.resume();
  }

  close(): void {
    this.#failure ??= definite('CLOSED', 'the connection is closed');
    this.#connection?.destroy();
  }

  onData(bytes: Uint8Array): void {
    if (this.#failure !== undefined) return;
    try {
      for (const reply of this.#reader.read(bytes)) this.#onReply(reply);
    } catch (error) {
      this.#fail(error as KvError);
    }
  }

  onDrain(): void {}

  onClose(error?: Error): void {
    if (this.#connection === undefined) {
      const reason = error === undefined ? 'the connection was refused' : messageOf(error);
      return this.#fail(definite('CONNECT_FAILED', `cannot connect to ${this.host}: ${reason}`, error));
    }
    const within = this.#reader.isWithinReply ? 'in the middle of its reply' : 'without a reply';
    const reason = error === undefined ? '' : ` (${messageOf(error)})`;
    this.#fail(indefinite('CONNECTION_LOST', `the node closed the connection ${within}${reason}`, error));
  }

  #onConnect(connection: Connection): void {
    this.#connection = connection;
    if (this.#failure !== undefined) return connection.destroy();
    if (this.#unsent !== undefined) this.#send(this.#unsent);
    this.#unsent = undefined;
  }

  #send(request: Uint8Array): void {
    if (this.#connection === undefined) this.#unsent = request;
    else this.#connection.write(request);
  }

  #onReply(reply: Reply): void {
    if (reply.type === 'push' || (this.#isSubscriber && reply.type !== 'error')) {
      this.#pushes++;
      this.#options.onPush(reply);
    } else if (this.#pending === undefined) this.#extra++;
    else this.#pending.resolve(reply);
  }

  #timeoutMessage(timeoutMs: number): string {
    const time = `${formatCount(timeoutMs)} ms`;
    if (this.#connection === undefined) return `cannot connect to ${this.host} in ${time}`;
    if (this.#reader.isWithinReply) return `the reply was incomplete after ${time}`;
    return this.#pushes > 0 ? `no reply in ${time}, only push messages` : `no reply in ${time}`;
  }

  /** The error is definite only if nothing has been sent. */
  #error(code: 'ABORTED' | 'TIMEOUT', message: string): KvError {
    return this.#connection === undefined ? definite(code, message) : indefinite(code, message);
  }

  #fail(error: KvError): void {
    this.#failure ??= error;
    this.#connection?.destroy();
    this.#pending?.reject(this.#failure);
  }
}

/** Encodes a command as a RESP array of bulk strings. */
export function requestOf(args: readonly string[]): Uint8Array {
  const parts = args
    .map(losslessBytes)
    .flatMap((word) => [Buffer.from(`$${word.length}\r\n`), word, NEWLINE]);
  return Buffer.concat([Buffer.from(`*${args.length}\r\n`), ...parts]);
}
