/** Rules of the point-in-time cut. */

import type { BACKUP_HOLD } from '../../../src/features/backup/views/rpcs.ts';
import { View } from '../../../src/features/backup/views/view.ts';
import { BackupViews } from '../../../src/features/backup/views/views.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { ReplicaScan } from '../../../src/service/cluster/replica-scan.ts';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { RecordRef } from '../../../src/version/record-ref.ts';
import type { RequestOf } from '../../../src/wire/peer-rpc.ts';
import { backupBesideARecoveringReplica } from '../scenarios/backup-beside-a-recovering-replica.ts';
import { backupWithALateReplica } from '../scenarios/backup-with-a-late-replica.ts';
import { SHORT } from './checked-bugs.ts';
import { playing, simulated } from './finders.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';

const { onHold, onResume } = BackupViews.prototype;
const { read } = View.prototype;
const { range } = ReplicaScan.prototype;
const { apply } = Replica.prototype;
const { putRecord, whenCommitted } = GroupCommitter.prototype;

const noHold: PlantedBug = {
  name: 'a replica pins its view for a backup, but does not hold writes',
  run: playing(backupWithALateReplica),
  violation: /^payments without their orders/,
  plant: () => patch(GroupCommitter.prototype, { hold: whenCommitted }),
};

const noView: PlantedBug = {
  name: 'the pages of a backup read current records instead of the views',
  run: simulated({
    ...SHORT,
    changeEveryMs: 0,
    backupEveryMs: 500,
    follows: false,
    virtualSeconds: 2,
  }),
  violation: /^backups: .* after its cut/,
  plant: () =>
    patch(ReplicaScan.prototype, {
      range({ backup: _, ...request }) {
        return range.call(this, request);
      },
    }),
};

const repairsPass: PlantedBug = {
  name: 'repairs pass the hold of a backup, and a replica pins its view when it resumes',
  run: playing(backupWithALateReplica),
  violation: /^payments without their orders/,
  plant() {
    // The parts of a node do not expose each other, so they are matched by the calls that pass between them.
    let caller: Replica | BackupViews;
    const committers = new WeakMap<Replica | BackupViews, GroupCommitter>();
    const holds = new WeakMap<BackupViews, RequestOf<typeof BACKUP_HOLD>>();
    const heldWrites = new Map<GroupCommitter | undefined, (() => void)[]>();
    return undoAll(
      patch(GroupCommitter.prototype, {
        putRecord(key, value) {
          if (caller instanceof Replica) committers.set(caller, this);
          return putRecord.call(this, key, value);
        },
        hold() {
          committers.set(caller, this);
          if (!heldWrites.has(this)) heldWrites.set(this, []);
          return this.whenCommitted();
        },
      }),
      patch(Replica.prototype, {
        apply(key, record, isRepair, client, id, isExchange) {
          caller = this;
          const held = isRepair ? undefined : heldWrites.get(committers.get(this));
          if (held === undefined) return apply.call(this, key, record, isRepair, client, id, isExchange);
          const keyCopy = key.copy();
          const copy = new RecordRef().setWhole(
            Uint8Array.from(record.bytes.subarray(record.start, record.start + record.length)),
          );
          held.push(() => this.apply(keyCopy, copy, false, client, id));
        },
      }),
      patch(BackupViews.prototype, {
        onHold(body) {
          caller = this;
          holds.set(this, body);
          return onHold.call(this, body);
        },
        async onResume(body) {
          await this.onRelease(body);
          await this.onHold(holds.get(this)!);
          const held = heldWrites.get(committers.get(this))!;
          heldWrites.delete(committers.get(this));
          const reply = await onResume.call(this, body);
          for (const write of held) write();
          return reply;
        },
      }),
    );
  },
};

const recoveringCounts: PlantedBug = {
  name: 'a recovering replica counts towards the coverage of a backup',
  run: playing(backupBesideARecoveringReplica),
  violation: /the refusal: none/,
  plant: () =>
    undoAll(
      patch(BackupViews.prototype, {
        async onHold(body) {
          return { ...(await onHold.call(this, body)), voteless: [] };
        },
      }),
      patch(View.prototype, {
        async read(request, isIntact) {
          return { ...(await read.call(this, request, isIntact)), voteless: [] };
        },
      }),
    ),
};

export const BACKUP_BUGS: readonly PlantedBug[] = [noHold, noView, repairsPass, recoveringCounts];
