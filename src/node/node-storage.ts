/**
 * Loads a node's persistent state at startup, and builds the storage components on which the rest of the node depends.
 */

import { encodeU64 } from '../base/bytes.js';
import { planMemory } from '../base/memory-plan.js';
import { type Identity, loadIdentity, type StateStorage } from '../membership/identity.js';
import type { CheckedClock } from '../membership/time/checked-clock.js';
import { randomId } from '../ports/random-id.js';
import { FlushFences } from '../replication/coordinator/flush-fences.js';
import type { LogHistory } from '../replication/recovery/log-history.js';
import { AcceptedBound } from '../replication/replica/accepted-bound.js';
import { KeyPromises } from '../replication/replica/acceptor/key-promises.js';
import type { Parts } from '../replication/replica/local-parts.js';
import type { RoundTrips } from '../replication/round-trips.js';
import { horizonStep } from '../replication/tombstones/horizon.js';
import { DueIndex } from '../storage/due/due-index.js';
import { SlotWatermarks } from '../storage/due/slot-watermarks.js';
import { ACCEPTED_KEY, CLOCK_KEY } from '../storage/keyspace.js';
import { indexedCommitter } from '../storage/ordered/indexed-committer.js';
import { PageStore } from '../storage/pages/page-store.js';
import { LoggedVersions } from '../storage/records/logged-versions.js';
import { RecordCache } from '../storage/records/record-cache.js';
import { RecordStore } from '../storage/records/record-store.js';
import { openTrees } from '../storage/trees/tree-checkpoint.js';
import { YoungHashes } from '../storage/trees/young-hashes.js';
import { HybridClock } from '../version/hybrid-clock.js';
import { metaStorage, readBound } from './metadata.js';
import type { NodePorts } from './node-parts.js';
import type { NodeOptions } from './options.js';
import { configToFork, storeFork } from './startup/fork-storage.js';
import { beginRun } from './startup/last-run.js';
import { storedLoss, storeLosses } from './startup/loss-marker.js';

export interface NodeStorage
  extends Parts<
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
  /** Only with the log engine. LevelDB is chosen to need no memory per key. */
  readonly versions: LoggedVersions | undefined;
  readonly history: LogHistory;
  readonly flushFences: FlushFences;
}

/** @param ports its engine must be open. */
export async function openStorage(
  options: NodeOptions,
  ports: NodePorts,
  checkedClock: CheckedClock,
  roundTrips: RoundTrips,
  onStateChange: (state: 'open' | 'failed') => void,
): Promise<NodeStorage> {
  const { clock, random, engine, log, hasher } = ports;
  const { fsync } = options;
  const plan = planMemory(options.memoryLimitBytes);
  const { committer, orderedKeys } = indexedCommitter({
    engine,
    clock,
    random,
    fsync,
    log,
    onStateChange,
    reload: async () => {
      await storeLosses(engine);
      await promises.reload(engine, hasher);
      await gcWatermarks.reload(engine);
    },
    limits: options.orderedLimits,
    memoryLimitBytes: options.memoryLimitBytes,
    batchOpsMax: options.batchOpsMax,
    reopenDelayMsMax: options.reopenDelayMsMax,
  });
  const promises: KeyPromises = new KeyPromises(clock, committer, roundTrips, {
    bytesMax: plan.promiseBytes,
  });
  const gcWatermarks: SlotWatermarks = new SlotWatermarks(committer);
  const notes = metaStorage(engine, committer);
  const { forkCluster } = options;
  const original = forkCluster === '' ? undefined : configToFork(notes, forkCluster);
  const { identity, isNew } = await loadIdentity(
    notes,
    options.name,
    () => randomId(random),
    options.featureLevelMax,
  );
  if (original !== undefined) await storeFork(ports, { committer, notes }, original, forkCluster);
  const damaged = await gcWatermarks.load(engine);
  const lostPromises = await promises.load(engine, hasher);
  const history = await beginRun({
    ...ports,
    committer,
    fsync,
    identity: identity.id,
    runId: randomId(random),
    damaged: [...damaged, ...lostPromises.slots],
  });
  gcWatermarks.drop(damaged);
  await lostPromises.drop(committer);
  const storedBound = readBound(engine.getSync(CLOCK_KEY));
  const hybridClock = new HybridClock({
    clock: { wallMs: () => checkedClock.plausibleMs(), monotonicMs: () => clock.monotonicMs() },
    agreedMs: () => checkedClock.majorityMs(),
    storedBound,
    persist: (bound, done) => committer.putDurable(CLOCK_KEY, encodeU64(bound), done),
  });
  const versions = engine.use === undefined ? undefined : new LoggedVersions(random);
  const cache = new RecordCache({
    bytes: options.cacheBytes,
    bytesMax: options.cacheGrowthBytes,
    recordBytesMax: options.cachedRecordBytesMax,
    onEvict: versions && ((key, bytes, start) => versions.set(key, bytes, start)),
    // The version loader then fills the new rings.
    onOutgrown: () => versions?.clear(),
  });
  const store = new RecordStore({
    clock,
    engine,
    committer,
    cache,
    versions,
    log,
    uncachedSweepMin: options.uncachedSweepMin,
  });
  const pages = new PageStore({ clock, engine, committer, cache, store });
  const accepted = new AcceptedBound(
    readBound(engine.getSync(ACCEPTED_KEY) ?? engine.getSync(CLOCK_KEY)),
    (bound) => committer.put(ACCEPTED_KEY, encodeU64(bound)),
  );
  const young = new YoungHashes(horizonStep(options.tombstoneGraceMs), accepted.time);
  const hasLoss = storedLoss(engine) !== undefined;
  const trees = await openTrees(engine, committer, store, hasLoss, young);
  // Whichever reader meets such an entry, the next build of the slot's tree then puts the slot in doubt.
  engine.watchNameless?.((slot) => {
    trees.forget(slot);
    store.forgetLogged(slot);
  });
  if (hasLoss) orderedKeys.onLoss();
  await orderedKeys.load();
  orderedKeys.onStorageOpen();
  const parts = {
    committer,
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
  };
  const dueIndex = new DueIndex(trees, {
    engine,
    hasher,
    tableBytesMax: plan.dueTableBytes,
  });
  return { ...parts, gcWatermarks, accepted, history, promises, trees, dueIndex };
}
