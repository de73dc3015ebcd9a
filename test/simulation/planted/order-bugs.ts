/** Rules that matter only when messages, logs and timers come in an order that chance seldom draws: found by exploring. */

import { RemoteRead } from '../../../src/replication/coordinator/lookup.ts';
import { ReadQuorum } from '../../../src/replication/coordinator/read-quorum.ts';
import { ReadRequest } from '../../../src/replication/coordinator/read-request.ts';
import { Request, type RequestContext } from '../../../src/replication/coordinator/request.ts';
import { HeldVersions } from '../../../src/replication/replica/held-versions.ts';
import { Inbox } from '../../../src/replication/replica/inbox.ts';
import { RecentRepairs } from '../../../src/replication/replica/recent-repairs.ts';
import { Reply } from '../../../src/replication/reply.ts';
import { ReplicaScan } from '../../../src/service/cluster/replica-scan.ts';
import { COMMITTED, QUEUED, RecordStore } from '../../../src/storage/records/record-store.ts';
import { compareVersions, EXPIRED_BIT } from '../../../src/version/version.ts';
import { ORDER_ONLY } from '../../explorer/exploration.ts';
import { writeOfAnOldEpoch } from '../scenarios/write-of-an-old-epoch.ts';
import { explored, playing } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import * as schedules from './schedules.ts';
import { NOT_COMMITTED, NOT_LINEARIZABLE } from './violations.ts';

/** Coordinators that are no replicas, and much at once on one key. */
const CROWDED = { nodes: 5, keys: ['k1'], clients: 6, budgetMs: 2000, steps: 600, isChanging: false };

/** Every replica that has answered a read counts for the newest version when it accepts an older one. */
const acceptsUnderAnotherName: PlantedBug = {
  name: 'a write-back counts for a version that was reported after it was sent',
  run: schedules.newerReportedDuringWriteBack,
  violation: NOT_COMMITTED,
  plant() {
    const { onVersion: hear, reset } = ReadQuorum.prototype;
    const heard = new WeakMap<ReadQuorum, Set<number>>();
    return patch(ReadQuorum.prototype, {
      reset(replicas, needed, linearizable) {
        heard.set(this, new Set());
        reset.call(this, replicas, needed, linearizable);
      },
      onVersion(index, time, node) {
        const before = heard.get(this)!;
        const isOlder = compareVersions(time, node, this.newestTime, this.newestNode) < 0;
        if (before.has(index) && isOlder) return hear.call(this, index, this.newestTime, this.newestNode);
        before.add(index);
        hear.call(this, index, time, node);
      },
    });
  },
};

const failedWriteBackCounts: PlantedBug = {
  name: 'a write-back that failed counts as accepted',
  run: schedules.writeBackLost,
  violation: NOT_COMMITTED,
  plant() {
    const { onReply } = ReadRequest.prototype;
    const accepted = new Reply().applied(false);
    return patch(ReadRequest.prototype, {
      onReply(replica, reply) {
        const said = new Reply().copyFrom(reply);
        if (said.kind === 'lost' || said.kind === 'refused') onReply.call(this, replica, accepted);
        if (this.isActive) onReply.call(this, replica, said);
      },
    });
  },
};

const expiredFormCounts: PlantedBug = {
  name: 'an expired record counts as its tombstone',
  run: schedules.expiredForOneReader,
  violation: NOT_LINEARIZABLE,
  plant() {
    const { adopt, onVersion: hear, reset } = ReadQuorum.prototype;
    const heard = new WeakMap<ReadQuorum, Map<number, string>>();
    return patch(ReadQuorum.prototype, {
      reset(replicas, needed, linearizable) {
        heard.set(this, new Map());
        reset.call(this, replicas, needed, linearizable);
      },
      onVersion(index, time, node) {
        heard.get(this)!.set(index, `${time}.${node}`);
        hear.call(this, index, time, node);
      },
      adopt(time, node) {
        adopt.call(this, time, node);
        const alive = `${time}.${(node & ~EXPIRED_BIT) >>> 0}`;
        for (const [index, version] of heard.get(this)!)
          if (version === alive) hear.call(this, index, time, node);
      },
    });
  },
};

const neverUnsure: PlantedBug = {
  name: 'a replica whose log has failed is never unsure',
  run: explored({ ...CROWDED, strategy: 'forgotten write-backs', steps: 250, weights: ORDER_ONLY }),
  violation: NOT_LINEARIZABLE,
  plant: () => patch(RecentRepairs.prototype, { mayHaveForgotten: () => false }),
};

