/** Moves a node's Redis clients when their master changes: with events for those that listen, and by closing connections. */

import type { Client } from '../../gateway/redis/clients/client.ts';
import { Failover, needsCommonMaster } from '../../gateway/redis/clients/failover.ts';
import type { RedisHost } from '../../gateway/redis/host.ts';

/** A new connection gets this long, so that it can ask for the master or the node's state, and its client does not reconnect in a loop. */
const NEW_CONNECTION_MS = 1000;

const IOREDIS_SHARD_SUBSCRIBER = 'ioredis-cluster(ssubscriber)';

export class ClientMover {
  readonly #host: RedisHost;
  readonly #disconnectsWhenCutOff: boolean;
  readonly #failovers: readonly Failover[];

  constructor(host: RedisHost, disconnectsWhenCutOff: boolean) {
    const { service, commonMaster, clients, clock, log } = host;
    this.#host = host;
    this.#disconnectsWhenCutOff = disconnectsWhenCutOff;
    this.#failovers = [service.routing, commonMaster].map((choice) => {
      const failover = new Failover({
        serviceName: host.sentinelName,
        routing: service.routing,
        clients: () =>
          clients.all().filter((client) => needsCommonMaster(client) === (choice === commonMaster)),
        target: () => choice.target,
      });
      choice.onSwitch = (from, to) => {
        if (!failover.hasListeners) return;
        log.info('moving Sentinel clients', { from: from.name, to: to.name });
        failover.announce(from, to, clock.monotonicMs());
      };
      return failover;
    });
  }

  /** Whether any client would follow an event or a redirection to another node. */
  get hasListeners(): boolean {
    const hasClusterClients = this.#host.clients.all().some(({ clusterView }) => clusterView !== undefined);
    return hasClusterClients || this.#failovers.some(({ hasListeners }) => hasListeners);
  }

  /** Call it after the routing has been updated. */
  update(): void {
    const { service, commonMaster, clusterMap, clients, clock } = this.#host;
    const nowMs = clock.monotonicMs();
    commonMaster.update();
    clusterMap.update();
    for (const failover of this.#failovers) failover.announceFailures(nowMs);
    const { isCutOff } = service.routing;
    if (!isCutOff && !clusterMap.isAgreed) return;
    for (const client of clients.all())
      if (isCutOff ? this.#mustLeave(client, nowMs) : mustResubscribe(client))
        client.faults.run(() => client.closeAfterReplies());
  }

  /** A client of a sentinel port that knows no master must listen to another. A cluster client looks for a new map once it is disconnected. */
  #mustLeave({ sentinelAddress, clusterView, connectedMs }: Client, nowMs: number): boolean {
    if (sentinelAddress !== undefined) return this.#host.commonMaster.target === undefined;
    return (
      (this.#disconnectsWhenCutOff || clusterView !== undefined) && nowMs - connectedMs >= NEW_CONNECTION_MS
    );
  }
}

/** When a shard channel moves, ioredis subscribes on the new node without leaving the old one, and would get each message twice. */
function mustResubscribe({ clusterView, subscriptions, name }: Client): boolean {
  if (subscriptions === undefined || !name.startsWith(IOREDIS_SHARD_SUBSCRIBER)) return false;
  return clusterView?.hasLostChannel(subscriptions.namesOf('shard')) === true;
}
