/** Rules of what heals replicas by itself: hints, anti-entropy, and the collecting of tombstones. */
import { equalBytes } from '../../../src/base/bytes.ts';
import { RecordApplier } from '../../../src/replication/anti-entropy/record-applier.ts';
import { HINT_DONE, HintReceiver } from '../../../src/replication/hints/hint-receiver.ts';
import { RecoveringSlots } from '../../../src/replication/recovery/recovering-slots.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { SlotCollection } from '../../../src/replication/tombstones/slot-collection.ts';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { SlotWatermarks } from '../../../src/storage/due/slot-watermarks.ts';
import { HintStore } from '../../../src/storage/hints/hint-store.ts';
import { TREES_KEY } from '../../../src/storage/keyspace.ts';
import { crashAfterACleanStop } from '../scenarios/crash-after-a-clean-stop.ts';
import { expiredWhileCollecting } from '../scenarios/expired-while-collecting.ts';
import { fullDiskDuringRecovery } from '../scenarios/full-disk-during-recovery.ts';
import { hintReplayedWhileWritten } from '../scenarios/hint-replayed-while-written.ts';
import { hintsRefusedByAFullDisk } from '../scenarios/hints-refused-by-a-full-disk.ts';
import { oldValueOfferedDuringRecovery } from '../scenarios/old-value-offered-during-recovery.ts';
import { readerOutlivesATombstone } from '../scenarios/reader-outlives-a-tombstone.ts';
import { tombstoneLostWithTheLog } from '../scenarios/tombstone-lost-with-the-log.ts';
import { writeOutlivesItsTombstone } from '../scenarios/write-outlives-its-tombstone.ts';
import { explored, playing } from './finders.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';
import { keepsReportsAfterFailure } from './state-bugs.ts';
import { NOT_COMMITTED } from './violations.ts';

const floorsIgnored: PlantedBug = {
  name: 'a replica accepts records below its GC watermark',
  run: playing(writeOutlivesItsTombstone),
  violation: /^on the disks after it has arrived: expected none, found late 1$/,
  plant() {
    const { apply } = Replica.prototype;
    const { collected, proposed: promised } = SlotWatermarks.prototype;
    let isApplying = false;
    const leaveReplica = patch(Replica.prototype, {
      apply(...given) {
        isApplying = true;
        apply.apply(this, given);
        isApplying = false;
      },
    });
    const leaveFloors = patch(SlotWatermarks.prototype, {
      collected(slot) {
        return isApplying ? 0 : collected.call(this, slot);
      },
      proposed(slot) {
        return isApplying ? 0 : promised.call(this, slot);
      },
    });
    return () => {
      leaveFloors();
      leaveReplica();
    };
  },
};

const lateWriteTaken: PlantedBug = {
  ...floorsIgnored,
  name: 'a delayed write is accepted after its tombstone was collected',
  run: explored({ strategy: 'collected during a write' }),
  violation: NOT_COMMITTED,
};

const floorsForgotten: PlantedBug = {
  name: 'a replica forgets its GC watermarks when it restarts',
  run: playing(readerOutlivesATombstone),
  violation: /^on the disks after the reader has ended: expected none, found old 1$/,
  plant: () => patch(SlotWatermarks.prototype, { async load() {} }),
};

const deadValuesStay: PlantedBug = {
  name: 'a replica keeps a value whose tombstone the others have collected',
  run: playing(tombstoneLostWithTheLog),
  violation: /^a read of those two: expected absent, found QUORUM_UNAVAILABLE!$/,
  plant: () => patch(RecordApplier.prototype, { dropDead: async () => new Set() }),
};

const floorsNotTakenOver: PlantedBug = {
  name: 'a recovered replica accepts a value whose tombstone was collected',
  run: playing(oldValueOfferedDuringRecovery),
  violation: /does not reach c: .* found .* b old/,
  plant() {
    const { addReport: hear } = RecoveringSlots.prototype;
    return patch(RecoveringSlots.prototype, {
      addReport(slot, peer, word, hasPromises) {
        return hear.call(this, slot, peer, { ...word, collected: 0 }, hasPromises);
      },
    });
  },
};

const collectedUnseen: PlantedBug = {
  name: 'tombstones are collected without checking the held version again',
  run: playing(expiredWhileCollecting),
  violation: /^reads later: .* found .*QUORUM_/,
  plant() {
    const { collect, promise } = SlotCollection.prototype;
    return patch(SlotCollection.prototype, {
      async collect(slots, horizon) {
        return collect.call(this, slots, horizon, (await promise.call(this, slots, horizon)) as Uint8Array[]);
      },
    });
  },
};

const checkpointStays: PlantedBug = {
  name: 'the checkpoint of hash trees stays valid after the start',
  run: playing(crashAfterACleanStop),
  violation: /after half a minute: .* found .*old/,
  plant() {
    const { deleteDurable } = GroupCommitter.prototype;
    return patch(GroupCommitter.prototype, {
      deleteDurable(key, done) {
        if (equalBytes(key, TREES_KEY)) queueMicrotask(() => done(undefined));
        else deleteDurable.call(this, key, done);
      },
    });
  },
};

const refusedHintsGo: PlantedBug = {
  name: 'a hint that its target has refused counts as delivered',
  run: playing(hintsRefusedByAFullDisk),
  violation: /^hints of the holder, after they were sent: expected 100, found 0$/,
  plant() {
    const { onHint } = HintReceiver.prototype;
    return patch(HintReceiver.prototype, {
      async onHint(holder, body) {
        const { answers } = (await onHint.call(this, holder, body)) as { answers: Uint8Array };
        return { answers: answers.fill(HINT_DONE) };
      },
    });
  },
};

const refusedRecordsCount: PlantedBug = {
  name: 'an exchange has completed a slot though the replica refused its records',
  run: playing(fullDiskDuringRecovery),
  violation: /which votes again, .* found absent/,
  plant() {
    const { apply } = RecordApplier.prototype;
    return undoAll(
      patch(RecordApplier.prototype, {
        async apply(records, task) {
          return (await apply.call(this, records, task)).fill(true);
        },
      }),
      keepsReportsAfterFailure(),
    );
  },
};

const renewedHintsGo: PlantedBug = {
  name: 'a hint is dropped although its key was written during the replay',
  run: playing(hintReplayedWhileWritten),
  violation: /^the target, without a read: expected two, found one$/,
  plant() {
    const { end } = HintStore.prototype;
    return patch(HintStore.prototype, {
      end(target, key, isDone) {
        const id = `${key.hashHi}:${key.hashLo}`;
        if (target.sending.has(id)) target.sending.set(id, false);
        end.call(this, target, key, isDone);
      },
    });
  },
};

export const HEALING_BUGS: readonly PlantedBug[] = [
  floorsIgnored,
  lateWriteTaken,
  floorsForgotten,
  deadValuesStay,
  floorsNotTakenOver,
  collectedUnseen,
  checkpointStays,
  refusedHintsGo,
  refusedRecordsCount,
  renewedHintsGo,
];
