/**
 * A pipelined connection to Redis. Commands sent in one turn of the event loop go out in one write. The connection
 * is never reopened: a SCAN cursor means nothing to a server that has restarted or failed over, and keys would be missed.
 */
import { latin1 } from '../../../src/base/bytes.ts';
import { formatDuration } from '../../../src/base/duration.ts';
import { messageOf } from '../../../src/base/errors.ts';
import type { Clock, Timer } from '../../../src/ports/clock.ts';
import type { Connection, ConnectionHandler, Network } from '../../../src/ports/network.ts';
import { REPLY_LIMITS, type Reply, ReplyReader } from '../../../src/wire/resp/reply-reader.ts';
import { UsageError } from '../../usage-error.ts';

/** A command's name and arguments, with one character per byte (Latin-1). */
export type Command = readonly string[];

/** Redis is the source of an import, and the target of an export. Messages and the names of options use this word. */
export type Role = 'source' | 'target';

export interface PipelineOptions {
  readonly role: Role;
  readonly address: string;
  readonly isTls: boolean;
  readonly network: Network;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly onPush?: (push: Reply) => void;
}

interface Waiter {
  readonly count: number;
  readonly replies: Reply[];
  readonly resolve: (replies: Reply[]) => void;
  readonly reject: (error: UsageError) => void;
}

/** The server has failed if it owes a reply and sends nothing for this long. */
const SILENCE_MS_MAX = 30_000;
/** The largest collection has one element per byte. */
const LIMITS = { ...REPLY_LIMITS, itemsMax: 32 * 1024 * 1024 };

/** The first match applies. */
const CONNECT_ADVICE: readonly (readonly [RegExp, (role: Role) => string])[] = [
  [/does not use TLS/, (role) => `use redis:// and no --${role}-tls options`],
  [
    /not signed by a trusted authority/,
    (role) => `pass the ${role}'s CA certificate with --${role}-tls-ca FILE`,
  ],
  [/TLS/, (role) => `check the host name and the --${role}-tls options`],
  [/^/, (role) => `check the URL, and that the ${role} is running`],
];

/** The server has closed a connection on which it had replied. */
export class ConnectionClosed extends UsageError {}

export class Pipeline implements ConnectionHandler {
  readonly role: Role;
  /** The database that the server last confirmed. Only {@link select} changes it. */
  database = 0;
  readonly #options: PipelineOptions;
  readonly #reader = new ReplyReader(LIMITS);
  readonly #waiters: Waiter[] = [];
  #connection: Connection | undefined;
  #unsent = '';
  #failure: UsageError | undefined;
  #timer: Timer | undefined;
  #hasReplied = false;
  /** When the server last sent data, or began to owe a reply (monotonic). */
  #heardAtMs = 0;
  readonly #onInterrupt = () => this.#fail(new UsageError('interrupted'));

