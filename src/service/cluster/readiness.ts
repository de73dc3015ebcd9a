/** The readiness checks that tell load balancers whether this node accepts client requests. */
import type { ClusterParts } from './parts.js';

export interface ReadyCheck {
  readonly name: string;
  /** Undefined if the check passes. */
  readonly problem: string | undefined;
}

export function readinessOf({ coordinator, committer, hybridClock }: ClusterParts): readonly ReadyCheck[] {
  const isMember = coordinator.placement.epoch !== 0;
  return [
    {
      name: 'member',
      problem: isMember ? undefined : 'the node is still joining, or was removed or replaced',
    },
    { name: 'storage', problem: committer.isFailed ? 'storage has failed; see the log' : undefined },
    { name: 'clock', problem: hybridClock.ready ? undefined : 'the clock cannot issue versions yet' },
  ];
}
