/** A Redis protocol connection that sends any commands, one pipeline at a time, and returns their parsed replies. */
import { indefinite, type KvError, messageOf } from '../../src/base/errors.ts';
import type { Address, Connection, ConnectionHandler } from '../../src/ports/network.ts';
import { type Reply, ReplyReader } from '../../src/wire/resp/reply-reader.ts';
import type { Shell } from '../harness/shell.ts';
import { encodeCommands } from './command-writer.ts';

const TIMEOUT_MS = 20_000;

export type CommandArgs = readonly string[];

export class BatchConnection implements ConnectionHandler {
  readonly #address: Address;
  readonly #shell: Shell;
  readonly #reader = new ReplyReader();
  #connection: Connection | undefined;
  #replies: Reply[] = [];
  #expected = 0;
  #pending: { resolve(): void; reject(error: Error): void } | undefined;
  #failure: Error | undefined;

  constructor(address: Address, shell: Shell) {
    this.#address = address;
    this.#shell = shell;
  }

  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject };
      this.#shell.network.connect(this.#address, this, (connection) => {
        this.#connection = connection;
        resolve();
      });
    });
  }

  /** @throws KvError `TIMEOUT` or `CONNECTION_LOST`, after which the connection is closed. */
  async send(commands: readonly CommandArgs[], timeoutMs = TIMEOUT_MS): Promise<Reply[]> {
    if (this.#failure !== undefined) throw this.#failure;
    const { clock } = this.#shell;
    const timer = clock.setTimer(timeoutMs, () =>
      this.#fail(
        indefinite('TIMEOUT', `${this.#address} did not reply to ${commands[0]![0]} in ${timeoutMs} ms`),
      ),
    );
    this.#replies = [];
    this.#expected = commands.length;
    await new Promise<void>((resolve, reject) => {
      this.#pending = { resolve, reject };
      this.#connection!.write(encodeCommands(commands));
    }).finally(() => clock.clearTimer(timer));
    return this.#replies;
  }

  /** As {@link send}, for one command. @throws Error for an error reply. */
  async call(command: CommandArgs, timeoutMs?: number): Promise<Reply> {
    const reply = (await this.send([command], timeoutMs))[0]!;
    if (reply.type === 'error') throw new Error(`${command[0]} failed: ${textOf(reply)}`);
    return reply;
  }

  close(): void {
    this.#connection?.destroy();
  }

  onData(bytes: Uint8Array): void {
    try {
      for (const reply of this.#reader.read(bytes)) this.#replies.push(reply);
      if (this.#replies.length >= this.#expected) this.#pending?.resolve();
    } catch (error) {
      this.#fail(error as KvError);
    }
  }

  onDrain(): void {}

  onClose(error?: Error): void {
    const reason = error === undefined ? 'closed by the server' : messageOf(error);
    this.#fail(indefinite('CONNECTION_LOST', `no connection to ${this.#address}: ${reason}`, error));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#pending?.reject(this.#failure);
    this.close();
  }
}

/** A string, status, error or integer as text; the name of the type for any other reply. */
export function textOf(reply: Reply): string {
  if (reply.type === 'integer') return `${reply.value}`;
  if (!('bytes' in reply)) return reply.type;
  return Buffer.from(reply.bytes.buffer, reply.bytes.byteOffset, reply.bytes.length).toString('latin1');
}
