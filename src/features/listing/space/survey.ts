/** A member's part of a space report: it measures the keys of a census in its slots, and samples the census's gaps. */
import { copyBytes, latin1 } from '../../../base/bytes.ts';
import { userKey } from '../../../base/databases.ts';
import { type KeyRange, positionOf, storedKeyAt } from '../../../base/key-range.ts';
import { spend } from '../../../base/work-meter.ts';
import { type Slot, slotOf } from '../../../ring/slot.ts';
import { engineKey } from '../../../storage/keyspace.ts';
import { LARGEST_KEYS } from '../../../wire/requests/space.ts';
import { takeCensus } from './census.ts';
import { type KeySize, readHeads, type SpaceParts, STEPS_PER_ENTRY, sizeOf, usageOf } from './key-sizes.ts';
import { folderLength, isInRanges, rangesOf } from './query.ts';
import type { SpaceQuery, Survey, SurveyRequest } from './rpc.ts';
import { type SampleOutcome, type Sampling, sampleBySize } from './size-sample.ts';
import { addSums, bytesOf, marginOf, NO_SUMS, type Sums, sumsOfKey } from './sums.ts';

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

/** Of a member's reply. */
const ROWS_MAX = 2048;

/** Adds up the keys that a member has measured, by folder, and keeps the largest. */
class Tally {
  readonly #query: SpaceQuery;
  readonly #rows = new Map<string, Sums>();
  /** Descending. */
  readonly #largest: Survey['largest'][number][] = [];
  #measuredKeys = 0;

  constructor(query: SpaceQuery) {
    this.#query = query;
  }

  add(position: string, size: KeySize, chance: number): void {
    const { key, type, expiryMs } = size;
    const own = userKey(key);
    const bytes = usageOf(size);
    const name = position[0] + latin1(own, this.#query.prefix.length, folderLength(position, this.#query));
    this.#rows.set(name, addSums(this.#rows.get(name) ?? NO_SUMS, sumsOfKey(bytes, expiryMs !== 0, chance)));
    this.#measuredKeys++;
    if (bytes <= (this.#largest[LARGEST_KEYS - 1]?.bytes ?? 0)) return;
    this.#largest.push({ key: copyBytes(key), type, bytes, expiryMs });
    this.#largest.sort((a, b) => b.bytes - a.bytes).splice(LARGEST_KEYS);
  }

  finish(): Pick<Survey, 'rows' | 'rest' | 'largest' | 'measuredKeys'> {
    // The lower bound decides, or the folders of single sampled keys would displace those that are known to be large.
    const rank = (sums: Sums) => bytesOf(sums) - marginOf(sums) / 2;
    const rows = [...this.#rows].sort((a, b) => rank(b[1]) - rank(a[1]));
    const rest = rows.splice(ROWS_MAX).reduce((sum, [, sums]) => addSums(sum, sums), NO_SUMS);
    return { rows, rest, largest: this.#largest, measuredKeys: this.#measuredKeys };
  }
}
