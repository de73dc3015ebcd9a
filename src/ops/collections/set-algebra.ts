/**
 * Intersections, unions and differences of sets and sorted sets. They read their operands in pieces, and yield the members in byte
 * order, so they need little memory of their own. A member of a plain set has the score 1.
 */

import { COPIED_BYTES_PER_STEP, spend } from '../../base/work-meter.ts';
import type { SetEditor, SortedSetEditor } from '../../collections/editors.ts';
import { scoreIn } from '../../collections/score-key.ts';
import { growingChunks } from './chunks.ts';

export type Members = SetEditor | SortedSetEditor;

export interface Operand {
  /** A key that is named twice has the same object here. */
  readonly set: Members;
  readonly weight: number;
}

export type Aggregate = (a: number, b: number) => number;
export type Visit = (member: string, score: number) => void;

export const SUM: Aggregate = (a, b) => a + b || 0;

const MEMBER_STEPS = 8;
/** Each batch of lookups in a tree may cost a round of loading. */
const LOOKUP_BYTES = 1024 * 1024;
/** The pieces that a merge holds together. */
const MERGE_BYTES = 256 * 1024;

/** The operands of a command without scores. */
export function distinct(sets: readonly Members[]): Operand[] {
  return [...new Set(sets)].map((set) => ({ set, weight: 1 }));
}

export function union(operands: readonly Operand[], visit: Visit, aggregate = SUM): void {
  const merge = new Merge(smallestFirst(operands), aggregate);
  while (merge.next()) visit(merge.member!, merge.score);
}

export function intersection(operands: readonly Operand[], visit: Visit, aggregate = SUM): void {
  const [smallest, ...others] = smallestFirst(operands);
  for (const batch of batchesOf(smallest!)) batch.intersect(others, aggregate).visit(visit);
}

/** It stops reading at the limit. */
export function intersectionSize(sets: readonly Members[], limit: number): number {
  const [smallest, ...others] = smallestFirst(distinct(sets));
  const { set } = smallest!;
  let count = 0;
  for (const ranks of limit < set.size ? growingChunks(set) : [undefined]) {
    for (const batch of batchesOf(smallest!, ranks)) count += batch.intersect(others, SUM).members.length;
    if (count >= limit) return limit;
  }
  return count;
}

/** Each other set costs at most the smaller of its own size and that of the first. */
export function difference([first, ...rest]: readonly Operand[], visit: Visit): void {
  const others = distinct(rest.map(({ set }) => set));
  const isSmall = ({ set }: Operand) => set.size < first!.set.size;
  const excluded = new Merge(others.filter(isSmall), SUM);
  const large = others.filter((other) => !isSmall(other));
  excluded.next();
  for (const batch of batchesOf(first!)) {
    batch.retain((member, score) => {
      while (excluded.member !== undefined && excluded.member < member) excluded.next();
      return excluded.member === member ? undefined : score;
    });
    for (const { set } of large)
      batch.lookUp(set, (score, found) => (found === undefined ? score : undefined));
    batch.visit(visit);
  }
}

/** Redis adds scores in this order, and floating-point addition is not associative. */
function smallestFirst(operands: readonly Operand[]): Operand[] {
  return [...operands].sort((a, b) => a.set.size - b.set.size);
}

/** 0 × ∞ counts as 0. */
function* batchesOf(
  { set, weight }: Operand,
  ranks?: readonly [number, number],
  bytesMax = LOOKUP_BYTES,
): Generator<Batch> {
  for (const strings of set.pieces(ranks, bytesMax)) {
    const members = set.type === 'set' ? strings : strings.filter((_, i) => i % 2 === 0);
    spend(members.length * MEMBER_STEPS);
    const scores = members.map(
      (_, i) => (set.type === 'set' ? 1 : scoreIn(strings[2 * i + 1]!)) * weight || 0,
    );
    yield new Batch(members, scores);
  }
}

/** Members in byte order, with their scores. */
class Batch {
  readonly members: string[];
  readonly scores: number[];

  constructor(members: string[], scores: number[]) {
    this.members = members;
    this.scores = scores;
  }

  intersect(others: readonly Operand[], aggregate: Aggregate): this {
    for (const { set, weight } of others)
      this.lookUp(set, (score, found) => {
        if (found === undefined) return undefined;
        // As in Redis, 0 × ∞ resets a sum, and leaves a minimum or maximum as it is.
        return aggregate === SUM || !Number.isNaN(found * weight)
          ? aggregate(score, found * weight) || 0
          : score;
      });
    return this;
  }

