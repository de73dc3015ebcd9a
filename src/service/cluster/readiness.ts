/** The readiness checks that tell load balancers whether this node accepts client requests. */
import { waitingLine } from '../../base/join-waits.ts';
import type { ClusterParts } from './parts.ts';

export interface ReadyCheck {
  readonly name: string;
  /** Undefined if the check passes. */
  readonly problem: string | undefined;
}

/** @param hasPassword the probe needs no login, so a node with a password does not name other nodes in it. */
export function readinessOf(
  { coordinator, storage, hybridClock, joinWaits }: ClusterParts,
  hasPassword: boolean,
): readonly ReadyCheck[] {
  const isMember = coordinator.placement.epoch !== 0;
  const waiting = hasPassword ? undefined : waitingLine(joinWaits);
  return [
    {
      name: 'member',
      problem: isMember ? undefined : `the node is still joining, ${waiting ?? 'or was removed or replaced'}`,
    },
    { name: 'storage', problem: storage.isFailed ? 'storage has failed; see the log' : undefined },
    { name: 'clock', problem: hybridClock.ready ? undefined : 'the clock cannot issue versions yet' },
  ];
}
