/** All scenarios, in the order of their names. The command line finds them here, and so does `npm test`. */
import { play, type Scenario, type ScenarioOutcome } from '../scenario.ts';
import { aYearLater } from './a-year-later.ts';
import { abandonedPromise } from './abandoned-promise.ts';
import { acceptedLossEndsAWait } from './accepted-loss-ends-a-wait.ts';
import { anyNodeWithoutRedirect } from './any-node-without-redirect.ts';
import { appendThatOnlyOneHas } from './append-that-only-one-has.ts';
import { appendToAnUncommittedWrite } from './append-to-an-uncommitted-write.ts';
import { backupBesideARecoveringReplica } from './backup-beside-a-recovering-replica.ts';
import { backupWithALateReplica } from './backup-with-a-late-replica.ts';
import { bootstrapNodeLostItsDisk } from './bootstrap-node-lost-its-disk.ts';
import { cleanupLosesNothing } from './cleanup-loses-nothing.ts';
import { clockOfAnotherYear } from './clock-of-another-year.ts';
import { clockSkewLosesNoUpdate } from './clock-skew-loses-no-update.ts';
import { coldReadsBesideAWrite } from './cold-reads-beside-a-write.ts';
import { concurrentSetsOneWinner } from './concurrent-sets-one-winner.ts';
import { coordinatorDiesAndIsRemoved } from './coordinator-dies-and-is-removed.ts';
import { copyFromBeforeTheJoins } from './copy-from-before-the-joins.ts';
import { corruptRecordIsRewritten } from './corrupt-record-is-rewritten.ts';
import { corruptWipedAndStale } from './corrupt-wiped-and-stale.ts';
import { corruptionRepairNeedsTwoReplicas } from './corruption-repair-needs-two-replicas.ts';
import { corruptionRepairWaitsForRequests } from './corruption-repair-waits-for-requests.ts';
import { crashAfterACleanStop } from './crash-after-a-clean-stop.ts';
import { create100Keys } from './create-100-keys.ts';
import { dataDirectoryReplacedWhileRunning } from './data-directory-replaced-while-running.ts';
import { deadDataIsNotCompared } from './dead-data-is-not-compared.ts';
import { delete100Keys } from './delete-100-keys.ts';
import { deleteAbsentKey } from './delete-absent-key.ts';
import { deletedKeysStayAway } from './deleted-keys-stay-away.ts';
import { deletedWhileAwayForLong } from './deleted-while-away-for-long.ts';
import { equalKeysAreNotRepaired } from './equal-keys-are-not-repaired.ts';
import { equalTimestampsCommute } from './equal-timestamps-commute.ts';
import { erasedReceiptOnASilentLink } from './erased-receipt-on-a-silent-link.ts';
import { errorsAreHonest } from './errors-are-honest.ts';
import { evictionRacesAnIncrement } from './eviction-races-an-increment.ts';
import { exchangeRevivesNothing } from './exchange-revives-nothing.ts';
import { expiredKeysStayAway } from './expired-keys-stay-away.ts';
import { expiredWhileCollecting } from './expired-while-collecting.ts';
import { failedFsyncDropsAPage } from './failed-fsync-drops-a-page.ts';
import { firstAttemptArrivesLast } from './first-attempt-arrives-last.ts';
import { flappingUnderLoad } from './flapping-under-load.ts';
import { flippedBit } from './flipped-bit.ts';
import { forceRemovedMemberComesBack } from './force-removed-member-comes-back.ts';
import { fullDisk } from './full-disk.ts';
import { fullDiskDuringRecovery } from './full-disk-during-recovery.ts';
import { hintHolderRestarts } from './hint-holder-restarts.ts';
import { hintOutlivesItsTombstone } from './hint-outlives-its-tombstone.ts';
import { hintReplayedWhileWritten } from './hint-replayed-while-written.ts';
import { hintStormOnReturn } from './hint-storm-on-return.ts';
import { hintWindowEnds } from './hint-window-ends.ts';
import { hintsRefusedByAFullDisk } from './hints-refused-by-a-full-disk.ts';
import { implausibleIncarnation } from './implausible-incarnation.ts';
import { incrementSentAgain } from './increment-sent-again.ts';
import { incrementSentTwiceAtOnce } from './increment-sent-twice-at-once.ts';
import { incrementsInOneRoundTrip } from './increments-in-one-round-trip.ts';
import { joinLosesNoWrite } from './join-loses-no-write.ts';
import { kill9OfAllNodes } from './kill-9-of-all-nodes.ts';
import { killedAfterReportingARollback } from './killed-after-reporting-a-rollback.ts';
import { lateForwardedOperation } from './late-forwarded-operation.ts';
import { lateTombstone } from './late-tombstone.ts';
import { lostDiskBesideADeadCoordinator } from './lost-disk-beside-a-dead-coordinator.ts';
import { lostDiskKeptName } from './lost-disk-kept-name.ts';
import { lostNodeIssuesNewVersions } from './lost-node-issues-new-versions.ts';
import { membershipJoin } from './membership-join.ts';
import { membershipMessageLoss } from './membership-message-loss.ts';
import { membershipMultipleFailures } from './membership-multiple-failures.ts';
import { membershipSingleFailure } from './membership-single-failure.ts';
import { movesEndByThemselves } from './moves-end-by-themselves.ts';
import { nonReplicaFailed } from './non-replica-failed.ts';
import { oldCopyOfADisk } from './old-copy-of-a-disk.ts';
import { oldFilesLostOnTwoReplicas } from './old-files-lost-on-two-replicas.ts';
import { oldValueOfferedDuringRecovery } from './old-value-offered-during-recovery.ts';
import { oldWriteMeetsACorruptRecord } from './old-write-meets-a-corrupt-record.ts';
import { oneReplicaFailed } from './one-replica-failed.ts';
import { ownerDiesWithAnOutstandingPromise } from './owner-dies-with-an-outstanding-promise.ts';
import { partitionHeals } from './partition-heals.ts';
import { pauseOf27Seconds } from './pause-of-27-seconds.ts';
import { powerLossIsWaitedOut } from './power-loss-is-waited-out.ts';
import { powerLossOfOneMachine } from './power-loss-of-one-machine.ts';
import { powerLostEverywhere } from './power-lost-everywhere.ts';
import { powerLostWhileDataMoves } from './power-lost-while-data-moves.ts';
import { promiseAfterARestart } from './promise-after-a-restart.ts';
import { promiseFromBeforeAMove } from './promise-from-before-a-move.ts';
import { promiseLostWithADisk } from './promise-lost-with-a-disk.ts';
import { promisesAfterABlackout } from './promises-after-a-blackout.ts';
import { proxyOfWeight0 } from './proxy-of-weight-0.ts';
import { r1OnARecoveringReplica } from './r1-on-a-recovering-replica.ts';
import { readAbsentKey } from './read-absent-key.ts';
import { readAllUp } from './read-all-up.ts';
import { readNeverGoesBack } from './read-never-goes-back.ts';
import { readReachesOnlyPreviousOwners } from './read-reaches-only-previous-owners.ts';
import { readerOutlivesATombstone } from './reader-outlives-a-tombstone.ts';
import { readsFailOver } from './reads-fail-over.ts';
import { readsWhileCollecting } from './reads-while-collecting.ts';
import { removedNodeLearnsIt } from './removed-node-learns-it.ts';
import { restartNeverReissuesVersions } from './restart-never-reissues-versions.ts';
import { restartedNodeIsSeen } from './restarted-node-is-seen.ts';
import { retryIsNotOutOfOrder } from './retry-is-not-out-of-order.ts';
import { rollbackDeclaredByTheOperator } from './rollback-declared-by-the-operator.ts';
import { rollbackSeenByARestartedPeer } from './rollback-seen-by-a-restarted-peer.ts';
import { rollbackSeenByASlowPeer } from './rollback-seen-by-a-slow-peer.ts';
import { rollbackSeenByItsMachine } from './rollback-seen-by-its-machine.ts';
import { scanOverFailures } from './scan-over-failures.ts';
import { separatorsInValues } from './separators-in-values.ts';
import { slowJoinerBlocksNoWrite } from './slow-joiner-blocks-no-write.ts';
import { slowMemberBlocksNoWrite } from './slow-member-blocks-no-write.ts';
import { slowReplicaIsAvoided } from './slow-replica-is-avoided.ts';
import { stalledNodeSuspectsNoPeer } from './stalled-node-suspects-no-peer.ts';
import { strictQuorumWrites } from './strict-quorum-writes.ts';
import { tombstoneLostWithTheLog } from './tombstone-lost-with-the-log.ts';
import { tombstonesWaitForAStaleReplica } from './tombstones-wait-for-a-stale-replica.ts';
import { tombstonesWaitForAll } from './tombstones-wait-for-all.ts';
import { tornBatch } from './torn-batch.ts';
import { twoActorsOneId } from './two-actors-one-id.ts';
import { twoOfThreeNodesKilled } from './two-of-three-nodes-killed.ts';
import { twoPhaseWriteRacesAnAppend } from './two-phase-write-races-an-append.ts';
import { twoReplicasFailMidWrite } from './two-replicas-fail-mid-write.ts';
import { twoReplicasFailed } from './two-replicas-failed.ts';
import { updateAbsentKey } from './update-absent-key.ts';
import { updateAllUp } from './update-all-up.ts';
import { versionsOfAnotherYear } from './versions-of-another-year.ts';
import { weightedNodes } from './weighted-nodes.ts';
import { writeByAClockBehind } from './write-by-a-clock-behind.ts';
import { writeOfARollbackFails } from './write-of-a-rollback-fails.ts';
import { writeOfAnOldEpoch } from './write-of-an-old-epoch.ts';
import { writeOutlivesItsTombstone } from './write-outlives-its-tombstone.ts';
import { wrongClocksExpireNothing } from './wrong-clocks-expire-nothing.ts';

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