  /** {@link retain} with each member's score in another set. */
  lookUp(set: Members, next: (score: number, found: number | undefined) => number | undefined): void {
    set.prefetch(this.members);
    this.retain((member, score) => next(score, set.scoreOf(member)));
    set.forgetReads();
  }

  /** @param next returns the new score, or undefined to drop the member. */
  retain(next: (member: string, score: number) => number | undefined): void {
    const { members, scores } = this;
    let count = 0;
    for (let i = 0; i < members.length; i++) {
      spend(MEMBER_STEPS + members[i]!.length / COPIED_BYTES_PER_STEP);
      const score = next(members[i]!, scores[i]!);
      if (score === undefined) continue;
      members[count] = members[i]!;
      scores[count++] = score;
    }
    members.length = scores.length = count;
  }

  visit(visit: Visit): void {
    for (let i = 0; i < this.members.length; i++) visit(this.members[i]!, this.scores[i]!);
  }
}

/** A set in a merge. It is read once, however many operands name it. */
class Cursor {
  member = '';
  score = 0;
  /** The indexes of those operands. */
  readonly mentions: number[] = [];
  readonly #batches: Iterator<Batch, undefined>;
  #batch: Batch | undefined;
  #at = 0;

  constructor(batches: Iterator<Batch>) {
    this.#batches = batches;
  }

  /** @returns false at the end. */
  next(): boolean {
    if (++this.#at >= (this.#batch?.members.length ?? 0)) {
      this.#batch = this.#batches.next().value;
      this.#at = 0;
    }
    if (this.#batch === undefined) return false;
    this.member = this.#batch.members[this.#at]!;
    this.score = this.#batch.scores[this.#at]!;
    return true;
  }

  isBefore(other: Cursor): boolean {
    spend(MEMBER_STEPS + this.member.length / COPIED_BYTES_PER_STEP);
    return this.member < other.member;
  }
}

/** The members of all operands. The scores of each are aggregated in the order of the operands. */
class Merge {
  /** Undefined at the end. */
  member: string | undefined;
  score = 0;
  readonly #operands: readonly Operand[];
  readonly #aggregate: Aggregate;
  /** A binary heap, with the lowest member first. */
  readonly #cursors: Cursor[];

  constructor(operands: readonly Operand[], aggregate: Aggregate) {
    this.#aggregate = aggregate;
    this.#operands = operands;
    const bySet = new Map<Members, Cursor>();
    for (const [i, { set }] of operands.entries()) {
      if (!bySet.has(set))
        bySet.set(set, new Cursor(batchesOf({ set, weight: 1 }, undefined, MERGE_BYTES / operands.length)));
      bySet.get(set)!.mentions.push(i);
    }
    this.#cursors = [...bySet.values()]
      .filter((cursor) => cursor.next())
      .sort((a, b) => (a.isBefore(b) ? -1 : 1));
  }

  /** @returns false at the end. */
  next(): boolean {
    const cursors = this.#cursors;
    this.member = cursors[0]?.member;
    if (this.member === undefined) return false;
    const terms: { readonly index: number; readonly score: number }[] = [];
    for (; cursors[0]?.member === this.member; this.#advance()) {
      const { mentions, score } = cursors[0];
      spend(mentions.length * MEMBER_STEPS);
      for (const index of mentions) terms.push({ index, score: score * this.#operands[index]!.weight || 0 });
    }
    if (terms.length > 2) terms.sort((a, b) => a.index - b.index);
    this.score = terms[0]!.score;
    for (let i = 1; i < terms.length; i++) this.score = this.#aggregate(this.score, terms[i]!.score);
    return true;
  }

  /** Moves the first cursor on. */
  #advance(): void {
    const cursors = this.#cursors;
    const moved = cursors[0]!.next() ? cursors[0]! : cursors.pop()!;
    let at = 0;
    for (let child = 1; child < cursors.length; at = child, child = 2 * at + 1) {
      if (cursors[child + 1]?.isBefore(cursors[child]!)) child++;
      if (moved.isBefore(cursors[child]!)) break;
      cursors[at] = cursors[child]!;
    }
    if (cursors.length > 0) cursors[at] = moved;
  }
}
