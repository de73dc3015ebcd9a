/** All scenarios, in the order of their names. The command line finds them here, and so does `npm test`. */
import { play, type Scenario, type ScenarioOutcome } from '../scenario.js';
import { aYearLater } from './a-year-later.js';
import { abandonedPromise } from './abandoned-promise.js';
import { acceptedLossEndsAWait } from './accepted-loss-ends-a-wait.js';
import { anyNodeWithoutRedirect } from './any-node-without-redirect.js';
import { appendThatOnlyOneHas } from './append-that-only-one-has.js';
import { appendToAnUncommittedWrite } from './append-to-an-uncommitted-write.js';
import { backupBesideARecoveringReplica } from './backup-beside-a-recovering-replica.js';
import { backupWithALateReplica } from './backup-with-a-late-replica.js';
import { bootstrapNodeLostItsDisk } from './bootstrap-node-lost-its-disk.js';
import { cleanupLosesNothing } from './cleanup-loses-nothing.js';
import { clockOfAnotherYear } from './clock-of-another-year.js';
import { clockSkewLosesNoUpdate } from './clock-skew-loses-no-update.js';
import { coldReadsBesideAWrite } from './cold-reads-beside-a-write.js';
import { concurrentSetsOneWinner } from './concurrent-sets-one-winner.js';
import { coordinatorDiesAndIsRemoved } from './coordinator-dies-and-is-removed.js';
import { copyFromBeforeTheJoins } from './copy-from-before-the-joins.js';
import { corruptRecordIsRewritten } from './corrupt-record-is-rewritten.js';
import { corruptWipedAndStale } from './corrupt-wiped-and-stale.js';
import { corruptionRepairNeedsTwoReplicas } from './corruption-repair-needs-two-replicas.js';
import { corruptionRepairWaitsForRequests } from './corruption-repair-waits-for-requests.js';
import { crashAfterACleanStop } from './crash-after-a-clean-stop.js';
import { create100Keys } from './create-100-keys.js';
import { dataDirectoryReplacedWhileRunning } from './data-directory-replaced-while-running.js';
import { deadDataIsNotCompared } from './dead-data-is-not-compared.js';
import { delete100Keys } from './delete-100-keys.js';
import { deleteAbsentKey } from './delete-absent-key.js';
import { deletedKeysStayAway } from './deleted-keys-stay-away.js';
import { deletedWhileAwayForLong } from './deleted-while-away-for-long.js';
import { equalKeysAreNotRepaired } from './equal-keys-are-not-repaired.js';
import { equalTimestampsCommute } from './equal-timestamps-commute.js';
import { erasedReceiptOnASilentLink } from './erased-receipt-on-a-silent-link.js';
import { errorsAreHonest } from './errors-are-honest.js';
import { evictionRacesAnIncrement } from './eviction-races-an-increment.js';
import { exchangeRevivesNothing } from './exchange-revives-nothing.js';
import { expiredKeysStayAway } from './expired-keys-stay-away.js';
import { expiredWhileCollecting } from './expired-while-collecting.js';
import { failedFsyncDropsAPage } from './failed-fsync-drops-a-page.js';
import { firstAttemptArrivesLast } from './first-attempt-arrives-last.js';
import { flappingUnderLoad } from './flapping-under-load.js';
import { flippedBit } from './flipped-bit.js';
import { forceRemovedMemberComesBack } from './force-removed-member-comes-back.js';
import { fullDisk } from './full-disk.js';
import { fullDiskDuringRecovery } from './full-disk-during-recovery.js';
import { hintHolderRestarts } from './hint-holder-restarts.js';
import { hintOutlivesItsTombstone } from './hint-outlives-its-tombstone.js';
import { hintReplayedWhileWritten } from './hint-replayed-while-written.js';
import { hintStormOnReturn } from './hint-storm-on-return.js';
import { hintWindowEnds } from './hint-window-ends.js';
import { hintsRefusedByAFullDisk } from './hints-refused-by-a-full-disk.js';
import { implausibleIncarnation } from './implausible-incarnation.js';
import { incrementSentAgain } from './increment-sent-again.js';
import { incrementSentTwiceAtOnce } from './increment-sent-twice-at-once.js';
import { incrementsInOneRoundTrip } from './increments-in-one-round-trip.js';
import { joinLosesNoWrite } from './join-loses-no-write.js';
import { kill9OfAllNodes } from './kill-9-of-all-nodes.js';
import { killedAfterReportingARollback } from './killed-after-reporting-a-rollback.js';
import { lateForwardedOperation } from './late-forwarded-operation.js';
import { lateTombstone } from './late-tombstone.js';
import { lostDiskBesideADeadCoordinator } from './lost-disk-beside-a-dead-coordinator.js';
import { lostDiskKeptName } from './lost-disk-kept-name.js';
import { lostNodeIssuesNewVersions } from './lost-node-issues-new-versions.js';
import { membershipJoin } from './membership-join.js';
import { membershipMessageLoss } from './membership-message-loss.js';
import { membershipMultipleFailures } from './membership-multiple-failures.js';
import { membershipSingleFailure } from './membership-single-failure.js';
import { movesEndByThemselves } from './moves-end-by-themselves.js';
import { nonReplicaFailed } from './non-replica-failed.js';
import { oldCopyOfADisk } from './old-copy-of-a-disk.js';
import { oldFilesLostOnTwoReplicas } from './old-files-lost-on-two-replicas.js';
import { oldValueOfferedDuringRecovery } from './old-value-offered-during-recovery.js';
import { oldWriteMeetsACorruptRecord } from './old-write-meets-a-corrupt-record.js';
import { oneReplicaFailed } from './one-replica-failed.js';
import { ownerDiesWithAnOutstandingPromise } from './owner-dies-with-an-outstanding-promise.js';
import { partitionHeals } from './partition-heals.js';
import { pauseOf27Seconds } from './pause-of-27-seconds.js';
import { powerLossIsWaitedOut } from './power-loss-is-waited-out.js';
import { powerLossOfOneMachine } from './power-loss-of-one-machine.js';
import { powerLostEverywhere } from './power-lost-everywhere.js';
import { powerLostWhileDataMoves } from './power-lost-while-data-moves.js';
import { promiseAfterARestart } from './promise-after-a-restart.js';
import { promiseFromBeforeAMove } from './promise-from-before-a-move.js';
import { promiseLostWithADisk } from './promise-lost-with-a-disk.js';
import { promisesAfterABlackout } from './promises-after-a-blackout.js';
import { proxyOfWeight0 } from './proxy-of-weight-0.js';
import { r1OnARecoveringReplica } from './r1-on-a-recovering-replica.js';
import { readAbsentKey } from './read-absent-key.js';
import { readAllUp } from './read-all-up.js';
import { readNeverGoesBack } from './read-never-goes-back.js';
import { readReachesOnlyPreviousOwners } from './read-reaches-only-previous-owners.js';
import { readerOutlivesATombstone } from './reader-outlives-a-tombstone.js';
import { readsFailOver } from './reads-fail-over.js';
import { readsWhileCollecting } from './reads-while-collecting.js';
import { removedNodeLearnsIt } from './removed-node-learns-it.js';
import { restartNeverReissuesVersions } from './restart-never-reissues-versions.js';
import { restartedNodeIsSeen } from './restarted-node-is-seen.js';
import { retryIsNotOutOfOrder } from './retry-is-not-out-of-order.js';
import { rollbackDeclaredByTheOperator } from './rollback-declared-by-the-operator.js';
import { rollbackSeenByARestartedPeer } from './rollback-seen-by-a-restarted-peer.js';
import { rollbackSeenByASlowPeer } from './rollback-seen-by-a-slow-peer.js';
import { rollbackSeenByItsMachine } from './rollback-seen-by-its-machine.js';
import { scanOverFailures } from './scan-over-failures.js';
import { separatorsInValues } from './separators-in-values.js';
import { slowJoinerBlocksNoWrite } from './slow-joiner-blocks-no-write.js';
import { slowMemberBlocksNoWrite } from './slow-member-blocks-no-write.js';
import { slowReplicaIsAvoided } from './slow-replica-is-avoided.js';
import { stalledNodeSuspectsNoPeer } from './stalled-node-suspects-no-peer.js';
import { strictQuorumWrites } from './strict-quorum-writes.js';
import { tombstoneLostWithTheLog } from './tombstone-lost-with-the-log.js';
import { tombstonesWaitForAStaleReplica } from './tombstones-wait-for-a-stale-replica.js';
import { tombstonesWaitForAll } from './tombstones-wait-for-all.js';
import { tornBatch } from './torn-batch.js';
import { twoActorsOneId } from './two-actors-one-id.js';
import { twoOfThreeNodesKilled } from './two-of-three-nodes-killed.js';
import { twoPhaseWriteRacesAnAppend } from './two-phase-write-races-an-append.js';
import { twoReplicasFailMidWrite } from './two-replicas-fail-mid-write.js';
import { twoReplicasFailed } from './two-replicas-failed.js';
import { updateAbsentKey } from './update-absent-key.js';
import { updateAllUp } from './update-all-up.js';
import { versionsOfAnotherYear } from './versions-of-another-year.js';
import { weightedNodes } from './weighted-nodes.js';
import { writeByAClockBehind } from './write-by-a-clock-behind.js';
import { writeOfARollbackFails } from './write-of-a-rollback-fails.js';
import { writeOfAnOldEpoch } from './write-of-an-old-epoch.js';
import { writeOutlivesItsTombstone } from './write-outlives-its-tombstone.js';
import { wrongClocksExpireNothing } from './wrong-clocks-expire-nothing.js';

