/** The dispatch table of peer RPCs, collected from the components that serve them. */

import type { PeerLink } from '../links/peer-link.ts';
import { clockAdvanceHandler } from '../service/cluster/clock-advance.ts';
import { pagePrefetchHandler } from '../service/reads/prefetch.ts';
import type { RpcHandler } from '../wire/peer-rpc.ts';
import type { BackgroundTasks } from './background/background-tasks.ts';
import type { NodeParts } from './node-parts.ts';

type Handlers = readonly RpcHandler<PeerLink>[];

export type PeerRpcHandlers = ReadonlyMap<number, RpcHandler<PeerLink>>;

/** @param others the handlers of the service, the features and the gateways. */
export function peerRpcHandlers(
  parts: NodeParts,
  background: BackgroundTasks,
  others: Handlers,
): PeerRpcHandlers {
  const components: readonly { readonly handlers: Handlers }[] = [
    parts.admission,
    parts.agreement,
    parts.coordinator.groups.holder,
    parts.transactions,
    parts.witnessed,
    background.antiEntropyHandlers,
    background.collector,
    background.detection.detector,
    background.lagDetection,
    background.hintReceiver,
    background.levelUpgrade,
    background.moving,
    background.outageEvents,
    background.pageTasks.leases,
    background.pageTasks.server,
    background.recovery,
  ];
  const handlers = [
    ...components.flatMap((component) => component.handlers),
    clockAdvanceHandler(parts),
    pagePrefetchHandler(parts),
    ...others,
  ];
  return new Map(handlers.map((handler) => [handler.rpc.type, handler]));
}
