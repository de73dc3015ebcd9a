/** The background task for hinted handoff: delivers this node's hints, and receives those of its peers. */
import { HintCredit } from '../../replication/hints/hint-credit.ts';
import { HintDrainer } from '../../replication/hints/hint-drainer.ts';
import { HintReceiver } from '../../replication/hints/hint-receiver.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { NodeParts, NodePorts } from '../node-parts.ts';

export interface HintedHandoff extends BackgroundTask {
  /** Handles HINTS_OFFER and HINT. */
  readonly receiver: HintReceiver;
}

export function hintedHandoff(parts: NodeParts, ports: NodePorts): HintedHandoff {
  const { storage, committer, store, scheduler, hybridClock, replica, pagedRecords } = parts;
  const { hints, coordinator, state, peers } = parts;
  const { clock, log, hasher } = ports;
  const epoch = (): number => state.epoch;
  const drainer = new HintDrainer({
    hints,
    records: store,
    isWriteWaiting: (key) => replica.inbox.has(key),
    clock,
    scheduler,
    log,
    hybridTime: () => hybridClock.current(),
    epoch,
    peer: (name) => peers.get(name),
    owners: (slot) => coordinator.placement.owners(slot),
    onCorrupt: (key) => replica.onCorruptFound(key),
  });
  const credit = new HintCredit(clock, () => ({
    isClosed: storage.isFailed,
    queuedOperations: committer.queuedOperations,
  }));
  const receiver = new HintReceiver({
    scheduler,
    pagedRecords,
    replica,
    hybridClock,
    credit,
    hasher,
    epoch,
    placement: () => coordinator.placement,
  });
  return {
    receiver,
    start: () => drainer.start(),
    onTick: (nowMs) => drainer.onTick(nowMs),
    onLinkDown: (link) => drainer.onLinkDown(link.member.identity),
    onClusterChange: () => hints.setMembers(state.config?.members ?? []),
    stop: () => drainer.stop(),
  };
}