export const SCENARIOS: ReadonlyMap<string, Scenario> = new Map(
  [
    aYearLater,
    abandonedPromise,
    acceptedLossEndsAWait,
    anyNodeWithoutRedirect,
    appendThatOnlyOneHas,
    appendToAnUncommittedWrite,
    twoPhaseWriteRacesAnAppend,
    clockOfAnotherYear,
    wrongClocksExpireNothing,
    clockSkewLosesNoUpdate,
    coldReadsBesideAWrite,
    concurrentSetsOneWinner,
    coordinatorDiesAndIsRemoved,
    create100Keys,
    corruptionRepairWaitsForRequests,
    corruptRecordIsRewritten,
    corruptionRepairNeedsTwoReplicas,
    deadDataIsNotCompared,
    delete100Keys,
    deleteAbsentKey,
    deletedKeysStayAway,
    deletedWhileAwayForLong,
    tombstonesWaitForAll,
    tombstonesWaitForAStaleReplica,
    equalKeysAreNotRepaired,
    equalTimestampsCommute,
    errorsAreHonest,
    evictionRacesAnIncrement,
    exchangeRevivesNothing,
    expiredKeysStayAway,
    failedFsyncDropsAPage,
    firstAttemptArrivesLast,
    flappingUnderLoad,
    flippedBit,
    backupBesideARecoveringReplica,
    backupWithALateReplica,
    bootstrapNodeLostItsDisk,
    fullDisk,
    forceRemovedMemberComesBack,
    hintHolderRestarts,
    hintOutlivesItsTombstone,
    hintReplayedWhileWritten,
    hintStormOnReturn,
    hintWindowEnds,
    implausibleIncarnation,
    incrementSentAgain,
    incrementSentTwiceAtOnce,
    incrementsInOneRoundTrip,
    joinLosesNoWrite,
    kill9OfAllNodes,
    lateForwardedOperation,
    erasedReceiptOnASilentLink,
    lateTombstone,
    lostDiskBesideADeadCoordinator,
    lostDiskKeptName,
    powerLossIsWaitedOut,
    powerLossOfOneMachine,
    oldCopyOfADisk,
    dataDirectoryReplacedWhileRunning,
    membershipJoin,
    membershipMessageLoss,
    membershipMultipleFailures,
    membershipSingleFailure,
    nonReplicaFailed,
    oldValueOfferedDuringRecovery,
    oldWriteMeetsACorruptRecord,
    oneReplicaFailed,
    partitionHeals,
    pauseOf27Seconds,
    promiseAfterARestart,
    promiseFromBeforeAMove,
    ownerDiesWithAnOutstandingPromise,
    promiseLostWithADisk,
    promisesAfterABlackout,
    proxyOfWeight0,
    r1OnARecoveringReplica,
    readAbsentKey,
    readAllUp,
    readsFailOver,
    readsWhileCollecting,
    restartNeverReissuesVersions,
    restartedNodeIsSeen,
    retryIsNotOutOfOrder,
    scanOverFailures,
    separatorsInValues,
    slowJoinerBlocksNoWrite,
    slowMemberBlocksNoWrite,
    slowReplicaIsAvoided,
    stalledNodeSuspectsNoPeer,
    strictQuorumWrites,
    tombstoneLostWithTheLog,
    tornBatch,
    twoActorsOneId,
    twoOfThreeNodesKilled,
    twoReplicasFailMidWrite,
    twoReplicasFailed,
    updateAbsentKey,
    updateAllUp,
    versionsOfAnotherYear,
    weightedNodes,
    writeByAClockBehind,
    crashAfterACleanStop,
    expiredWhileCollecting,
    fullDiskDuringRecovery,
    hintsRefusedByAFullDisk,
    readerOutlivesATombstone,
    writeOutlivesItsTombstone,
    writeOfAnOldEpoch,
    readReachesOnlyPreviousOwners,
    lostNodeIssuesNewVersions,
    removedNodeLearnsIt,
    cleanupLosesNothing,
    movesEndByThemselves,
    powerLostWhileDataMoves,
    powerLostEverywhere,
    oldFilesLostOnTwoReplicas,
    copyFromBeforeTheJoins,
    rollbackSeenByItsMachine,
    rollbackDeclaredByTheOperator,
    rollbackSeenByASlowPeer,
    rollbackSeenByARestartedPeer,
    killedAfterReportingARollback,
    writeOfARollbackFails,
    corruptWipedAndStale,
    readNeverGoesBack,
  ].map((scenario) => [scenario.name, scenario]),
);

/** @returns undefined when there is no scenario of this name. */
export function runScenario(name: string, seed = 1): Promise<ScenarioOutcome | undefined> {
  const scenario = SCENARIOS.get(name);
  return scenario === undefined ? Promise.resolve(undefined) : play(scenario, seed);
}
