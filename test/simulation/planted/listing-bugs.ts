import { ListQuorum } from '../../../src/features/listing/ranges/by-key/list-quorum.ts';
import { Listings } from '../../../src/features/listing/ranges/by-key/listings.ts';
import { KeyVotes, Merge } from '../../../src/features/listing/ranges/by-key/merge.ts';
import { RunReader } from '../../../src/features/listing/ranges/by-key/run-reader.ts';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { journalKey, leafKey, ORDERED_RANGE } from '../../../src/storage/keyspace.ts';
import { IndexTask } from '../../../src/storage/ordered/index-task.ts';
import { Journal } from '../../../src/storage/ordered/journal.ts';
import { OrderedKeys } from '../../../src/storage/ordered/ordered-keys.ts';
import { Cluster } from '../../support/cluster.ts';
import { brief } from '../../support/frame-client.ts';
import { listingOf } from '../../support/sessions.ts';
import { sessionAt, WatchRecorder } from '../../support/watch-recorder.ts';
import { IndexWatch } from '../listings/index-watch.ts';
import { finder, simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const LISTING = {
  ordered: true,
  upgrade: false,
  nodes: 3,
  replicas: 3,
  weights: [1, 1, 1, 1],
  clients: 2,
  thinkMs: 400,
  coldKeys: 5,
  stillKeys: 10,
  largeKeys: 0,
  delayMs: [0.1, 5],
  changeEveryMs: 0,
  repairEveryMs: 0,
  faultEveryMs: 500,
  faultForMs: 1000,
  virtualSeconds: 6,
} as const;
const CRASHES = simulated({ ...LISTING, faults: ['slow-disk', 'crash'] });
const PARTITIONS = simulated({ ...LISTING, nodes: 4, faults: ['isolate'] });
const MISSED_KEY = /^listings: .* misses /;
const MISSING_ENTRY = /the index of \w has \w+ as (absent|deleted), but its record is live/;

const journalLate: PlantedBug = {
  name: 'ordered keys: a change is journaled in a later batch than its record',
  run: CRASHES,
  violation: MISSING_ENTRY,
  plant() {
    const { joinBatch } = Journal.prototype;
    return patch(Journal.prototype, {
      joinBatch(storage) {
        storage.clock.setTimer(50, () => {
          if (storage.committer.delete(ORDERED_RANGE.to) !== 0) joinBatch.call(this, storage);
        });
      },
    });
  },
};

const rewriteSplit: PlantedBug = {
  name: 'ordered keys: leaves and their fences change in separate batches',
  run: CRASHES,
  violation: /^indexes: .* is unreadable/,
  plant: () => patch(GroupCommitter.prototype, { together: (queue) => queue() }),
};

/** The node starts with a loss, which has taken the last journal entry but not its record. */
const afterLostJournal = finder('script', async (seed) => {
  const cluster = await Cluster.joined({ seed });
  await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }));
  await cluster.stop('c');
  cluster.disk('c').edit(journalKey(0), undefined);
  await cluster.until(cluster.machine('c').start({ restored: true }));
  return new IndexWatch(cluster, ['k'], () => true).finish();
});

const lossIgnored: PlantedBug = {
  name: 'ordered keys: an index is kept after a reported loss',
  run: afterLostJournal,
  violation: MISSING_ENTRY,
  plant() {
    const { load, resume } = OrderedKeys.prototype;
    return patch(OrderedKeys.prototype, {
      load() {
        return load.call(this, { hasLoss: false });
      },
      resume() {
        resume.call(this, { hasLoss: false });
      },
    });
  },
};

/** The listing may fail, but must not miss `k`. */
async function listK(cluster: Cluster, at: string): Promise<string[]> {
  const listed = listingOf(sessionAt(cluster, at)).list({ limit: 10, returns: 'keys' });
  const page = await cluster.until(listed.catch(() => undefined));
  return page?.count === 0 ? ['the listing misses k'] : [];
}

const votesDuringBuild: PlantedBug = {
  name: 'ordered keys: a replica lists from an index that it is still building',
  run: finder('script', async (seed) => {
    const cluster = await Cluster.joined({ seed, nodes: ['a'] });
    await cluster.until(cluster.client('a').set('k', 'v'));
    await cluster.stop('a');
    cluster.disk('a').edit(leafKey(0), undefined);
    cluster.disk('a').writeMs = [100, 100];
    await cluster.restart('a');
    return listK(cluster, 'a');
  }),
  violation: /^the listing misses k/,
  plant: () =>
    patch(OrderedKeys.prototype, {
      isReadable() {
        return this.index !== undefined;
      },
    }),
};

