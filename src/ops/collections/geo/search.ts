/** Finds the members in an area, and returns or stores them. It reads only the ranges of scores that cover the area. */
import { holdScratch } from '../../../base/scratch-memory.ts';
import { spend } from '../../../base/work-meter.ts';
import { Sorter } from '../../../collections/bulk.ts';
import type { Collection } from '../../../collections/collection.ts';
import { type Scored, type SortedSetEditor, sortedSetOf } from '../../../collections/editors.ts';
import { SCORE_BYTES, scoreIn, scoreKey } from '../../../collections/score-key.ts';
import { prefetchTogether } from '../../../collections/tree/page-source.ts';
import type { Ranks } from '../arguments.ts';
import { CHUNK_BYTES_MAX, growingChunks } from '../chunks.ts';
import { inSequence, type Reply, SHAPES } from '../reply.ts';
import type { Workspace } from '../workspace.ts';
import { coveringScores, distanceWithin, reachOf, type Scores, scoresNear } from './area.ts';
import { positionOf, scoreAt } from './grid.ts';
import { Query, type SearchName } from './query.ts';
import { distanceReply, positionReply } from './values.ts';

interface Match {
  readonly member: string;
  readonly score: number;
  /** In the query's unit. */
  readonly distance: number;
}

const CANDIDATE_STEPS = 30;
const COMPARISON_STEPS = 3;
const MATCH_BYTES = 128;
/** A search with COUNT drops its worst matches once it has this many more than twice the count. */
const SURPLUS_MAX = 256;
/** Fewer candidates are cheaper to test than to narrow down. */
const NARROWED_MIN = 512;
/** A sample may take this share of the candidates. */
const SAMPLE_SHARE_MAX = 1 / 8;

/** @param args those after the name. */
export function search(name: SearchName, args: readonly string[], keys: Workspace): Reply {
  const set = keys.open(args[name === 'geosearchstore' ? 1 : 0]!, 'zset');
  const query = new Query(name, args, set);
  const matches = set.exists ? findMatches(set, query) : [];
  if (query.destination === undefined) return inSequence(rowsOf(matches, query));
  keys.notify(query.destination, name === 'geosearchstore' ? name : 'georadiusstore');
  return keys.replace(query.destination, collectionOf(matches, query));
}

function findMatches(set: SortedSetEditor, query: Query): Match[] {
  const cells = coveringScores(query.shape!, query.centre!);
  const ranges = ranksOf(set, cells);
  const candidates = ranges.reduce((sum, [from, to]) => sum + to - from, 0);
  if (query.takesAny || candidates < NARROWED_MIN) return matchesIn(set, ranges, query);
  const isSampled = query.direction === 1 && 2 * query.count <= candidates * SAMPLE_SHARE_MAX;
  const metres = (isSampled ? reachOfNearest(set, ranges, query) : undefined) ?? reachOf(query.shape!);
  // The remaining candidates keep their order, which decides ties and shows in unsorted replies.
  const parts = cells.flatMap((cell) => scoresNear(cell, query.centre!, metres));
  return matchesIn(set, ranksOf(set, parts), query);
}

/** A distance in metres within which there are `count` matches, if the candidates with scores next to the centre's have that many. */
function reachOfNearest(set: SortedSetEditor, ranges: readonly Ranks[], query: Query): number | undefined {
  const { centre, count, unit } = query;
  const rank = set.countBelow(scoreAt(centre!), '');
  const sample = ranges
    .map(([from, to]): Ranks => [Math.max(from, rank - count), Math.min(to, rank + count)])
    .filter(([from, to]) => from < to);
  const farthest = matchesIn(set, sample, query)[count - 1];
  return farthest && farthest.distance * unit;
}

/** Omits empty ranges. */
function ranksOf(set: SortedSetEditor, ranges: readonly Scores[]): Ranks[] {
  set.prefetchScores(ranges.flat());
  return ranges
    .map(([min, end]): Ranks => [set.countBelow(min, ''), set.countBelow(end, '')])
    .filter(([from, to]) => from < to);
}

function matchesIn(set: SortedSetEditor, ranges: readonly Ranks[], query: Query): Match[] {
  const { centre, shape, unit, count, takesAny } = query;
  // Each missing page repeats the run, so all are loaded before any distance is computed.
  if (!takesAny) prefetchTogether(ranges, (ranks) => set.prefetchRange(ranks));
  const matches: Match[] = [];
  let heldCount = 0;
  for (const [member, score] of membersIn(set, ranges)) {
    spend(CANDIDATE_STEPS);
    const metres = distanceWithin(shape!, centre!, positionOf(score));
    if (metres === undefined) continue;
    if (matches.length === heldCount) {
      holdScratch(MATCH_BYTES + member.length);
      heldCount++;
    }
    matches.push({ member, score, distance: metres / unit });
    if (takesAny && matches.length === count) break;
    if (matches.length > 2 * count + SURPLUS_MAX) keepBest(matches, query);
  }
  keepBest(matches, query);
  return matches;
}

function* membersIn(set: SortedSetEditor, ranges: readonly Ranks[]): Generator<Scored> {
  for (const [start, end] of ranges) {
    const size = end - start;
    const countOf = ([from, to]: Ranks) => set.countAtEnd([start + from, start + to], CHUNK_BYTES_MAX);
    for (const [from, to] of growingChunks({ size, bytes: (set.bytes * size) / set.size }, countOf)) {
      yield* set.range(start + from, start + to);
      set.forgetReads();
    }
  }
}

function keepBest(matches: Match[], { direction, count }: Query): void {
  if (direction === 0) return;
  spend(matches.length * Math.log2(matches.length + 1) * COMPARISON_STEPS);
  matches.sort((a, b) => direction * (a.distance - b.distance));
  matches.length = Math.min(matches.length, count);
}

function* rowsOf(matches: readonly Match[], { extras }: Query): Generator<Reply> {
  yield SHAPES.array.header(matches.length);
  for (const { member, score, distance } of matches) {
    const row: Reply[] = [member];
    if (extras.has('WITHDIST')) row.push(distanceReply(distance));
    if (extras.has('WITHHASH')) row.push(BigInt(Math.trunc(score)));
    if (extras.has('WITHCOORD')) row.push(positionReply(positionOf(score)));
    yield extras.size === 0 ? member : row;
  }
}

function collectionOf(matches: readonly Match[], { storesDistance }: Query): Collection {
  const byMember = new Sorter(SCORE_BYTES);
  for (const { member, score, distance } of matches)
    byMember.add(scoreKey(storesDistance ? distance : score) + member);
  return sortedSetOf((add) => {
    for (const key of byMember) add(key.slice(SCORE_BYTES), scoreIn(key));
    byMember.discard();
  });
}
