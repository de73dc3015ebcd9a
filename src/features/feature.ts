/** What every feature gives its node. `node/features.ts` lists the features. */

import type { NodeStatus } from '../base/node-status.ts';
import type { PeerLink } from '../links/peer-link.ts';
import type { BackgroundTask } from '../service/background-task.ts';
import type { RpcHandler } from '../wire/peer-rpc.ts';

export interface Feature {
  readonly handlers: readonly RpcHandler<PeerLink>[];
  /** The node starts them, tells them of ticks and of changes in the cluster, and stops them. */
  readonly tasks: readonly BackgroundTask[];
  /** The feature's fields of the node's status. */
  status?(): Partial<NodeStatus>;
  /** Ends the requests that would otherwise keep a stopping node from draining. */
  endWaits?(timeoutMs: number): Promise<void>;
}
