/** Rules of the log, of the clock's bound and of expiry: what may be said before it is certain. */

import { LOST_TAIL, storeLosses } from '../../../src/node/startup/loss-marker.ts';
import { RESPOND, ReadQuorum } from '../../../src/replication/coordinator/read-quorum.ts';
import { KeyPromises } from '../../../src/replication/replica/acceptor/key-promises.ts';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { CLOCK_KEY } from '../../../src/storage/keyspace.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { CacheRing } from '../../../src/storage/records/cache-ring.ts';
import { COMMITTED, QUEUED, RecordStore } from '../../../src/storage/records/record-store.ts';
import type { WorkloadOptions } from '../../support/workload.ts';
import { coldReadsBesideAWrite } from '../scenarios/cold-reads-beside-a-write.ts';
import { runFallBack } from './fall-back.ts';
import { finder, playing, simulated, workload } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { NOT_LINEARIZABLE } from './violations.ts';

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

const BLACKOUTS = { faults: ['blackout'], nodes: 3, replicas: 3, changeEveryMs: 0 } as const;

const tearIsALoss: PlantedBug = {
  name: 'a torn batch is a lost tail in every fsync mode',
  run: simulated({ ...BLACKOUTS, fsync: 'always', virtualSeconds: 10 }),
  violation: /^audit: recovery: \w recovers after a power loss/,
  plant() {
    const { open } = LogEngine.prototype;
    return patch(LogEngine.prototype, {
      async open() {
        await open.call(this);
        if (this.lostTail !== undefined) await storeLosses(this, LOST_TAIL);
      },
    });
  },
};

const tearIsDamage: PlantedBug = {
  ...tearIsALoss,
  name: 'the engine takes one torn write for several',
  violation: /^audit: recovery: the engine of \w reports a loss/,
  plant() {
    const { open } = LogEngine.prototype;
    return patch(LogEngine.prototype, {
      async open() {
        await open.call(this);
        this.lostTail &&= 'several writes';
      },
    });
  },
};

const recoveryIgnoresPromises: PlantedBug = {
  name: 'a recovered replica votes on its promised keys',
  run: simulated({ ...BLACKOUTS, fsync: 'everysec', virtualSeconds: 20, growingKeys: 1, thinkMs: 20 }),
  violation: /^audit: copy: /,
  plant: () => patch(KeyPromises.prototype, { onVotingStarted() {} }),
};

export const DURABILITY_BUGS: readonly PlantedBug[] = [
  acknowledgedBeforeLog,
  readFromQueue,
  boundNotStored,
  expiryNotSettled,
  queuedOverlooked,
  tearIsALoss,
  tearIsDamage,
  recoveryIgnoresPromises,
];
