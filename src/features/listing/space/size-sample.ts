/**
 * Samples keys in proportion to their size, which the engine's index has for every entry. A large key is certain to be chosen, and so
 * counts exactly once. A paged collection has a small record, and is chosen if one of its pages is.
 */
import { latin1 } from '../../../base/bytes.ts';
import { spend } from '../../../base/work-meter.ts';
import type { EntryHead, SampleInterval } from '../../../ports/entry-sizes.ts';
import type { Slot } from '../../../ring/slot.ts';
import { engineKey, pageRange, parsePageKey, slotOfPageKey, slotRange } from '../../../storage/keyspace.ts';
import { type KeySize, readHeads, type SpaceParts, STEPS_PER_ENTRY } from './key-sizes.ts';

const PAGES_PER_SAMPLED_KEY = 1 / 4;
/** A higher chance counts as certainty. */
const NEARLY_CERTAIN = 0.999;

/** Groups are sampled together up to this many entries, which takes about a millisecond, or up to {@link BATCH_GROUPS}. */
const BATCH_ENTRIES = 50_000;
const BATCH_GROUPS = 64;
const STEPS_PER_GROUP = 20;

export interface Sampling {
  readonly parts: SpaceParts;
  readonly slots: readonly Slot[];
  /** About how many records to read. */
  readonly sampleKeys: number;
  /** Counts the records. @param chanceOf the chance that the key had of being sampled; 0 leaves it out. */
  add<E extends EntryHead>(
    entries: readonly E[],
    chanceOf: (size: KeySize, entry: E) => number,
  ): Promise<void>;
}

export interface SampleOutcome {
  /** Equal plans choose the same keys. */
  readonly plan: string;
  /** Every key was measured. */
  readonly isComplete: boolean;
}

interface Batch {
  readonly groups: Uint8Array[];
  entries: number;
}

export async function sampleBySize(sampling: Sampling): Promise<SampleOutcome> {
  const { slots, sampleKeys, parts } = sampling;
  const recordGroups = slots.map((slot) => slotRange(slot).from);
  const pageGroups = slots.filter((slot) => parts.pages.slots.has(slot)).map((slot) => pageRange(slot).from);
  const records = await planOf(sampling, recordGroups, sampleKeys);
  const pages = await planOf(sampling, pageGroups, sampleKeys * PAGES_PER_SAMPLED_KEY);
  const isComplete = records.entries === 1;
  for (const batch of records.batches)
    for await (const entries of sampleOf(sampling, batch, records))
      await sampling.add(entries, ({ isPaged }, { chance }) => (isPaged && !isComplete ? 0 : chance));
  // Pages are chosen by size alone, so that a collection's chance follows from its size.
  const pageInterval = { entries: Number.POSITIVE_INFINITY, bytes: pages.bytes };
  if (!isComplete) for (const batch of pages.batches) await sampleCollections(sampling, batch, pageInterval);
  return { plan: `${records.entries} ${records.bytes} ${pages.bytes}`, isComplete };
}

/** The intervals are powers of two, so that the sample stays the same while the store grows a little. */
async function planOf(sampling: Sampling, groups: readonly Uint8Array[], wanted: number) {
  const { work, engine } = sampling.parts;
  let [entries, bytes] = [0, 0];
  await work.forEach(groups, (group) => {
    spend(STEPS_PER_GROUP);
    const total = engine.sizes.totalOf(group);
    entries += total.entries;
    bytes += total.bytes;
  });
  const intervalOf = (total: number) => 2 ** Math.ceil(Math.log2(Math.max(1, total / wanted)));
  const interval = { entries: intervalOf(entries), bytes: intervalOf(bytes) };
  const batches: Batch[] = [];
  await work.forEach(groups, (group) => {
    spend(STEPS_PER_GROUP);
    const candidates = engine.sizes.candidatesIn(group, interval);
    const last = batches.at(-1);
    if (last !== undefined && last.entries < BATCH_ENTRIES && last.groups.length < BATCH_GROUPS) {
      last.groups.push(group);
      last.entries += candidates;
    } else batches.push({ groups: [group], entries: candidates });
  });
  return { ...interval, batches };
}

/** Charges the work budget for the search of the index first. */
async function* sampleOf(sampling: Sampling, { groups, entries }: Batch, interval: SampleInterval) {
  await sampling.parts.work.forEach([entries], spend);
  yield* sampling.parts.engine.sizes.sample(groups, interval);
}

async function sampleCollections(sampling: Sampling, batch: Batch, interval: SampleInterval): Promise<void> {
  const keys = new Map<string, Uint8Array>();
  for await (const pages of sampleOf(sampling, batch, interval))
    await sampling.parts.work.forEach(pages, (page) => {
      spend(STEPS_PER_ENTRY);
      const key = parsePageKey(page.key)?.key;
      if (key !== undefined && page.draw < chanceOfPages(page.valueBytes, interval))
        keys.set(latin1(key), engineKey(slotOfPageKey(page.key)!, key));
    });
  for await (const heads of readHeads(sampling.parts, [...keys.values()]))
    await sampling.add(heads, ({ isPaged, valueBytes }) =>
      isPaged ? chanceOfPages(valueBytes, interval) : 0,
    );
}

/**
 * The chance of a page of this size. It is also the chance of at least one among pages of this total size, however they are divided.
 * Replaced pages add to that until they are swept.
 */
function chanceOfPages(pageBytes: number, { bytes }: SampleInterval): number {
  const chance = 1 - Math.exp(-pageBytes / bytes);
  return chance > NEARLY_CERTAIN ? 1 : chance;
}
