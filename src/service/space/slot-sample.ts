/**
 * Samples whole slots, on an engine that knows no size without reading the value. Paged collections are first looked up by their
 * pages, and count once each. A large string is found only if its slot is sampled.
 */
import { latin1 } from '../../base/bytes.js';
import { PAGE_NAME_BYTES } from '../../collections/tree/page-source.js';
import type { Slot } from '../../ring/slot.js';
import { ChunkSize } from '../../storage/chunks.js';
import { after, engineKey, pageKey, pageRange, parsePageKey, slotRange } from '../../storage/keyspace.js';
import { bytesRead, readHeads, wholeHead } from './key-sizes.js';
import type { SampleOutcome, Sampling } from './sampler.js';

const PAGE_SEEKS_MAX = 1024;
const LAST_PAGE_NAME = '\xff'.repeat(PAGE_NAME_BYTES);
/** A record counts once more towards the sample for each multiple of this size. */
const RECORD_BYTES = 4096;
/** The size of the sample is planned from this part of it. */
const TRIAL_SHARE = 1 / 8;

export async function sampleBySlot(sampling: Sampling): Promise<SampleOutcome> {
  const collections = await findCollections(sampling);
  for await (const heads of readHeads(sampling.parts, [...collections.values()]))
    await sampling.add(heads, () => 1);
  const interval = await slotInterval(sampling);
  const chosen = sampling.slots.filter((_, i) => i % interval === 0);
  const chance = chosen.length / sampling.slots.length;
  for (const slot of chosen)
    for await (const heads of recordsOf(sampling, slot))
      await sampling.add(heads, ({ key }) => (collections.has(latin1(key)) ? 0 : chance));
  return { plan: String(interval), isComplete: interval === 1, mayMissLarge: interval > 1 };
}

/** A power of two, so that the sample stays the same while the store grows a little. */
async function slotInterval(sampling: Sampling): Promise<number> {
  const { slots, sampleKeys } = sampling;
  let [tried, cost] = [0, 0];
  while (tried < slots.length && cost < sampleKeys * TRIAL_SHARE)
    for await (const heads of recordsOf(sampling, slots[tried++]!))
      cost += heads.length + bytesRead(heads) / RECORD_BYTES;
  return 2 ** Math.ceil(Math.log2(Math.max(1, (cost * slots.length) / tried / sampleKeys)));
}

async function* recordsOf({ parts }: Sampling, slot: Slot) {
  const iterator = parts.engine.iterate(slotRange(slot));
  try {
    for (const chunkSize = new ChunkSize(); ;) {
      const heads = (await iterator.next(chunkSize.records)).map(([key, value]) => wholeHead(key, value));
      if (heads.length === 0) return;
      chunkSize.onRead(heads.length, bytesRead(heads));
      yield heads;
    }
  } finally {
    await iterator.close();
  }
}

/** Seeks from the pages of one key to those of the next. @returns engine keys, by stored key. */
async function findCollections({
  parts: { engine, pages },
  slots,
}: Sampling): Promise<Map<string, Uint8Array>> {
  const found = new Map<string, Uint8Array>();
  let seeks = 0;
  for (const slot of slots.filter((each) => pages.slots.has(each))) {
    let { from, to } = pageRange(slot);
    while (seeks++ < PAGE_SEEKS_MAX) {
      const iterator = engine.iterate({ from, to });
      const [page] = await iterator.next(1).finally(() => iterator.close());
      const key = page && parsePageKey(page[0])?.key;
      if (key === undefined) break;
      found.set(latin1(key), engineKey(slot, key));
      from = after(pageKey(slot, key, LAST_PAGE_NAME));
    }
  }
  return found;
}
