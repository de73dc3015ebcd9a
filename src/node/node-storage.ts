/**
 * Loads a node's persistent state at startup, and builds the storage components on which the rest of the node depends.
 */

import { encodeU64 } from '../base/bytes.ts';
import { planMemory } from '../base/memory-plan.ts';
import { type Identity, loadIdentity, type StateStorage } from '../membership/identity.ts';
import type { CheckedClock } from '../membership/time/checked-clock.ts';
import { randomId } from '../ports/random-id.ts';
import { FlushFences } from '../replication/coordinator/flush-fences.ts';
import type { LogHistory } from '../replication/recovery/log-history.ts';
import { AcceptedBound } from '../replication/replica/accepted-bound.ts';
import { KeyPromises } from '../replication/replica/acceptor/key-promises.ts';
import type { Parts } from '../replication/replica/local-parts.ts';
import type { RoundTrips } from '../replication/round-trips.ts';
import { horizonStep } from '../replication/tombstones/horizon.ts';
import { tagOf } from '../ring/scan-position.ts';
import { DueIndex } from '../storage/due/due-index.ts';
import { SlotWatermarks } from '../storage/due/slot-watermarks.ts';
import { ACCEPTED_KEY, CLOCK_KEY, SLOT_BYTES } from '../storage/keyspace.ts';
import { OrderedKeys } from '../storage/ordered/ordered-keys.ts';
import { PageStore } from '../storage/pages/page-store.ts';
import { LoggedVersions } from '../storage/records/logged-versions.ts';
import { RecordCache } from '../storage/records/record-cache.ts';
import { RecordStore } from '../storage/records/record-store.ts';
import { Storage } from '../storage/storage.ts';
import { openTrees } from '../storage/trees/tree-checkpoint.ts';
import { YoungHashes } from '../storage/trees/young-hashes.ts';
import { HybridClock } from '../version/hybrid-clock.ts';
import { metaStorage, readBound } from './metadata.ts';
import type { NodePorts } from './node-parts.ts';
import type { NodeOptions } from './options.ts';
import { classifyLoss } from './startup/classify-loss.ts';
import { configToFork, storeFork } from './startup/fork-storage.ts';
import { beginRun } from './startup/last-run.ts';
import { storedLoss, storeLosses } from './startup/loss-marker.ts';

export interface NodeStorage
  extends Parts<
    | 'storage'
    | 'committer'
    | 'hybridClock'
    | 'store'
    | 'pages'
    | 'gcWatermarks'
    | 'accepted'
    | 'promises'
    | 'trees'
    | 'dueIndex'
    | 'orderedKeys'
  > {
  readonly notes: StateStorage;
  readonly identity: Identity;
  /** The data directory was empty. */
  readonly isNew: boolean;
  readonly cache: RecordCache;
  readonly versions: LoggedVersions;
  readonly history: LogHistory;
  readonly flushFences: FlushFences;
}

/**
 * @param ports its engine must be open.
 * @param storeStateAgain rewrites the cluster state, which is built on {@link NodeStorage.notes}.
 */