  constructor(options: PipelineOptions) {
    this.role = options.role;
    this.#options = options;
    options.signal.addEventListener('abort', this.#onInterrupt);
    if (options.signal.aborted) this.#onInterrupt();
    options.network.connect(options.address, this, (connection) => {
      this.#connection = connection;
      if (this.#failure === undefined) this.#flush();
      else connection.destroy();
    });
  }

  /**
   * Sends the commands back to back, and resolves with their replies, which may be errors.
   * @throws UsageError if the connection has failed.
   */
  send(commands: readonly Command[]): Promise<Reply[]> {
    return new Promise((resolve, reject) => this.#enqueue(commands, resolve, reject));
  }

  /** Resolves with the error if the server refuses. The caller must send nothing meanwhile. */
  async select(database: number): Promise<string | undefined> {
    const error = errorOf((await this.send([['SELECT', String(database)]]))[0]);
    if (error === undefined) this.database = database;
    return error;
  }

  close(): void {
    this.#failWith('is no longer connected');
  }

  onData(bytes: Uint8Array): void {
    this.#heardAtMs = this.#options.clock.monotonicMs();
    try {
      for (const reply of this.#reader.read(bytes)) this.#onReply(reply);
    } catch (error) {
      this.#failWith(`sent a ${messageOf(error)}`, 'check that the URL names a Redis or Valkey server');
    }
  }

  onDrain(): void {}

  onClose(error?: Error): void {
    if (this.#connection === undefined) {
      // The dialler's own advice names kvd's options.
      const cause = error === undefined ? 'the connection was refused' : messageOf(error).split(';')[0]!;
      const advice = CONNECT_ADVICE.find(([pattern]) => pattern.test(cause))![1](this.role);
      return this.#failWith(`cannot be reached: ${cause}`, advice);
    }
    this.#failWith(
      'closed the connection',
      this.#adviceOnSilence(),
      this.#hasReplied ? ConnectionClosed : UsageError,
    );
  }

  #enqueue(commands: readonly Command[], resolve: Waiter['resolve'], reject: Waiter['reject']): void {
    if (this.#failure !== undefined) return reject(this.#failure);
    if (commands.length === 0) return resolve([]);
    const { clock } = this.#options;
    if (this.#unsent === '') clock.defer(() => this.#flush());
    for (const command of commands) {
      this.#unsent += `*${command.length}\r\n`;
      for (const word of command) this.#unsent += `$${word.length}\r\n${word}\r\n`;
    }
    if (this.#waiters.length === 0) this.#heardAtMs = clock.monotonicMs();
    this.#timer ??= clock.setTimer(SILENCE_MS_MAX, () => this.#onTimer());
    this.#waiters.push({ count: commands.length, replies: [], resolve, reject });
  }

  #flush(): void {
    if (this.#connection === undefined || this.#unsent === '' || this.#failure !== undefined) return;
    this.#connection.write(Buffer.from(this.#unsent, 'latin1'));
    this.#unsent = '';
  }

  #onReply(reply: Reply): void {
    this.#hasReplied = true;
    if (reply.type === 'push') return this.#options.onPush?.(reply);
    const waiter = this.#waiters[0];
    if (waiter === undefined) return this.#failWith(`sent ${errorOf(reply) ?? 'a reply'} unasked`);
    if (waiter.replies.push(reply) < waiter.count) return;
    this.#waiters.shift();
    waiter.resolve(waiter.replies);
  }

  #onTimer(): void {
    const { clock } = this.#options;
    this.#timer = undefined;
    if (this.#waiters.length === 0) return;
    const leftMs = this.#heardAtMs + SILENCE_MS_MAX - clock.monotonicMs();
    if (leftMs > 0) this.#timer = clock.setTimer(leftMs, () => this.#onTimer());
    else this.#failWith(`did not reply for ${formatDuration(SILENCE_MS_MAX)}`, this.#adviceOnSilence());
  }

  #adviceOnSilence(): string {
    if (this.#hasReplied) return 'check its log, then run the command again';
    return this.#options.isTls
      ? `if it requires a client certificate, pass --${this.role}-tls-cert FILE and --${this.role}-tls-key FILE`
      : 'if it requires TLS, use rediss://';
  }

  #failWith(predicate: string, advice?: string, Failure = UsageError): void {
    const message = `the ${this.role} ${this.#options.address} ${predicate}`;
    this.#fail(new Failure(message, advice === undefined ? {} : { advice }));
  }

  #fail(error: UsageError): void {
    this.#failure ??= error;
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    this.#timer = undefined;
    this.#options.signal.removeEventListener('abort', this.#onInterrupt);
    this.#connection?.destroy();
    for (const waiter of this.#waiters.splice(0)) waiter.reject(this.#failure);
  }
}

/** The text of an error reply, safe to print; undefined for any other reply. */
export function errorOf(reply: Reply | undefined): string | undefined {
  if (reply?.type !== 'error') return undefined;
  // Redis quotes the arguments of a command that it does not know, and those of AUTH are secret.
  const text = latin1(reply.bytes).replace(/,? with args beginning with.*/s, '');
  return text.slice(0, 200).replace(/[^ -~]/g, '?');
}

/** @throws UsageError, as do the functions below, if the reply has another type. */
export function bytesIn(reply: Reply | undefined): Uint8Array {
  if (reply?.type === 'string' || reply?.type === 'status' || reply?.type === 'verbatim') return reply.bytes;
  throw unexpected(reply);
}

export function stringIn(reply: Reply | undefined): string {
  return latin1(bytesIn(reply));
}

export function integerIn(reply: Reply | undefined): number {
  if (reply?.type === 'integer') return Number(reply.value);
  throw unexpected(reply);
}

export function itemsIn(reply: Reply | undefined): readonly Reply[] {
  if (reply?.type === 'array') return reply.items;
  throw unexpected(reply);
}

function unexpected(reply: Reply | undefined): UsageError {
  return new UsageError(`Redis replied with ${errorOf(reply) ?? `an unexpected ${reply?.type ?? 'reply'}`}`);
}
