/** Bugs that the audit must see at their first wrong state. Those of the first list were in a release, and long soaks missed them. */

import { ClusterReads } from '../../../src/features/listing/cluster-reads.ts';
import { AntiEntropyHandlers } from '../../../src/replication/anti-entropy/handlers.ts';
import { RecordApplier } from '../../../src/replication/anti-entropy/record-applier.ts';
import { RecoveringSlots } from '../../../src/replication/recovery/recovering-slots.ts';
import { KeyPromises } from '../../../src/replication/replica/acceptor/key-promises.ts';
import { Acceptor } from '../../../src/replication/replica/acceptor.ts';
import { LocalRecords } from '../../../src/replication/replica/local-records.ts';
import { Replier } from '../../../src/replication/replica/replier.ts';
import { SlotWatermarks } from '../../../src/storage/due/slot-watermarks.ts';
import { Generation } from '../../../src/storage/generation.ts';
import { LoggedVersions } from '../../../src/storage/records/logged-versions.ts';
import { CORRUPT, MISSING, RecordStore } from '../../../src/storage/records/record-store.ts';
import { SlotTrees } from '../../../src/storage/trees/slot-trees.ts';
import { type GivenOptions, TINY_CACHE_BYTES } from '../options.ts';
import { playPurgedSource } from '../purged-source.ts';
import { type Finder, finder, simulated } from './finders.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';

/** A short run like those of the dense mix, with the faults and limits that the bug needs. */
export function dense(given: GivenOptions): Finder {
  return simulated({
    nodes: 3,
    replicas: 3,
    weights: [1, 1, 1, 1],
    fsync: 'everysec',
    clients: 3,
    thinkMs: 100,
    delayMs: [0.1, 3],
    hotKeys: 2,
    coldKeys: 12,
    stillKeys: 3,
    growingKeys: 3,
    largeKeys: 0,
    tombstoneGraceMs: 2000,
    changeEveryMs: 0,
    repairEveryMs: 0,
    virtualSeconds: 15,
    faultEveryMs: 300,
    faultForMs: 300,
    limits: { reopenDelayMsMax: 250 },
    ...given,
  });
}

/** Removes a second defence: a recovery repeats its copies after failed storage is reopened. */
export function keepsReportsAfterFailure(): () => void {
  return undoAll(
    patch(Generation.prototype, { hasEnded: false }),
    patch(RecoveringSlots.prototype, { forgetReports() {} }),
  );
}

/** The mirror is loaded by a start, but not by a reopen. */
function loadsOnce(prototype: { load(): Promise<void> }): () => void {
  const { load } = prototype;
  const loaded = new WeakSet<object>();
  return patch(prototype, {
    async load() {
      if (loaded.has(this)) return;
      loaded.add(this);
      await load.call(this);
    },
  });
}

/** For a bug that shows only while an acceptor answers a prepare request. */
function withPromiseWatch(plant: (isPromising: () => boolean) => () => void): () => void {
  const { promise } = Acceptor.prototype;
  let isPromising = false;
  return undoAll(
    patch(Acceptor.prototype, {
      promise(...args) {
        isPromising = true;
        promise.apply(this, args);
        isPromising = false;
      },
    }),
    plant(() => isPromising),
  );
}

const FAILED_WRITES = dense({ faults: ['failed-write'], aims: true });
const LOST_DISKS = dense({ faults: ['lost-disk'], virtualSeconds: 25 });

