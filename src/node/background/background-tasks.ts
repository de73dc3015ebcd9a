/**
 * Builds the node's background tasks from its components. The node notifies them of ticks, link changes and new
 * configurations.
 */

import { LevelUpgrade } from '../../membership/changes/level-upgrade.ts';
import { VoteRecovery } from '../../membership/vote-recovery.ts';
import type { MemberReturn } from '../../replication/absence/member-return.ts';
import type { MinorityWrites } from '../../replication/absence/minority-writes.ts';
import { COPY } from '../../replication/anti-entropy/exchange.ts';
import type { AntiEntropyHandlers } from '../../replication/anti-entropy/handlers.ts';
import type { AntiEntropy } from '../../replication/anti-entropy/schedule.ts';
import type { SlotReport } from '../../replication/anti-entropy/vouching.ts';
import type { HintReceiver } from '../../replication/hints/hint-receiver.ts';
import { LagDetection } from '../../replication/lag-detection.ts';
import type { SlotIntake } from '../../replication/moving/slot-intake.ts';
import { DoubtfulSlots } from '../../replication/recovery/doubtful-slots.ts';
import { RecordScrub } from '../../replication/recovery/record-scrub.ts';
import type { PullSlots } from '../../replication/recovery/recovery-reports.ts';
import { ReplicaRecovery } from '../../replication/recovery/replica-recovery.ts';
import { VersionAudit } from '../../replication/recovery/version-audit.ts';
import { fetchRange } from '../../replication/remote-range.ts';
import { TombstoneCollector } from '../../replication/tombstones/tombstone-collector.ts';
import { hashedKey } from '../../ring/key-ref.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import { keyOfEngineKey } from '../../storage/keyspace.ts';
import { IndexTask } from '../../storage/ordered/index-task.ts';
import { PageListing } from '../../storage/pages/page-listing.ts';
import { PageSweeper } from '../../storage/pages/page-sweeper.ts';
import { VersionLoader } from '../../storage/records/version-loader.ts';
import type { NodeParts, RunningPorts } from '../node-parts.ts';
import type { NodeOptions } from '../options.ts';
import { storedLoss } from '../startup/loss-marker.ts';
import { isIndirect } from '../startup/startup-checks.ts';
import { AbandonedPromises } from './abandoned-promises.ts';
import { absenceTasks } from './absence-tasks.ts';
import { AddressUpdate } from './address-update.ts';
import { antiEntropyOf } from './anti-entropy.ts';
import { AutoRemoval } from './auto-removal.ts';
import { ConfigEvents } from './config-events.ts';
import { FailureDetection } from './failure-detection.ts';
import { hintedHandoff } from './hinted-handoff.ts';
import { MemberSearch } from './member-search.ts';
import { OutageEvents } from './outage-events.ts';
import { type PageTasks, pageTasksOf } from './page-tasks.ts';
import { RollbackDetection } from './rollback-detection.ts';
import { SlotMoves } from './slot-moves.ts';
import { StartConfirmation } from './start-confirmation.ts';
import { TransactionSweeper } from './transaction-sweeper.ts';

export interface BackgroundTasks {
  readonly detection: FailureDetection;
  readonly lagDetection: LagDetection;
  readonly outageEvents: OutageEvents;
  readonly antiEntropy: AntiEntropy;
  readonly antiEntropyHandlers: AntiEntropyHandlers;
  readonly recovery: ReplicaRecovery;
  readonly rollbackDetection: RollbackDetection;
  readonly confirmation: StartConfirmation;
  readonly abandonedPromises: AbandonedPromises;
  readonly pageTasks: PageTasks;
  readonly scrub: RecordScrub;
  readonly doubtfulSlots: DoubtfulSlots;
  readonly collector: TombstoneCollector;
  readonly hintReceiver: HintReceiver;
  readonly moving: SlotMoves;
  readonly levelUpgrade: LevelUpgrade;
  readonly sweeper: TransactionSweeper;
  /** These two must receive each new placement before it takes effect. */
  readonly intake: SlotIntake;
  readonly memberReturn: MemberReturn;
  readonly minorityWrites: MinorityWrites;
  /** Every task, in start order. */
  readonly tasks: readonly BackgroundTask[];
}

/**
 * @param address the advertised address.
 * @param onDuplicate called with the address of another process that has won this node's identity.
 */
