/** How the scenarios begin in which a deleted value could come back. */
import type { World } from './scenario.ts';

const HOUR_MS = 3_600_000;
/** What was written so long ago is synced under `everysec`. */
const SYNCED_MS = 1100;

/** Has a key written, deleted and forgotten by all replicas. @returns the record that was deleted. */
export async function collectedTombstone(world: World, key: string): Promise<Uint8Array> {
  const { cluster } = world;
  world.equal(await world.set('a', key, 'old', { quorum: 3 }), 'done', 'a write everywhere');
  const record = cluster.storedBytes('a', key)!;
  world.equal(await world.delete('a', key, { quorum: 3 }), 'done', 'its deletion, everywhere');
  for (const name of cluster.names) cluster.skew(name, HOUR_MS);
  await cluster.eventually(() => Object.keys(world.stored([key])).length === 0, 3000);
  // A loss of power does not bring it back: that would be another story.
  await cluster.run(SYNCED_MS);
  world.note('the tombstone is collected');
  return record;
}

/** Waits until a node that had forgotten something votes again. */
export async function hasSynced({ cluster }: World, name: string): Promise<void> {
  await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
}