export async function openStorage(
  options: NodeOptions,
  ports: NodePorts,
  checkedClock: CheckedClock,
  roundTrips: RoundTrips,
  storeStateAgain: () => void,
): Promise<NodeStorage> {
  const { clock, random, engine, log, hasher, bootId, commitCounters, positionNote } = ports;
  const { fsync } = options;
  const plan = planMemory(options.memoryLimitBytes);
  engine.tagKeys((key) => {
    hasher.hashRange(key, SLOT_BYTES, Math.max(0, key.length - SLOT_BYTES));
    return tagOf(hasher.hi);
  });
  const storage: Storage = new Storage({
    engine,
    clock,
    fsync,
    log,
    storeLosses: (lacks) =>
      storeLosses(engine, classifyLoss(engine, { isSynced: fsync === 'always', lacks })),
    // Unreadable promises are no loss here, because memory still has them.
    async storeDamage() {
      const slots = gcWatermarks.unreadable;
      if (slots.length > 0) await storeLosses(engine, { loss: 'everything', slots });
    },
    batchOpsMax: options.batchOpsMax,
    reopenDelayMsMax: options.reopenDelayMsMax,
  });
  const promises = new KeyPromises({ clock, storage, hasher }, roundTrips, { bytesMax: plan.promiseBytes });
  const gcWatermarks = new SlotWatermarks(storage);
  const { orderedLimits: limits, memoryLimitBytes } = options;
  const orderedKeys = new OrderedKeys({ clock, random, engine, log, storage, limits, memoryLimitBytes });
  const notes = metaStorage(
    engine,
    storage.keep('cluster state', ({ hasLoss }) => {
      if (hasLoss) storeStateAgain();
    }),
  );
  const { forkCluster } = options;
  const original = forkCluster === '' ? undefined : configToFork(notes, forkCluster);
  const { identity, isNew } = await loadIdentity(
    notes,
    options.name,
    () => randomId(random),
    options.featureLevelMax,
  );
  if (original !== undefined) await storeFork(ports, { storage, notes }, original, forkCluster);
  const history = await storage.start(() =>
    beginRun({
      log,
      engine,
      bootId,
      commitCounters,
      positionNote,
      storage,
      fsync,
      identity: identity.id,
      runId: randomId(random),
      damaged: [...gcWatermarks.unreadable, ...promises.unreadable.slots],
    }),
  );
  promises.unreadable.drop(storage.generation);
  const clockWriter = storage.keep('clock bound', ({ hasLoss }) => {
    if (hasLoss) hybridClock.onBoundLost();
  });
  const storedBound = readBound(engine.getSync(CLOCK_KEY));
  const hybridClock: HybridClock = new HybridClock({
    clock: { wallMs: () => checkedClock.plausibleMs(), monotonicMs: () => clock.monotonicMs() },
    agreedMs: () => checkedClock.majorityMs(),
    storedBound,
    persist: (bound, done) => clockWriter.putDurable(CLOCK_KEY, encodeU64(bound), done),
  });
  const versions = new LoggedVersions(random);
  const cache = new RecordCache({
    bytes: options.cacheBytes,
    bytesMax: options.cacheGrowthBytes,
    recordBytesMax: options.cachedRecordBytesMax,
    onEvict: (key, bytes, start) => versions.set(key, bytes, start),
    // The version loader then fills the new rings.
    onOutgrown: () => versions.clear(),
  });
  const store = new RecordStore({
    clock,
    storage,
    cache,
    versions,
    log,
    uncachedSweepMin: options.uncachedSweepMin,
  });
  const pages = new PageStore({ clock, engine, storage, cache, store });
  const acceptedWriter = storage.keep('accepted bound', () => accepted.storeAgain());
  const accepted: AcceptedBound = new AcceptedBound(
    readBound(engine.getSync(ACCEPTED_KEY) ?? engine.getSync(CLOCK_KEY)),
    (bound) => acceptedWriter.put(ACCEPTED_KEY, encodeU64(bound)),
  );
  const young = new YoungHashes(horizonStep(options.tombstoneGraceMs), accepted.time);
  const hasLoss = storedLoss(engine) !== undefined;
  const trees = await openTrees(storage, store, hasLoss, young);
  // Whichever reader meets such an entry, the next build of the slot's tree then puts the slot in doubt.
  engine.watchNameless((slot) => {
    trees.forget(slot);
    store.forgetLogged(slot);
  });
  const dueIndex = new DueIndex(trees, { engine, hasher });
  storage.mirror(dueIndex);
  return {
    storage,
    committer: storage.committer,
    notes,
    identity,
    isNew,
    hybridClock,
    // The clock has observed every ballot that earlier runs promised.
    flushFences: new FlushFences(clock, storedBound),
    cache,
    versions,
    store,
    pages,
    orderedKeys,
    gcWatermarks,
    accepted,
    history,
    promises,
    trees,
    dueIndex,
  };
}
