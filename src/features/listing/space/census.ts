/**
 * Chooses the keys that a survey measures one by one, from the ordered index. A first pass lists the start of each folder in each
 * database, so that a large folder hides no other. A second pass completes as many folders as it can, the smallest first. What remains
 * are the *gaps*, which the survey samples.
 */
import type { KeyRange } from '../../../base/key-range.ts';
import { spend } from '../../../base/work-meter.ts';
import type { OrderedKeys } from '../../../storage/ordered/ordered-keys.ts';
import { folderAt, rangesOf } from './query.ts';
import type { SpaceQuery } from './rpc.ts';

/** The first pass has room for this many large folders. */
const FOLDERS = 80;
/** A key counts once more for each multiple of this length, which bounds the memory. */
const KEY_BYTES = 256;
const STEPS_PER_READ = 50_000;

export interface Census {
  readonly positions: string[];
  readonly gaps: KeyRange[];
}

/** @param keysMax for each pass. With no more keys than this, there are no gaps, unless the index is incomplete. */
export function* takeCensus(index: OrderedKeys, query: SpaceQuery, keysMax: number): Generator<void, Census> {
  if (!index.isComplete()) return { positions: [], gaps: rangesOf(query) };
  const pageKeys = Math.ceil(keysMax / FOLDERS);
  const used: KeyRange[] = [];
  for (const range of rangesOf(query)) {
    const probe = yield* list(index, range, { keysMax: 1, pageKeys: 1 });
    if (probe.positions.length + probe.gaps.length > 0) used.push(range);
  }
  const parts: Census[] = [];
  for (const range of used)
    parts.push(yield* list(index, range, { keysMax: keysMax / used.length, pageKeys, foldersOf: query }));
  const leavesIn = (gap: KeyRange) => index.leafAt([gap], 0)?.leaves ?? 0;
  const gaps = parts.flatMap((part) => part.gaps).sort((a, b) => leavesIn(a) - leavesIn(b));
  for (let left = keysMax; gaps.length > 0; gaps.shift()) {
    const part = yield* list(index, gaps[0]!, { keysMax: left, pageKeys: 4 * pageKeys });
    // Keeping a part of a gap would make its estimate depend on the sizes of the other folders, which would look like growth.
    if (part.gaps.length > 0) break;
    parts.push(part);
    left -= costOf(part.positions);
  }
  return { positions: parts.flatMap((part) => part.positions), gaps };
}

interface ListOptions {
  readonly keysMax: number;
  readonly pageKeys: number;
  /** If set, only the first `pageKeys` of each folder are listed. */
  readonly foldersOf?: SpaceQuery;
}

function* list(index: OrderedKeys, { from, to }: KeyRange, options: ListOptions): Generator<void, Census> {
  const { keysMax, pageKeys, foldersOf } = options;
  const { positions, gaps }: Census = { positions: [], gaps: [] };
  let inFolder = 0;
  for (let left = keysMax; from < to && left > 0; yield) {
    spend(STEPS_PER_READ);
    const limit = pageKeys - inFolder;
    const page = index.read([{ from, to }], { isReverse: false, tombstones: false, limit });
    if (page === undefined) break;
    positions.push(...page.positions);
    // A short page has spent its work on tombstones.
    left -= Math.max(limit, costOf(page.positions));
    from = page.boundary ?? to;
    const folder = foldersOf && folderAt(positions.at(-1) ?? '', foldersOf);
    const isOpen = folder !== undefined && from < folder.to;
    inFolder = isOpen ? positions.length - 1 - positions.findLastIndex((each) => each < folder.from) : 0;
    if (isOpen && inFolder === pageKeys) {
      gaps.push({ from, to: folder.to });
      [from, inFolder] = [folder.to, 0];
    }
  }
  if (from < to) gaps.push({ from, to });
  return { positions, gaps };
}

function costOf(positions: readonly string[]): number {
  return positions.reduce((sum, { length }) => sum + 1 + Math.floor(length / KEY_BYTES), 0);
}
