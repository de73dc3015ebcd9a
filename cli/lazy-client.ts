/** kvcli's connection to the cluster. */

import { definite } from '../src/base/errors.ts';
import { CONNECT_TIMEOUT_MS_DEFAULT } from '../src/client/transport/settings.ts';
import type { CliClient, Connect } from './client.ts';
import type { Endpoint } from './endpoint.ts';
import type { Settings } from './session.ts';

/** Connects on first use. After a failure or a change of the endpoint, the next use connects again. */
export class LazyClient {
  readonly #endpoint: () => Endpoint;
  readonly #connect: Connect;
  #client: Promise<CliClient> | undefined;
  #connectedTo: Endpoint | undefined;
  #label: string | undefined;

  constructor(connect: Connect, endpoint: () => Endpoint) {
    this.#connect = connect;
    this.#endpoint = endpoint;
  }

  async client(signal: AbortSignal, settings?: Settings): Promise<CliClient> {
    const endpoint = this.#endpoint();
    const { hosts, db, zone } = endpoint;
    const timeoutMs = settings?.timeoutMs;
    // A longer --timeout also extends the connection attempt, which includes the DNS lookup.
    const connectTimeoutMs = Math.max(timeoutMs ?? 0, CONNECT_TIMEOUT_MS_DEFAULT);
    // A joining node can already report its status and log level. It rejects other requests itself.
    const options = {
      allowJoining: true,
      ...(db === undefined ? {} : { db }),
      ...(zone === undefined ? {} : { zone }),
      ...(timeoutMs === undefined ? {} : { timeoutMs, connectTimeoutMs }),
    };
    if (this.#client === undefined || this.#connectedTo !== endpoint) {
      this.#connectedTo = endpoint;
      this.#client = this.close()
        .then(endpoint.access)
        .then((access) => this.#connect([...hosts], { ...options, ...access }));
    }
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

  /** Names the connected node, if there is one. */
  async label(): Promise<string | undefined> {
    if (this.#client === undefined) return undefined;
    this.#label ??= await this.#client.then(nodeLabel).catch(() => undefined);
    return this.#label ?? this.#endpoint().hosts[0];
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
