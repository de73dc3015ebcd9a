/** A replica and its storage on a virtual clock and disk, with a client that records the replies. */

import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { StorageEngine } from '../../src/ports/storage-engine.ts';
import { FlushFences } from '../../src/replication/coordinator/flush-fences.ts';
import { AcceptedBound } from '../../src/replication/replica/accepted-bound.ts';
import { KeyPromises } from '../../src/replication/replica/acceptor/key-promises.ts';
import { Holds } from '../../src/replication/replica/holds.ts';
import { IncompleteKeys } from '../../src/replication/replica/incomplete-keys.ts';
import { RecentRepairs } from '../../src/replication/replica/recent-repairs.ts';
import { Replica } from '../../src/replication/replica/replica.ts';
import { ReplicaClient } from '../../src/replication/replica/replica-client.ts';
import { Votes } from '../../src/replication/replica/votes.ts';
import type { Reply } from '../../src/replication/reply.ts';
import { type KeyHasher, loadKeyHasher } from '../../src/ring/hash.ts';
import { KeyRef } from '../../src/ring/key-ref.ts';
import type { Slot } from '../../src/ring/slot.ts';
import type { GroupCommitter } from '../../src/storage/commit/group-committer.ts';
import { DueIndex } from '../../src/storage/due/due-index.ts';
import { SlotWatermarks } from '../../src/storage/due/slot-watermarks.ts';
import { engineKey } from '../../src/storage/keyspace.ts';
import { OrderedKeys } from '../../src/storage/ordered/ordered-keys.ts';
import { PageStore } from '../../src/storage/pages/page-store.ts';
import { RecordCache } from '../../src/storage/records/record-cache.ts';
import { RecordStore } from '../../src/storage/records/record-store.ts';
import { Space } from '../../src/storage/space/space.ts';
import type { Storage } from '../../src/storage/storage.ts';
import { SlotTrees } from '../../src/storage/trees/slot-trees.ts';
import { YoungHashes } from '../../src/storage/trees/young-hashes.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { noVersions, testStorage } from '../storage/fixtures/test-storage.ts';
import { decodeRecord } from '../support/decoded-record.ts';
import { type LogDisk, steadyDisk } from '../support/log-disk.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

/** Every key has this hash: one slot, and the seed of the records' checksums. */
export const HASH_HI = 0;
export const HASH_LO = 7;
export const HORIZON_STEP = 10;

/** A replica's replies as text: `1 applied; 2 stale 10.2`. */
export class WordsClient extends ReplicaClient {
  #words: string[] = [];

  take(): string {
    const words = this.#words.join('; ');
    this.#words = [];
    return words;
  }

  override onReply(id: number, reply: Reply): void {
    this.#words.push(`${id} ${inWords(reply)}`);
  }
}

function inWords(reply: Reply): string {
  const { kind, time, node, record, code } = reply;
  if (kind === 'version' || kind === 'stale' || kind === 'barred') return `${kind} ${time}.${node}`;
  if (kind === 'refused') return `${kind} ${code}`;
  if (kind === 'applied') return reply.existed ? 'applied existed' : 'applied';
  if (kind !== 'record') return kind;
  const { version, value } = decodeRecord(record.bytes.subarray(record.start, record.start + record.length));
  return `record ${version.time}.${version.node} ${new TextDecoder().decode(value)}`;
}

export interface ReplicaRig {
  readonly clock: VirtualClock;
  readonly disk: LogDisk;
  readonly engine: StorageEngine;
  readonly cache: RecordCache;
  readonly pages: PageStore;
  readonly incomplete: IncompleteKeys;
  readonly store: RecordStore;
  readonly hasher: KeyHasher;
  readonly storage: Storage;
  readonly committer: GroupCommitter;
  readonly replica: Replica;
  readonly trees: SlotTrees;
  readonly dueIndex: DueIndex;
  readonly unsynced: Votes['unsynced'];
  readonly votes: Votes;
  readonly gcWatermarks: SlotWatermarks;
  readonly promises: KeyPromises;
  readonly client: WordsClient;
  readonly log: RecordedLog;
  readonly corruptKeys: string[];
  readonly abandonedKeys: string[];
  key(text: string): KeyRef;
  /** Lets what is queued reach the log. */
  settle(): Promise<void>;
  /** From now on every write to the disk fails. */
  fail(): void;
  /** The disk works again; waits until it has been reopened. */
  recover(): Promise<void>;
  /** Flips a bit of what is stored, and makes the store forget what it has in memory. */
  corrupt(text: string): void;
}

