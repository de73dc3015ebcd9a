/** kvcli's connection to the cluster. */

import { definite } from '../src/base/errors.js';
import { CONNECT_TIMEOUT_MS_DEFAULT } from '../src/client/transport/settings.js';
import type { CliClient, Connect } from './client.js';
import type { Endpoint } from './endpoint.js';
import type { Settings } from './session.js';

/** Connects on first use. After a failure, the next use tries again. */
export class LazyClient {
  readonly hosts: readonly string[];
  readonly db: Endpoint['db'];
  readonly access: Endpoint['access'];
  readonly #zone: Endpoint['zone'];
  readonly #connect: Connect;
  #client: Promise<CliClient> | undefined;
  #label: string | undefined;

  constructor(connect: Connect, { hosts, db, zone, access }: Endpoint) {
    this.#connect = connect;
    this.hosts = hosts;
    this.db = db;
    this.#zone = zone;
    this.access = access;
  }

  async client(signal: AbortSignal, settings?: Settings): Promise<CliClient> {
    const timeoutMs = settings?.timeoutMs;
    // A longer --timeout also extends the connection attempt, which includes the DNS lookup.
    const connectTimeoutMs = Math.max(timeoutMs ?? 0, CONNECT_TIMEOUT_MS_DEFAULT);
    // A joining node can already report its status and log level. It rejects other requests itself.
    const options = {
      allowJoining: true,
      ...(this.db === undefined ? {} : { db: this.db }),
      ...(this.#zone === undefined ? {} : { zone: this.#zone }),
      ...(timeoutMs === undefined ? {} : { timeoutMs, connectTimeoutMs }),
    };
    this.#client ??= this.access().then((access) =>
      this.#connect([...this.hosts], { ...options, ...access }),
    );
    const connecting = this.#client;
    try {
      return await untilAborted(connecting, signal);
    } catch (error) {
      this.#client = undefined;
      // Close the connection if it succeeds after the interrupt.
      void connecting.then((client) => client.close()).catch(() => {});
      throw error;
    }
  }

  /** The prompt text, which names the connected node and, as in redis-cli, a database other than 0. */
  async label(): Promise<string> {
    if (this.#client === undefined) return 'not connected> ';
    this.#label ??= await this.#client.then(nodeLabel).catch(() => undefined);
    return `${this.#label ?? this.hosts[0]}${this.db ? `[${this.db}]` : ''}> `;
  }

  async close(): Promise<void> {
    const client = await this.#client?.catch(() => undefined);
    await client?.close();
  }
}

async function nodeLabel(client: CliClient): Promise<string> {
  const { self, members } = await client.ring();
  const address = members.find((member) => member.name === self)?.address;
  return address === undefined ? self : `${self} ${address}`;
}

function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(definite('ABORTED', 'interrupted before a node responded'));
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