const neverBuilt: PlantedBug = {
  name: 'ordered keys: a discarded index is never built again',
  run: afterLostJournal,
  violation: /the index of c is still incomplete/,
  plant: () => patch(IndexTask.prototype, { onTick() {} }),
};

const minorityListed: PlantedBug = {
  name: 'ordered keys: a page needs only one replica of each slot',
  run: PARTITIONS,
  violation: MISSED_KEY,
  plant: () => patch(ListQuorum.prototype, { needed: () => 1 }),
};

/** Replicas `a` and `c` have `k`, and `b` cannot reach them. Node `w` stores nothing, and reaches all. */
async function writeMissedByB(seed: number): Promise<Cluster> {
  const cluster = await Cluster.joined({
    seed,
    nodes: ['a', 'b', 'c', 'w'],
    optionsOf: (name) => ({ weight: name === 'w' ? 0 : 1 }),
  });
  cluster.cut('a', 'b');
  cluster.cut('b', 'c');
  await cluster.until(cluster.client('c').set('k', 'v'));
  return cluster;
}

const recoveringVotes: PlantedBug = {
  name: 'ordered keys: a replica votes on slots that it is recovering',
  run: finder('script', async (seed) => {
    const cluster = await writeMissedByB(seed);
    cluster.loseDisk('a');
    await cluster.restart('a');
    cluster.crash('c');
    await cluster.run(3000);
    return listK(cluster, 'w');
  }),
  violation: /^the listing misses k/,
  plant: () => patch(RunReader.prototype, { nonVotingSlots: () => [] }),
};

/** `b` has missed the deletes of so many keys that the other replicas list none of their tombstones. */
const afterMissedDeletes = finder('script', async (seed) => {
  const cluster = await Cluster.joined({ seed });
  const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
  const client = cluster.client('a');
  await cluster.until(Promise.all(keys.map((key) => client.set(key, 'v', { quorum: 3 }))));
  await cluster.stop('b');
  await cluster.until(Promise.all(keys.map((key) => client.delete(key))));
  // It holds the hints.
  cluster.crash('a');
  await cluster.restart('b');
  const page = await cluster.until(listingOf(sessionAt(cluster, 'b')).list({ limit: 100, returns: 'keys' }));
  return page.count > 0 ? [`the listing shows ${page.count} deleted keys`] : [];
});

const silenceIgnored: PlantedBug = {
  name: 'ordered keys: a key that only some replicas list is returned without a read',
  run: afterMissedDeletes,
  violation: /^the listing shows 40 deleted keys/,
  plant: () => patch(KeyVotes.prototype, { isUnanimous: () => true }),
};

const pagePastShortestRun: PlantedBug = {
  name: 'ordered keys: a page does not end with the shortest run',
  run: PARTITIONS,
  violation: MISSED_KEY,
  plant: () => patch(Merge.prototype, { boundary: () => undefined }),
};

/** Only `a` has the tombstone of `k`. A watch begins while `w` reaches `a` and `b`, and a later read asks `b` and `c`. */
const afterUnfinishedDelete = finder('script', async (seed) => {
  const cluster = await writeMissedByB(seed);
  cluster.cut('a', 'c');
  await cluster.until(cluster.client('a').delete('k', cluster.plainWrite('a')));
  cluster.crash('c');
  const recorder = new WatchRecorder(sessionAt(cluster, 'w'), '*');
  await cluster.eventually(() => recorder.isSynced);
  const shown = recorder.values().k ?? 'absent';
  recorder.watch.close();
  cluster.crash('a');
  await cluster.restart('c');
  await cluster.run(3000);
  const read = brief(await cluster.until(cluster.client('w').get('k')));
  return read === shown ? [] : [`the watch showed k as ${shown}, but it is ${read}`];
});

const watchWithoutTombstones: PlantedBug = {
  name: 'ordered keys: the listing of a watch omits tombstones',
  run: afterUnfinishedDelete,
  violation: /^the watch showed k as absent, but it is v$/,
  plant() {
    const { merge } = Listings.prototype;
    return patch(Listings.prototype, {
      merge(query) {
        return merge.call(this, { ...query, tombstones: false });
      },
    });
  },
};

export const LISTING_BUGS: readonly PlantedBug[] = [
  journalLate,
  rewriteSplit,
  lossIgnored,
  votesDuringBuild,
  neverBuilt,
  minorityListed,
  recoveringVotes,
  silenceIgnored,
  pagePastShortestRun,
  watchWithoutTombstones,
];
