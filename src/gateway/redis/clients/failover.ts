/**
 * Moves Redis clients to another node with Sentinel's events. A node has one instance for the clients that get its own target, and one for
 * those that get the common master.
 *
 * A client may be using a member that another sentinel has named, and a dead member sends nothing. So every node announces a switch from
 * each failed member to its target. Clients that use the target already stay there.
 */
import { NO_REACH } from '../../../membership/reach.ts';
import { splitAddress } from '../../../ports/network.ts';
import type { ClientRouting, RoutedNode } from '../../../service/routing/client-routing.ts';
import { asReached } from '../../own-address.ts';
import type { Client } from './client.ts';

/** node-redis reacts only to the first event, and most other clients only to the second. */
const DOWN = '+sdown';
const SWITCH = '+switch-master';
/**
 * When a failure is announced. Jedis obeys the last event, which may at first come from the minority of a partition. Lettuce ignores events
 * for five seconds after one.
 */
const NOTICES_MS = [0, 6000];

/** Jedis asks every sentinel whenever it connects to it, and obeys the last answer. Frameworks append to its name. */
export function needsCommonMaster({ sentinelAddress, libraryName }: Client): boolean {
  return sentinelAddress !== undefined || libraryName.startsWith('jedis');
}

export interface FailoverOptions {
  readonly serviceName: string;
  readonly routing: ClientRouting;
  readonly clients: () => readonly Client[];
  readonly target: () => RoutedNode | undefined;
}

interface Failure {
  readonly sinceMs: number;
  notices: number;
  readonly informed: WeakSet<Client>;
}

export class Failover {
  readonly #options: FailoverOptions;
  /** By the member's name. */
  #failures = new Map<string, Failure>();

  constructor(options: FailoverOptions) {
    this.#options = options;
  }

  get hasListeners(): boolean {
    return this.#options
      .clients()
      .some(({ subscriptions }) => subscriptions?.listensTo(DOWN) || subscriptions?.listensTo(SWITCH));
  }

  announce(from: RoutedNode, to: RoutedNode, nowMs: number): void {
    const { clients, serviceName } = this.#options;
    this.#send(clients(), DOWN, (seen) => `master ${serviceName} ${hostAndPort(seen(from))}`);
    this.#sendSwitch(from, to);
    this.#failures.set(from.name, { sinceMs: nowMs, notices: 1, informed: new WeakSet() });
  }

  /** Call it at every tick. A node that is not fit announces nothing, and starts again once it is. */
  announceFailures(nowMs: number): void {
    const { routing } = this.#options;
    const target = this.#options.target();
    const earlier = this.#failures;
    this.#failures = new Map();
    if (target === undefined || routing.offeredReach === NO_REACH) return;
    for (const node of routing.nodes) {
      if (node.reach !== NO_REACH || node.name === target.name) continue;
      const failure = earlier.get(node.name) ?? { sinceMs: nowMs, notices: 0, informed: new WeakSet() };
      this.#failures.set(node.name, failure);
      const noticeMs = NOTICES_MS[failure.notices];
      if (noticeMs === undefined) this.#informLateListeners(node, target, failure);
      else if (nowMs - failure.sinceMs >= routing.reconnectMs + noticeMs) {
        failure.notices++;
        this.#sendSwitch(node, target);
      }
    }
  }

  /**
   * Lettuce does not ask for the master when it subscribes again, as after an outage of all nodes, but does at this event. A switch would
   * make ioredis reconnect, subscribe and get the next one.
   */
  #informLateListeners(node: RoutedNode, target: RoutedNode, { informed }: Failure): void {
    const { clients, serviceName } = this.#options;
    const late = clients().filter(
      (client) =>
        client.sentinelAddress !== undefined &&
        !informed.has(client) &&
        client.subscriptions?.listensTo(DOWN),
    );
    for (const client of late) informed.add(client);
    this.#send(
      late,
      DOWN,
      (seen) => `slave ${node.address} ${hostAndPort(node)} @ ${serviceName} ${hostAndPort(seen(target))}`,
    );
  }

  #sendSwitch(from: RoutedNode, to: RoutedNode): void {
    const { clients, serviceName } = this.#options;
    this.#send(
      clients(),
      SWITCH,
      (seen) => `${serviceName} ${hostAndPort(seen(from))} ${hostAndPort(seen(to))}`,
    );
  }

  /** @param textOf gets a function that gives a node the address by which the client knows it. */
  #send(
    clients: readonly Client[],
    channel: string,
    textOf: (seen: (node: RoutedNode) => RoutedNode) => string,
  ): void {
    const self = this.#options.routing.nodes[0]!.name;
    for (const { subscriptions, connection } of clients) {
      if (subscriptions === undefined) continue;
      const payload = Buffer.from(textOf((node) => asReached(node, self, connection.local)));
      subscriptions.onSentinelEvent({ kind: 'channel', channel, payload });
    }
  }
}

function hostAndPort({ address }: RoutedNode): string {
  const { host, port } = splitAddress(address);
  return `${host} ${port}`;
}
