/** Rules of quorums: how many must agree, and what their answers count for. */
import { RESPOND, ReadQuorum, WRITE_BACK } from '../../../src/replication/coordinator/read-quorum.ts';
import { ReadRequest } from '../../../src/replication/coordinator/read-request.ts';
import { RESEND, WAIT, WriteQuorum } from '../../../src/replication/coordinator/write-quorum.ts';
import { RecentRepairs } from '../../../src/replication/replica/recent-repairs.ts';
import type { WorkloadOptions } from '../../support/workload.ts';
import { readNeverGoesBack } from '../scenarios/read-never-goes-back.ts';
import { playing, workload } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import * as schedules from './schedules.ts';
import { NOT_LINEARIZABLE } from './violations.ts';

const BUSY: Partial<WorkloadOptions> = { durationMs: 4000, quietMs: 2000, keys: 1, thinkMs: 30 };

/** Clocks that are hours apart, and coordinators that are no replicas and do not hear of all that goes on. */
const DIVIDED: Partial<WorkloadOptions> = {
  ...BUSY,
  nodes: ['a', 'b', 'c', 'd', 'e'],
  faults: ['skew', 'cut', 'slow'],
  faultEveryMs: 200,
};

export const readsAskOne: PlantedBug = {
  name: 'reads ask one replica',
  run: workload(BUSY),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { reset } = ReadQuorum.prototype;
    return patch(ReadQuorum.prototype, {
      reset(replicas) {
        reset.call(this, replicas, 1, true);
      },
    });
  },
};

const writesWaitForOne: PlantedBug = {
  name: 'writes wait for one replica',
  run: workload(BUSY),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { reset } = WriteQuorum.prototype;
    return patch(WriteQuorum.prototype, {
      reset(replicas, _needed, sent, careful) {
        reset.call(this, replicas, 1, sent, careful);
      },
    });
  },
};

const staleIsAccepted: PlantedBug = {
  name: 'STALE counts as accepted',
  run: workload(DIVIDED),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { decide } = WriteQuorum.prototype;
    return patch(WriteQuorum.prototype, {
      decide() {
        this.accepted += this.stale;
        this.stale = 0;
        return decide.call(this);
      },
    });
  },
};

export const nothingWrittenBack: PlantedBug = {
  name: 'reads write nothing back',
  run: playing(readNeverGoesBack),
  violation: /^a read from b and c: expected new, found old$/,
  plant() {
    const { decide } = ReadQuorum.prototype;
    return patch(ReadQuorum.prototype, {
      decide() {
        const decision = decide.call(this);
        return decision === WRITE_BACK ? RESPOND : decision;
      },
    });
  },
};

const olderAfterStale: PlantedBug = {
  name: 'a reader keeps the older record after a STALE write-back',
  run: schedules.writeBackOvertaken,
  violation: NOT_LINEARIZABLE,
  plant() {
    const { onReply } = ReadRequest.prototype;
    return patch(ReadRequest.prototype, {
      onReply(replica, reply) {
        onReply.call(this, replica, reply.kind === 'stale' ? reply.applied(false) : reply);
      },
    });
  },
};

const resentAtFirstStale: PlantedBug = {
  name: 'a write is sent again at the first STALE',
  run: schedules.writeArrivesAfterItsRead,
  violation: NOT_LINEARIZABLE,
  plant() {
    const { decide } = WriteQuorum.prototype;
    return patch(WriteQuorum.prototype, {
      decide() {
        const decision = decide.call(this);
        return decision === WAIT && this.stale > 0 ? RESEND : decision;
      },
    });
  },
};

const writtenBackForgotten: PlantedBug = {
  name: 'replicas forget which versions a write-back had brought',
  run: schedules.writeArrivesAfterItsRead,
  violation: NOT_LINEARIZABLE,
  plant: () => patch(RecentRepairs.prototype, { has: () => false }),
};

export const QUORUM_BUGS: readonly PlantedBug[] = [
  readsAskOne,
  writesWaitForOne,
  staleIsAccepted,
  nothingWrittenBack,
  olderAfterStale,
  resentAtFirstStale,
  writtenBackForgotten,
];
