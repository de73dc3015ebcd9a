/** A member's part of a space report: it measures the keys of a census in its slots, and samples the census's gaps. */
import { type KeyRange, positionOf, storedKeyAt } from '../../../base/key-range.ts';
import { spend } from '../../../base/work-meter.ts';
import { type Slot, slotOf } from '../../../ring/slot.ts';
import { engineKey } from '../../../storage/keyspace.ts';
import { takeCensus } from './census.ts';
import { readHeads, type SpaceParts, STEPS_PER_ENTRY, sizeOf } from './key-sizes.ts';
import { isInRanges, rangesOf } from './query.ts';
import type { Survey, SurveyRequest } from './rpc.ts';
import { type SampleOutcome, type Sampling, sampleBySize } from './size-sample.ts';
import { Tally } from './tally.ts';

export interface SurveyLimits {
  /** A prefix with at most this many keys is measured exactly. */
  readonly exactKeys: number;
  readonly sampleKeys: number;
}

const LIMITS: SurveyLimits = { exactKeys: 20_000, sampleKeys: 12_000 };
const NO_SAMPLE: SampleOutcome = { plan: '', isComplete: true };
const STEPS_PER_LISTED_KEY = 100;

export async function survey(
  parts: SpaceParts,
  request: SurveyRequest,
  { exactKeys, sampleKeys } = LIMITS,
): Promise<Omit<Survey, 'skipped'>> {
  const { slots } = request;
  const tally = new Tally(request);
  const { positions, gaps } = await parts.work.inSlices(takeCensus(parts.orderedKeys, request, exactKeys));
  const addListed = adderOf(parts, tally, rangesOf(request));
  for await (const heads of readHeads(parts, await engineKeysIn(parts, positions, new Set(slots))))
    await addListed(heads, () => 1);
  const { isComplete, plan } =
    gaps.length === 0 || slots.length === 0
      ? NO_SAMPLE
      : await sampleBySize({ parts, slots, sampleKeys, add: adderOf(parts, tally, gaps) });
  return { ...tally.finish(), gaps: isComplete ? [] : gaps, plan, mayMissLarge: false };
}

/** Adds only the keys in these ranges. */
function adderOf({ work, clock }: SpaceParts, tally: Tally, ranges: readonly KeyRange[]): Sampling['add'] {
  const nowMs = clock.wallMs();
  return (entries, chanceOf) =>
    work.forEach(entries, (entry) => {
      spend(STEPS_PER_ENTRY);
      const size = sizeOf(entry, nowMs);
      if (size === undefined) return;
      const position = positionOf(size.key);
      const chance = isInRanges(position, ranges) ? chanceOf(size, entry) : 0;
      if (chance > 0) tally.add(position, size, chance);
    });
}

async function engineKeysIn(
  { work, hasher }: SpaceParts,
  positions: readonly string[],
  slots: ReadonlySet<Slot>,
): Promise<Uint8Array[]> {
  const keys: Uint8Array[] = [];
  await work.forEach(positions, (position) => {
    spend(STEPS_PER_LISTED_KEY);
    const key = storedKeyAt(position);
    hasher.hash(key);
    if (slots.has(slotOf(hasher.hi))) keys.push(engineKey(slotOf(hasher.hi), key));
  });
  return keys;
}
