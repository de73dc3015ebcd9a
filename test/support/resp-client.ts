/** A connection that speaks the Redis protocol, on the virtual network: sends bytes, and shows the replies in words. */
import type { Connection } from '../../src/ports/network.ts';
import { encodeCommand } from '../clients/resp-command.ts';
import { parseReplies, type Reply, show } from '../clients/resp-reply.ts';
import type { Cluster } from './cluster.ts';
import type { VirtualSocket } from './virtual-network.ts';

export { encodeCommand };

/**
 * Returns the reply, for a check of what it does not contain. An error would pass such a check too.
 * @throws if the reply is an error or contains one, or if the connection closed instead.
 */
export function succeeded(reply: string): string {
  const withoutStrings = reply.replace(/"(?:[^"\\]|\\.)*"/g, '""');
  if (reply === 'closed' || /(?:^|[[{]|[,:] )[-!]/.test(withoutStrings))
    throw new Error(`the command failed: ${reply}`);
  return reply;
}

export class RespClient {
  /** Every reply so far, as `show` says it; without those that {@link ask} has returned. */
  readonly replies: string[] = [];
  isClosed = false;
  /** If set, it takes every reply and push at the moment of its arrival. */
  onReply: ((reply: Reply) => void) | undefined;
  readonly #cluster: Cluster;
  readonly #connection: Connection;
  #received = Buffer.alloc(0);
  readonly #waiting: ((reply: Reply | undefined) => void)[] = [];

  private constructor(cluster: Cluster, connection: Connection) {
    this.#cluster = cluster;
    this.#connection = connection;
  }

  /** Connects, and lets time pass until it has. */
  static connect(cluster: Cluster, node: string, host?: string): Promise<RespClient> {
    return cluster.until(RespClient.open(cluster, node, host));
  }

  /** Connects while another task advances the clock. @param node a name, or an address. */
  static async open(cluster: Cluster, node: string, host = 'redis-client'): Promise<RespClient> {
    let client: RespClient | undefined;
    const connected = new Promise<void>((resolve, reject) => {
      const handler = {
        onData: (bytes: Uint8Array) => client?.receive(bytes),
        onDrain: () => {},
        onClose: (error?: Error) => {
          if (client === undefined) return reject(error ?? new Error('refused'));
          client.#onClosed();
        },
      };
      cluster.network
        .host(host)
        .connect(node.includes(':') ? node : `${node}:7400`, handler, (connection) => {
          client = new RespClient(cluster, connection);
          resolve();
        });
    });
    await connected;
    return client!;
  }

  /** The bytes that have arrived of an incomplete reply. */
  get partialBytes(): number {
    return this.#received.length;
  }

  /** Sends bytes as they are. */
  send(bytes: Uint8Array | string): void {
    this.#connection.write(typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes);
  }

  /** Sends one command while another task advances the clock. Undefined: the connection ended before its reply came. */
  ask(...words: readonly (string | Uint8Array)[]): Promise<Reply | undefined> {
    if (this.isClosed) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.send(encodeCommand(words));
    });
  }

  /** As {@link ask}, for several commands in one write. */
  pipeline(commands: readonly (readonly string[])[]): Promise<(Reply | undefined)[]> {
    if (this.isClosed) return Promise.resolve(commands.map(() => undefined));
    return Promise.all(this.sendAll(commands));
  }

  /** As {@link pipeline}, with a promise for each reply. */
  sendAll(commands: readonly (readonly string[])[]): Promise<Reply | undefined>[] {
    if (this.isClosed) return commands.map(() => Promise.resolve(undefined));
    this.send(Buffer.concat(commands.map((words) => encodeCommand(words))));
    return commands.map(() => new Promise<Reply | undefined>((resolve) => this.#waiting.push(resolve)));
  }

  /** Runs one command, given as its words, and returns its reply. */
  async run(...words: readonly (string | Uint8Array)[]): Promise<string> {
    const before = this.replies.length;
    this.send(encodeCommand(words));
    await this.#cluster.eventually(() => this.replies.length > before || this.isClosed);
    return this.replies[before] ?? 'closed';
  }

  /** Runs commands in lines of words without spaces in them, and returns their replies. */
  async lines(...lines: readonly string[]): Promise<string[]> {
    const replies: string[] = [];
    for (const line of lines) replies.push(await this.run(...line.split(' ')));
    return replies;
  }

  stopReading(): void {
    this.#connection.pause();
  }

  readOn(): void {
    this.#connection.resume();
  }

  /** Half-closes the connection: replies still arrive. */
  end(): void {
    this.#connection.end();
  }

  /** Closes the socket as a program does. Unlike with {@link close}, all that it has sent arrives. */
  hangUp(): void {
    (this.#connection as VirtualSocket).close();
    this.#onClosed();
  }

  /** Resets the connection. */
  close(): void {
    this.#connection.destroy();
    this.#onClosed();
  }

  private receive(bytes: Uint8Array): void {
    const { replies, rest } = parseReplies(Buffer.concat([this.#received, bytes]));
    this.#received = Buffer.from(rest);
    for (const reply of replies) {
      const resolve = this.onReply ?? this.#waiting.shift();
      if (resolve === undefined) this.replies.push(show(reply));
      else resolve(reply);
    }
  }

  #onClosed(): void {
    this.isClosed = true;
    for (const resolve of this.#waiting.splice(0)) resolve(undefined);
  }
}
