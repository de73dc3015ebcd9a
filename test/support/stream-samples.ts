/** Streams in their JSON form, exactly as a node returns them. */
import type { StreamContents } from '../../src/collections/stream/to-json.ts';

export const EMPTY_STREAM = {
  lastId: '7-7',
  maxDeletedId: '0-0',
  entriesAdded: 1,
  entries: [],
} satisfies StreamContents;

/** Every entry is pending, and so is one that was deleted. */
export function sampleStream(size: number, value = 'é') {
  const ids = Array.from({ length: size + 1 }, (_, i) => `${i}-1`);
  return {
    lastId: '18446744073709551615-0',
    maxDeletedId: '0-1',
    entriesAdded: size + 1,
    groups: [
      { name: 'all', lastId: '0-0', entriesRead: null },
      { name: 'g', lastId: ids.at(-1)!, entriesRead: size + 1 },
    ],
    consumers: ['c0', 'c1', 'idle'].map((name) => ({ group: 'g', name, seenAt: 1000 })),
    pending: ids.map((id, i) => ({
      group: 'g',
      id,
      consumer: `c${i % 2}`,
      deliveredAt: 2000 + i,
      deliveries: i % 3,
    })),
    entries: ids.slice(1).map((id) => ({ id, fields: ['a', value, 'a', ''] })),
  } satisfies StreamContents;
}
