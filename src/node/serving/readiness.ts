/** Whether this node takes requests of clients, for those who spread them over the nodes. */
import type { ReadyCheck } from '../../service/cluster.js';
import type { NodeParts } from '../node-parts.js';

export function readinessOf({ coordinator, committer, hybridClock }: NodeParts): readonly ReadyCheck[] {
  const isMember = coordinator.placement.epoch !== 0;
  return [
    { name: 'member', problem: isMember ? undefined : 'it is joining its cluster, or its place was taken' },
    { name: 'storage', problem: committer.isFailed ? 'it has failed; the log says why' : undefined },
    { name: 'clock', problem: hybridClock.ready ? undefined : 'it cannot give versions to writes now' },
  ];
}