export function createBackgroundTasks(
  parts: NodeParts,
  ports: RunningPorts,
  options: NodeOptions,
  address: () => string,
  onDuplicate: (address: string) => void,
): BackgroundTasks {
  const { clock, engine, log, hasher, positionNote } = ports;
  const { name, tombstoneGraceMs: graceMs, autoRemoveAfterMs: afterMs = 0 } = options;
  const { storage, committer, store, pages, cache, versions, trees, dueIndex, orderedKeys } = parts;
  const { gcWatermarks, space, memory, diskWatch, scheduler, isSound, isNew, history, hybridClock } = parts;
  const { replica, votes, unsynced, holds, promises, accepted, corruptRecovery } = parts;
  const { coordinator, transactions, self, peers, links, handshake, state, agreement, admission } = parts;
  const { antiEntropy, handlers } = antiEntropyOf(
    parts,
    ports,
    {
      reportOn: (slot): SlotReport => recovery.reportOn(slot),
      onOffered: (records): void => doubtfulSlots.onOffered(records),
    },
    options.repairKeysMax,
  );
  const doubtfulSlots = new DoubtfulSlots({
    clock,
    storage,
    store,
    pages,
    trees,
    gcWatermarks,
    scheduler,
    corruptRecovery,
    state,
    coordinator,
    replica,
    isSound,
    votes,
    log,
    hasher,
    antiEntropy,
    peers: () => peers.links(),
  });
  const pageTasks = pageTasksOf(parts, ports, antiEntropy);
  const { verifier, treeRepair } = pageTasks;
  const pull: PullSlots = (peer, slots, vouched) =>
    verifier.exchange(peer, slots, { ...COPY, task: 'rebuild', vouched }, true);
  const recovery = new ReplicaRecovery({
    storage,
    gcWatermarks,
    space,
    isNew,
    promises,
    votes,
    unsynced,
    state,
    coordinator,
    agreement,
    holds,
    name,
    clock,
    engine,
    log,
    hasher,
    pull,
    peers: () => peers.links(),
    storedLoss: () => storedLoss(engine),
  });
  state.onAdopting = (config) => recovery.onAdopting(config);
  const rollbackDetection = new RollbackDetection({
    clock,
    storage,
    accepted,
    peers,
    state,
    history,
    recovery,
    log,
    positionNote,
  });
  const confirmation = new StartConfirmation({
    votes,
    peers,
    coordinator,
    state,
    isNew,
    onConfirmed: () => recovery.onConfirmed(),
  });
  const abandonedPromises = new AbandonedPromises(parts, clock);
  const audit = new VersionAudit({
    coordinator,
    log,
    hasher,
    fetchRange: (member, range) => fetchRange(parts, hasher, member, range),
  });
  const scrub = new RecordScrub({
    storage,
    scheduler,
    isSound,
    clock,
    log,
    audit,
    verifyTree: (engineKey) => treeRepair.verify(hashedKey(hasher, keyOfEngineKey(engineKey)), 'scrub'),
    firstPassDelayMs: options.firstScrubMs,
  });
  const indexTask = new IndexTask({ clock, storage, orderedKeys, space, scheduler, isSound, engine, log });
  const collector = new TombstoneCollector({
    storage,
    committer,
    store,
    trees,
    dueIndex,
    gcWatermarks,
    memory,
    scheduler,
    state,
    coordinator,
    hybridClock,
    votes,
    replica,
    isSound,
    clock,
    log,
    hasher,
    graceMs,
    isDeferred: () => transactions.claims.defersCollection,
    peer: (member) => peers.get(member),
  });
  const detection = new FailureDetection(parts, ports, name);
  const outageEvents = new OutageEvents({ clock, peers, coordinator, log, detection });
  const lagDetection = new LagDetection({ clock, self, peers: () => peers.links() });
  const { excusal, memberReturn, minorityWrites } = absenceTasks(parts, ports, options, {
    antiEntropy,
    detection,
  });
  const handoff = hintedHandoff(parts, ports);
  const moving = new SlotMoves(parts, ports, name, verifier);
  const levelUpgrade = new LevelUpgrade({
    clock,
    state,
    agreement,
    log,
    members: peers,
    support: handshake.support,
    supportOf: (member) => peers.levelSupport(member),
  });
  const sweeper = new TransactionSweeper({
    clock,
    storage,
    store,
    dueIndex,
    coordinator,
    transactions,
    hasher,
    log,
  });
  return {
    detection,
    lagDetection,
    outageEvents,
    antiEntropy,
    antiEntropyHandlers: handlers,
    recovery,
    rollbackDetection,
    confirmation,
    abandonedPromises,
    pageTasks,
    scrub,
    doubtfulSlots,
    collector,
    hintReceiver: handoff.receiver,
    moving,
    levelUpgrade,
    sweeper,
    intake: moving.intake,
    memberReturn,
    minorityWrites,
    tasks: [
      detection,
      lagDetection,
      outageEvents,
      new ConfigEvents({ clock, state, name, log }),
      memory,
      indexTask,
      new VersionLoader({ clock, storage, store, cache, trees, scheduler, versions, engine, hasher, log }),
      new PageListing({ clock, storage, pages, scheduler, log, hasher }),
      new PageSweeper({ clock, storage, committer, store, pages, space, scheduler }),
      antiEntropy,
      handlers,
      recovery,
      new VoteRecovery({ state, agreement, members: peers, clock, log }),
      rollbackDetection,
      confirmation,
      pageTasks,
      scrub,
      doubtfulSlots,
      collector,
      excusal,
      memberReturn,
      minorityWrites,
      handoff,
      moving,
      levelUpgrade,
      diskWatch,
      abandonedPromises,
      { onTick: () => votes.markFullVote(coordinator.placement.featureLevel) },
      sweeper,
      new MemberSearch({ clock, peers, state, links, log, address, seeds: options.join }),
      new AddressUpdate({
        clock,
        peers,
        state,
        history,
        agreement,
        links,
        log,
        address,
        isIndirect: isIndirect(options),
        onDuplicate,
      }),
      new AutoRemoval({
        clock,
        state,
        admission,
        name,
        log,
        afterMs,
        view: (member) => detection.view(member),
      }),
    ],
  };
}
