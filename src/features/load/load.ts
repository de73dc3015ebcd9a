/** The entry point of the reports on clients' load: totals, the busiest keys and clients, and the slow log (`src/docs/monitoring.md`). */

import type { TopReport } from '../../base/load-report.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import { SLOW_LOG } from '../../service/access/permission.ts';
import type { StoreParts } from '../../service/cluster/parts.ts';
import type { ClusterSession } from '../../service/cluster-session.ts';
import type { Feature } from '../feature.ts';
import { ClientLoad } from './client-load.ts';
import { ClusterLoad } from './cluster-load.ts';
import type { SlowEntry } from './slow-log.ts';
import { permissionOfTop, type TopRequest, topReport } from './top.ts';

export interface LoadParts extends StoreParts<'clock' | 'coordinator' | 'peers' | 'transactions'> {
  readonly name: string;
  /** The source of a script in this node's cache. */
  readonly sourceOf: (sha: string) => Uint8Array | undefined;
}

export class Load implements Feature {
  readonly handlers: Feature['handlers'];
  readonly tasks: Feature['tasks'];
  /** The gateways record each request here. */
  readonly clients: ClientLoad;
  readonly #cluster: ClusterLoad;

  constructor({ name, clock, coordinator, peers, transactions, sourceOf }: LoadParts) {
    this.clients = new ClientLoad(name, clock);
    this.#cluster = new ClusterLoad({
      name,
      clock,
      work: coordinator.work,
      peers: () => peers.links(),
      history: this.clients.history,
      waits: transactions.waitGraph,
      sourceOf,
    });
    this.handlers = this.#cluster.handlers;
    this.tasks = [this.clients];
  }

  status(): Pick<NodeStatus, 'clientRequests'> {
    return { clientRequests: this.clients.status() };
  }

  /** Where the load goes, as far as the caller may see it. @throws KvError if access is denied. */
  async top(session: ClusterSession, request: TopRequest): Promise<TopReport> {
    session.require(permissionOfTop(request.by));
    return topReport(this.#cluster, session.access, request);
  }

  /** The slow commands, newest first, except those on keys that the caller may not read. @throws KvError if access is denied. */
  slowCommands(session: ClusterSession): SlowEntry[] {
    session.require(SLOW_LOG);
    const { slowLog } = this.clients;
    return slowLog
      .latest(slowLog.length)
      .filter(({ key }) => key === undefined || session.access.maySee(key));
  }
}