export const RELEASED_BUGS: readonly PlantedBug[] = [
  {
    name: 'the cache keeps what was read from failed storage',
    run: dense({ faults: ['lost-fsync'], cacheBytes: TINY_CACHE_BYTES, virtualSeconds: 25 }),
    violation: /^audit: cache/,
    plant() {
      const { forgetMemory } = RecordStore.prototype;
      const failed = new WeakSet<RecordStore>();
      return patch(RecordStore.prototype, {
        // The calls alternate: the storage fails, and is reopened.
        forgetMemory() {
          if (failed.delete(this)) return;
          failed.add(this);
          forgetMemory.call(this);
        },
      });
    },
  },
  {
    name: 'a nameless entry is discarded although the cache has its record',
    run: dense({ faults: ['name-flip'], nodes: 4, changeEveryMs: 2000, cacheBytes: 1024 * 1024 }),
    violation: /^audit: cache/,
    plant: () => patch(RecordStore.prototype, { namesInMemory: () => [] }),
  },
  {
    name: 'a recovery trusts a source that has purged the slot since its report',
    run: finder('script', playPurgedSource),
    violation: /^audit: removal/,
    plant: () => patch(AntiEntropyHandlers.prototype, { vouchFor: () => ({ vouched: true }) }),
  },
  {
    name: 'an acceptor takes a corrupt value behind a cached header for absent',
    run: dense({
      faults: ['bit-flip'],
      cacheBytes: 4096,
      limits: { cachedRecordBytesMax: 16, uncachedSweepMin: 1 },
    }),
    violation: /^audit: reply/,
    plant() {
      const { findWhole } = LocalRecords.prototype;
      return withPromiseWatch((isPromising) =>
        patch(LocalRecords.prototype, {
          findWhole(key) {
            const state = findWhole.call(this, key);
            return isPromising() && state === CORRUPT ? this.noteFound(key, MISSING) : state;
          },
        }),
      );
    },
  },
  {
    name: 'a recovery ignores that the removal of a deleted value has failed',
    run: dense({ faults: ['restore'], aims: true, retiredKeys: 24, virtualSeconds: 30, faultEveryMs: 1000 }),
    violation: /^audit: (deletion|vote)/,
    plant() {
      const { dropDead } = RecordApplier.prototype;
      return undoAll(
        patch(RecordApplier.prototype, {
          async dropDead(...args) {
            await dropDead.apply(this, args);
            return new Set();
          },
        }),
        keepsReportsAfterFailure(),
      );
    },
  },
  {
    name: 'a promise stays ended although its record was lost with a failed batch',
    run: FAILED_WRITES,
    violation: /^audit: promise/,
    plant: () => loadsOnce(KeyPromises.prototype),
  },
];

const copiesNothing = (): (() => void) =>
  patch(RecordApplier.prototype, { apply: async (records) => records.map(() => true) });

export const STATE_BUGS: readonly PlantedBug[] = [
  {
    name: 'a collected time stays in memory although its batch has failed',
    run: FAILED_WRITES,
    violation: /^audit: watermark/,
    plant: () => loadsOnce(SlotWatermarks.prototype),
  },
  {
    name: 'the trees keep the records of a failed batch',
    run: FAILED_WRITES,
    violation: /^audit: tree/,
    plant: () => patch(SlotTrees.prototype, { forgetMemory() {} }),
  },
  {
    name: 'a logged version outlives the next write of its key',
    run: dense({ faults: [], cacheBytes: TINY_CACHE_BYTES, virtualSeconds: 5 }),
    violation: /^audit: logged version/,
    plant: () => patch(LoggedVersions.prototype, { delete() {} }),
  },
  {
    name: 'an acceptor without a record confirms the version that a prepare request names',
    run: dense({
      faults: ['slow-link', 'cut'],
      retiredKeys: 48,
      cacheBytes: 1024 * 1024,
      limits: { namedRecordBytesMin: 0 },
    }),
    violation: /^audit: reply: .* the version in the request/,
    plant() {
      const { held } = Replier.prototype;
      return withPromiseWatch((isPromising) =>
        patch(Replier.prototype, {
          held(...args) {
            const reply = held.apply(this, args);
            return isPromising() && reply.kind === 'version' && reply.time === 0
              ? reply.plain('same')
              : reply;
          },
        }),
      );
    },
  },
  {
    name: 'a recovery stores nothing that it copies',
    run: LOST_DISKS,
    violation: /^audit: vote/,
    plant: copiesNothing,
  },
  {
    name: 'two recoveries store nothing that they copy',
    run: LOST_DISKS,
    violation: /^audit: majority/,
    plant: copiesNothing,
  },
  {
    name: 'a flush under load skips the last key that it lists',
    run: dense({ faults: [], flushes: true, virtualSeconds: 10 }),
    violation: /^flushes/,
    plant() {
      const { listVersions } = ClusterReads.prototype;
      return patch(ClusterReads.prototype, {
        async listVersions(...args) {
          const page = await listVersions.apply(this, args);
          return { ...page, keys: page.keys.slice(0, -1) };
        },
      });
    },
  },
];