const staleBeforeLog: PlantedBug = {
  name: 'STALE is answered before the newer record is durable',
  run: explored({ clients: 6, isChanging: false, weights: { power: 0, disk: 0 } }),
  violation: NOT_COMMITTED,
  plant() {
    const { findVersion } = RecordStore.prototype;
    return patch(RecordStore.prototype, {
      findVersion(hashHi, hashLo, key, keyStart, keyLength) {
        const state = findVersion.call(this, hashHi, hashLo, key, keyStart, keyLength);
        return state === QUEUED ? COMMITTED : state;
      },
    });
  },
};

/** What is protected of a request, as far as this bug needs it. */
interface RequestInside {
  readonly context: RequestContext;
  readonly slot: number;
  epoch: number;
  onPlacement(): void;
}

const settledAcrossEpochs: PlantedBug = {
  name: 'a request ignores that its replicas have changed',
  run: playing(writeOfAnOldEpoch),
  violation: /sent to it again: .* found .* c old/,
  plant: () =>
    patch(Request.prototype as unknown as RequestInside, {
      onPlacement() {
        this.epoch = this.context.placement.since(this.slot);
      },
    }),
};

/** A coordinator whose replica was replaced while it waited for the others. */
const writeGoesOn: PlantedBug = {
  ...settledAcrossEpochs,
  name: 'a write counts the response of a replica that has since lost its disk',
  run: explored({ strategy: 'replaced during a write', weights: ORDER_ONLY }),
  violation: NOT_COMMITTED,
};

const readGoesOn: PlantedBug = {
  ...settledAcrossEpochs,
  name: 'a read counts the response of a replica that has since lost its disk',
  run: explored({ strategy: 'replaced during a read', weights: ORDER_ONLY }),
  violation: NOT_COMMITTED,
};

/** What such a replica lacks, a majority may count as gone. */
const votelessScanned: PlantedBug = {
  name: 'a scan counts replicas that have no vote',
  run: explored({ strategy: 'one weak word', weights: { scan: 6, disk: 0.3, power: 0.3 } }),
  violation: /^the scan .* misses /,
  plant() {
    const { range } = ReplicaScan.prototype;
    return patch(ReplicaScan.prototype, {
      async range(request) {
        return { ...(await range.call(this, request)), voteless: [] };
      },
    });
  },
};

const comparedBeforeLog: PlantedBug = {
  name: 'a shared read reports a version that is not durable yet',
  run: schedules.readBeforeAnyLog,
  violation: NOT_COMMITTED,
  plant: () => patch(HeldVersions.prototype, { isInLog: () => true }),
};

const comparedWithoutVote: PlantedBug = {
  name: 'a non-voting replica answers a shared read',
  run: explored({ strategy: 'compared with a forgetful one', weights: ORDER_ONLY }),
  violation: NOT_LINEARIZABLE,
  plant: () => patch(HeldVersions.prototype, { canVote: () => true }),
};

const lookupIgnoresVersion: PlantedBug = {
  name: 'a coordinator that is no replica returns a record that the second replica lacks',
  run: schedules.readBesideAStaleReplica,
  violation: NOT_LINEARIZABLE,
  plant: () => patch(RemoteRead.prototype, { agreesWith: () => true }),
};

const acknowledgedInInbox: PlantedBug = {
  name: 'a replica acknowledges a write that still waits for the disk',
  run: schedules.writeToColdReplicas,
  violation: NOT_COMMITTED,
  plant() {
    const { apply } = Inbox.prototype;
    return patch(Inbox.prototype, {
      apply(key, record, isRepair, client, id) {
        apply.call(this, key, record, isRepair, client, id);
        if (this.has(key)) client.onReply(id, new Reply().applied(false));
      },
    });
  },
};

export const ORDER_BUGS: readonly PlantedBug[] = [
  acknowledgedInInbox,
  lookupIgnoresVersion,
  comparedBeforeLog,
  comparedWithoutVote,
  votelessScanned,
  acceptsUnderAnotherName,
  failedWriteBackCounts,
  expiredFormCounts,
  neverUnsure,
  staleBeforeLog,
  settledAcrossEpochs,
  writeGoesOn,
  readGoesOn,
];