export async function replicaRig(
  options: { hasPast?: boolean; cacheBytes?: number } = {},
): Promise<ReplicaRig> {
  const clock = new VirtualClock();
  const disk = steadyDisk();
  const log = new RecordedLog();
  const engine = disk.engine(clock);
  await clock.finish(engine.open());
  const writtenBack = new RecentRepairs(clock, options.hasPast ?? false);
  const { storage, committer } = testStorage({ engine, clock, log });
  const hasher = await loadKeyHasher();
  const cache = new RecordCache({ bytes: options.cacheBytes ?? 65536 });
  const store: RecordStore = new RecordStore({ clock, storage, cache, versions: noVersions(), log });
  const pages: PageStore = new PageStore({ clock, engine, storage, cache, store });
  const corruptKeys: string[] = [];
  const onCorrupt = (key: KeyRef): void => void corruptKeys.push(new TextDecoder().decode(key.key()));
  const abandonedKeys: string[] = [];
  const incomplete = new IncompleteKeys();
  const gcWatermarks = new SlotWatermarks(storage);
  const trees = new SlotTrees(new YoungHashes(HORIZON_STEP, 0));
  const dueIndex = new DueIndex(trees, { engine, hasher });
  for (const mirror of [trees, dueIndex]) storage.mirror(mirror);
  const promises = new KeyPromises({ clock, storage, hasher });
  const accepted = new AcceptedBound(0, () => {});
  const votes = new Votes({ storage, promises, accepted });
  votes.confirm();
  const { unsynced, incoming } = votes;
  const replica: Replica = new Replica({
    flushFences: new FlushFences(clock, 0),
    space: new Space('a', { monotonicMs: () => 0 }, log),
    incomplete,
    holds: new Holds(),
    hasMajorityWithRoom: () => true,
    hasQuorumWithRoom: () => true,
    clock,
    store,
    pages,
    storage,
    committer,
    recentRepairs: writtenBack,
    votes,
    unsynced,
    incoming,
    gcWatermarks,
    accepted,
    trees,
    dueIndex,
    promises,
    orderedKeys: new OrderedKeys({ random: new SeededRandom(1), clock, engine, storage, log }),
    onCorrupt,
    onAbandoned: (key) => void abandonedKeys.push(new TextDecoder().decode(key.key())),
  });
  const settle = (): Promise<void> => clock.advanceAsync(5);
  return {
    clock,
    hasher,
    disk,
    engine,
    cache,
    pages,
    incomplete,
    store,
    storage,
    committer,
    replica,
    unsynced,
    votes,
    gcWatermarks,
    promises,
    trees,
    dueIndex,
    client: new WordsClient(),
    log,
    corruptKeys,
    abandonedKeys,
    settle,
    key: keyRef,
    fail: () => {
      disk.failure = 'no space left on device';
    },
    recover: async () => {
      disk.failure = undefined;
      while (storage.isFailed) await clock.advanceAsync(100);
    },
    corrupt: (text) => {
      disk.corrupt(engineKey(0 as Slot, new TextEncoder().encode(text)), 16 + 1);
      store.forgetMemory();
    },
  };
}

export function keyRef(text: string): KeyRef {
  const key = new KeyRef();
  const bytes = new TextEncoder().encode(text);
  key.set(bytes, 0, bytes.length, HASH_HI, HASH_LO);
  return key;
}
