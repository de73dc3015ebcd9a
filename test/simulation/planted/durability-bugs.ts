/** Rules of the log, of the clock's bound and of expiry: what may be said before it is certain. */
import { RESPOND, ReadQuorum } from '../../../src/replication/coordinator/read-quorum.js';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.js';
import { CLOCK_KEY } from '../../../src/storage/keyspace.js';
import { CacheRing } from '../../../src/storage/records/cache-ring.js';
import { COMMITTED, QUEUED, RecordStore } from '../../../src/storage/records/record-store.js';
import type { WorkloadOptions } from '../../support/workload.js';
import { coldReadsBesideAWrite } from '../scenarios/cold-reads-beside-a-write.js';
import { runFallBack } from './fall-back.js';
import { finder, playing, workload } from './finders.js';
import { type PlantedBug, patch } from './planted-bug.js';
import { NOT_LINEARIZABLE } from './violations.js';

/** Slow disks, and now and then the power fails everywhere. */
const POWER_CUTS: Partial<WorkloadOptions> = {
  durationMs: 2500,
  quietMs: 2000,
  keys: 1,
  thinkMs: 10,
  diskMs: [5, 60],
  faults: ['crash-all'],
};

const acknowledgedBeforeLog: PlantedBug = {
  name: 'writes are acknowledged when they are queued',
  run: workload(POWER_CUTS),
  violation: NOT_LINEARIZABLE,
  plant() {
    return patch(GroupCommitter.prototype, {
      wait(_seq, listener, a, b) {
        queueMicrotask(() => listener.onCommit(a, b, true));
      },
    });
  },
};

const readFromQueue: PlantedBug = {
  name: 'reads are answered from queued records',
  run: workload(POWER_CUTS),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { findForRead } = RecordStore.prototype;
    return patch(RecordStore.prototype, {
      findForRead(hashHi, hashLo, key, keyStart, keyLength) {
        const state = findForRead.call(this, hashHi, hashLo, key, keyStart, keyLength);
        return state === QUEUED ? COMMITTED : state;
      },
    });
  },
};

const boundNotStored: PlantedBug = {
  name: 'the bound of the clock is not stored',
  run: finder('script', runFallBack),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { putDurable } = GroupCommitter.prototype;
    return patch(GroupCommitter.prototype, {
      putDurable(key, value, done) {
        if (Buffer.compare(key, CLOCK_KEY) === 0) queueMicrotask(() => done(undefined));
        else putDurable.call(this, key, value, done);
      },
    });
  },
};

export const expiryNotSettled: PlantedBug = {
  name: 'expiry is judged by the clock of each reader',
  run: workload({ durationMs: 4000, quietMs: 2000, keys: 2, ttlMs: 2000, faults: ['skew'] }),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { adopt, decide, needsRepair, reset } = ReadQuorum.prototype;
    const hasAdopted = new WeakSet<ReadQuorum>();
    return patch(ReadQuorum.prototype, {
      reset(replicas, needed, linearizable) {
        hasAdopted.delete(this);
        reset.call(this, replicas, needed, linearizable);
      },
      adopt(time, node) {
        hasAdopted.add(this);
        adopt.call(this, time, node);
      },
      decide() {
        return hasAdopted.has(this) ? RESPOND : decide.call(this);
      },
      needsRepair(index) {
        return !hasAdopted.has(this) && needsRepair.call(this, index);
      },
    });
  },
};

const queuedOverlooked: PlantedBug = {
  name: 'a record from the engine replaces a queued write',
  run: playing(coldReadsBesideAWrite),
  violation: /^a read after that: expected new, found old$/,
  plant() {
    const { warm } = RecordStore.prototype;
    const { find } = CacheRing.prototype;
    let isLooking = false;
    const leaveStore = patch(RecordStore.prototype, {
      warm(keys) {
        isLooking = true;
        const warmed = warm.call(this, keys);
        isLooking = false;
        return warmed;
      },
    });
    const leaveCache = patch(CacheRing.prototype, {
      find(...key) {
        return isLooking ? -1 : find.apply(this, key);
      },
    });
    return () => {
      leaveCache();
      leaveStore();
    };
  },
};

export const DURABILITY_BUGS: readonly PlantedBug[] = [
  acknowledgedBeforeLog,
  readFromQueue,
  boundNotStored,
  expiryNotSettled,
  queuedOverlooked,
];
