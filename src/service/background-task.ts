/** The interface of a node's background tasks. A task must leave no timer running after `stop`. */
import type { PeerLink } from '../links/peer-link.ts';

export interface BackgroundTask {
  /** Called once the node is a cluster member. */
  start?(): void;
  /** Called at every heartbeat interval. `ownLagMs` is how late the tick fired, which indicates a local stall. */
  onTick?(nowMs: number, ownLagMs: number): void;
  /** Members, epoch or placement have changed. */
  onClusterChange?(): void;
  onLinkUp?(link: PeerLink): void;
  onLinkDown?(link: PeerLink): void;
  onDialFailed?(link: PeerLink): void;
  /** Resolves when the task has no work in flight. Storage stays open until then. */
  stop?(): Promise<void> | void;
}
