/** Builds the features, each from the parts of the store that it needs. */

import { Backup } from '../features/backup/backup.ts';
import { Eviction } from '../features/eviction/eviction.ts';
import { Listing } from '../features/listing/listing.ts';
import { Load } from '../features/load/load.ts';
import { Notify } from '../features/notify/notify.ts';
import type { Features } from '../gateway/host.ts';
import type { Authenticator } from '../service/access/authenticator.ts';
import type { MemberLookup } from '../service/cluster/member-lookup.ts';
import type { ReplicaScan } from '../service/cluster/replica-scan.ts';
import type { Collections } from '../service/execution/collections.ts';
import type { Executor } from '../service/execution/executor.ts';
import type { ScanHandles } from '../service/execution/scan-handles.ts';
import type { FunctionLibraries } from '../service/scripts/function-libraries.ts';
import type { BehaviorSetting } from '../service/system/behavior-setting.ts';
import type { ClusterSettings } from '../service/system/cluster-settings.ts';
import type { NodeParts, RunningPorts } from './node-parts.ts';
import { isInMemory, type NodeOptions } from './options.ts';

/** The components of the service that features use. */
export interface ServiceComponents {
  readonly executor: Executor;
  readonly collections: Collections;
  readonly authenticator: Authenticator;
  readonly functions: FunctionLibraries;
  readonly settings: ClusterSettings;
  readonly redisBehavior: BehaviorSetting;
  readonly scanHandles: ScanHandles;
  readonly replicaScan: ReplicaScan;
  readonly memberLookup: MemberLookup;
  readonly isAlive: (member: string) => boolean;
  readonly sourceOf: (sha: string) => Uint8Array | undefined;
}

export function composeFeatures(
  options: NodeOptions,
  ports: RunningPorts,
  parts: NodeParts,
  service: ServiceComponents,
): Features {
  const { name, surveyLimits, watchLimits, tombstoneGraceMs: graceMs, memoryLimitBytes = 0 } = options;
  const { clock, engine, flusher, hasher, log, random } = ports;
  const { storage, store, committer, pages, trees, dueIndex, orderedKeys, gcWatermarks, isSound } = parts;
  const { hints, replica, votes, holds, promises, accepted, space, memory, diskWatch, scheduler } = parts;
  const { coordinator, transactions, fetcher, hybridClock, self, peers, state, history, agreement } = parts;
  const { executor, collections, authenticator, functions, settings, redisBehavior } = service;
  const { scanHandles, replicaScan, memberLookup, isAlive, sourceOf } = service;
  const common = {
    clock,
    hasher,
    log,
    self,
    peers,
    coordinator,
    transactions,
    committer,
    store,
    replica,
    votes,
  };
  const listing = new Listing({
    ...common,
    engine,
    storage,
    state,
    holds,
    memory,
    trees,
    pages,
    orderedKeys,
    gcWatermarks,
    executor,
    scanHandles,
    replicaScan,
    surveyLimits,
  });
  const { reads } = listing;
  const notify = new Notify({
    ...common,
    name,
    run: history.run,
    flusher,
    hybridClock,
    state,
    promises,
    collections,
    settings,
    reads,
    isAlive,
    watchLimits,
  });
  return {
    listing,
    notify,
    eviction: new Eviction({
      ...common,
      engine,
      random,
      hybridClock,
      accepted,
      promises,
      holds,
      trees,
      pages,
      dueIndex,
      orderedKeys,
      space,
      memory,
      diskWatch,
      storage,
      hints,
      scheduler,
      settings,
      reads,
      graceMs,
      memoryLimitBytes,
      onFlushed: () => notify.tracking.onFlushed(),
    }),
    backup: new Backup({
      ...common,
      random,
      hybridClock,
      storage,
      state,
      accepted,
      holds,
      isSound,
      pages,
      fetcher,
      space,
      scheduler,
      executor,
      collections,
      authenticator,
      functions,
      settings,
      redisBehavior,
      memberLookup,
      reads,
      agreement,
      trees,
      memoryLimit: () => memory.limitBytes,
      notesBytesMax: options.notesBytesMax,
      holdsStore: isInMemory(options),
    }),
    load: new Load({ ...common, name, sourceOf }),
  };
}
