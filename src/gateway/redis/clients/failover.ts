/** Moves Redis clients to another node: with Sentinel's events for those that listen, and optionally by closing their connections. */
import { splitAddress } from '../../../ports/network.js';
import type { RoutedNode } from '../../../service/cluster/client-routing.js';
import type { Clients } from './clients.js';

/** A new connection gets this long, so that it can ask for the master or the node's state, and its client does not reconnect in a loop. */
const NEW_CONNECTION_MS = 1000;
/** node-redis reacts only to the first event, and most other clients only to the second. */
const DOWN = '+sdown';
const SWITCH = '+switch-master';

export class Failover {
  readonly #clients: Clients;
  readonly #serviceName: string;

  constructor(clients: Clients, serviceName: string) {
    this.#clients = clients;
    this.#serviceName = serviceName;
  }

  get hasListeners(): boolean {
    return this.#clients
      .all()
      .some(({ subscriptions }) => subscriptions?.listensTo(DOWN) || subscriptions?.listensTo(SWITCH));
  }

  announce(from: RoutedNode, to: RoutedNode): void {
    const master = `${this.#serviceName} ${hostAndPort(from)}`;
    this.#send(DOWN, `master ${master}`);
    this.#send(SWITCH, `${master} ${hostAndPort(to)}`);
  }

  /** Commands in flight are answered first. */
  disconnect(nowMs: number): void {
    for (const client of this.#clients.all())
      if (nowMs - client.connectedMs >= NEW_CONNECTION_MS)
        client.faults.run(() => client.closeAfterReplies());
  }

  #send(channel: string, text: string): void {
    const message = { kind: 'channel', channel, payload: Buffer.from(text) } as const;
    for (const { subscriptions } of this.#clients.all()) subscriptions?.onSentinelEvent(message);
  }
}

function hostAndPort({ address }: RoutedNode): string {
  const { host, port } = splitAddress(address);
  return `${host} ${port}`;
}
