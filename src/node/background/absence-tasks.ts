/** Builds the two sides of a long outage: excusing an absent member, and this node's own return. */
import { Excusal } from '../../replication/absence/excusal.ts';
import { MemberReturn } from '../../replication/absence/member-return.ts';
import { MinorityWrites } from '../../replication/absence/minority-writes.ts';
import type { Capacity } from '../../replication/absence/waiting-cost.ts';
import type { AntiEntropy } from '../../replication/anti-entropy/schedule.ts';
import type { NodeParts, NodePorts } from '../node-parts.ts';
import type { NodeOptions } from '../options.ts';
import type { FailureDetection } from './failure-detection.ts';

export interface AbsenceTasks {
  readonly excusal: Excusal;
  readonly memberReturn: MemberReturn;
  readonly minorityWrites: MinorityWrites;
}

export function absenceTasks(
  parts: NodeParts,
  { log, hasher, minorityFile }: NodePorts,
  options: NodeOptions,
  tasks: { readonly antiEntropy: AntiEntropy; readonly detection: FailureDetection },
): AbsenceTasks {
  const { clock, storage, store, trees, gcWatermarks, space, memory, diskWatch, scheduler, isSound } = parts;
  const { votes, unsynced, hints, coordinator, state, agreement, peers } = parts;
  const { antiEntropy, detection } = tasks;
  const capacity = (): Capacity => {
    const disk = diskWatch.status();
    const isLow = memory.isLow || (disk !== undefined && disk.state !== 'ok');
    return { memoryBytes: memory.limitBytes, diskBytes: disk?.totalBytes, isLow };
  };
  const excusal = new Excusal({
    clock,
    trees,
    gcWatermarks,
    state,
    agreement,
    coordinator,
    hints,
    log,
    hasher,
    capacity,
    afterMs: options.excuseAfterMs ?? 0,
    bytesMax: options.excuseAboveBytes,
    peer: (name) => peers.get(name),
    isDown: (name) => detection.view(name)?.state === 'faulty' || peers.get(name)?.hasFailedStorage === true,
  });
  const minorityWrites = new MinorityWrites({
    clock,
    store,
    gcWatermarks,
    scheduler,
    state,
    isSound,
    log,
    hasher,
    file: minorityFile,
  });
  return {
    excusal,
    minorityWrites,
    memberReturn: new MemberReturn({
      clock,
      storage,
      trees,
      gcWatermarks,
      space,
      state,
      agreement,
      coordinator,
      votes,
      unsynced,
      log,
      antiEntropy,
      peers: () => peers.links(),
      beforeDrop: (dead) => minorityWrites.save(dead),
    }),
  };
}
