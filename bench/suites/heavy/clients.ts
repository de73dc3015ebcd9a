/** Clients that discard what they receive, so that the load generator stays responsive beside gigabytes of replies. */
import { once } from 'node:events';
import { request } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { Address } from '../../../src/ports/network.ts';
import { splitAddress } from '../../../src/ports/network.ts';
import { encodeCommands } from '../../protocols/command-writer.ts';

export type Commands = readonly (readonly string[])[];

const MARK = 'end-of-replies';
const MARK_COMMAND = encodeCommands([['PING', MARK]]);

export class Clients {
  readonly address: Address;
  /** The size of all replies. */
  receivedBytes = 0;
  readonly #http: Address;
  readonly #sockets: Socket[] = [];

  constructor(address: Address, http: Address) {
    this.address = address;
    this.#http = http;
  }

  /** A connection that reads only during {@link run}. */
  open(): Socket {
    const socket = connect({ ...splitAddress(this.address), noDelay: true }).on('error', () => {});
    this.#sockets.push(socket);
    return socket;
  }

  /** Sends a pipeline, and reads its replies. @throws if the first reply is an error, or the connection closes. */
  run(commands: Commands | Uint8Array, socket = this.open()): Promise<void> {
    socket.write(commands instanceof Uint8Array ? commands : encodeCommands(commands));
    socket.write(MARK_COMMAND);
    return new Promise((resolve, reject) => {
      let tail = '';
      const onClose = (): void => reject(new Error('disconnected'));
      const onData = (chunk: Buffer): void => {
        this.receivedBytes += chunk.length;
        if (tail === '' && chunk.toString('latin1', 0, 1) === '-')
          reject(new Error(chunk.toString('latin1', 1, 60).split('\r')[0]));
        tail = (tail + chunk.subarray(-32).toString('latin1')).slice(-32);
        if (!tail.endsWith(`${MARK}\r\n`)) return;
        socket.pause().off('data', onData).off('close', onClose);
        resolve();
      };
      if (socket.destroyed) onClose();
      else socket.on('data', onData).on('close', onClose).resume();
    });
  }

  /** The same pipeline on many connections at once. */
  async runOnEach(connections: number, commands: Commands): Promise<void> {
    const encoded = encodeCommands(commands);
    await Promise.all(Array.from({ length: connections }, () => this.run(encoded)));
  }

  async http(method: string, path: string, body?: string | Uint8Array): Promise<void> {
    const [response] = await once(
      request(`http://${this.#http}${path}`, { method, agent: false }).end(body),
      'response',
    );
    for await (const chunk of response) this.receivedBytes += chunk.length;
    if (response.statusCode >= 300) throw new Error(`status ${response.statusCode}`);
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
