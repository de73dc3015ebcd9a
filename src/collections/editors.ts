/** The editor of each type of collection. */
import { EntryRun, piecesOf, Sorter } from './bulk.ts';
import { Collection, type CollectionType } from './collection.ts';
import { Editor, NamedEditor } from './editor.ts';
import { HashEditor } from './hash-editor.ts';
import { SCORE_BYTES, scoreIn, scoreKey } from './score-key.ts';
import type { SectionEditor } from './section-editor.ts';
import { StreamEditor } from './stream/editor.ts';

export { HashEditor };

/** Sorted members. */
export class SetEditor extends NamedEditor {
  constructor(from?: Collection) {
    super('set', from);
  }

  /** For the commands that combine it with sorted sets. */
  scoreOf(member: string): 1 | undefined {
    return this.has(member) ? 1 : undefined;
  }

  /** @returns whether the member is new. */
  add(member: string): boolean {
    return this.entries.put([member]);
  }

  delete(member: string): boolean {
    return this.entries.delete(member);
  }

  /** Those with ranks in [from, to). */
  members(from?: number, to?: number): string[] {
    return this.entries.slice(from, to);
  }
}

export class ListEditor extends Editor {
  constructor(from?: Collection) {
    super('list', from);
  }

  /** Those with indexes in [from, to). */
  elements(from?: number, to?: number): string[] {
    return this.entries.slice(from, to);
  }

  /** Those in [from, to) at which the element is, in ascending order. */
  indexesOf(element: string, [from, to]: readonly [number, number]): number[] {
    return this.entries.ranksOf(element, from, to);
  }

  /** @param index from 0 to the size. */
  insert(index: number, element: string): void {
    this.entries.insertAt(index, [element]);
  }

  /** @param index below the size. */
  replace(index: number, element: string): void {
    this.entries.replaceAt(index, [element]);
  }

  removeRange(from: number, to: number): void {
    this.entries.removeRange(from, to);
  }
}

export type Scored = readonly [member: string, score: number];

/** More members are sorted first, so that their pages are visited in order. */
const UNSORTED_MAX = 256;
/** The members that a removal sorts at a time. */
const REMOVAL_BYTES = 8 * 1024 * 1024;

/** Two sorted sections: entries of a member and its score key, and entries of the score key followed by the member. */
export class SortedSetEditor extends NamedEditor {
  readonly #byScore: SectionEditor;

  constructor(from?: Collection) {
    super('zset', from);
    this.#byScore = this.section(1);
  }

  protected override ranked(): SectionEditor {
    return this.#byScore;
  }

  scoreOf(member: string): number | undefined {
    const key = this.entries.get(member);
    return key === undefined ? undefined : scoreIn(key);
  }

  /** Those with ranks in [from, to), in byte order. */
  members(from?: number, to?: number): string[] {
    return this.entries.slice(from, to).filter((_, i) => i % 2 === 0);
  }

  /** {@link members}, and their scores. */
  byMember(from?: number, to?: number): Scored[] {
    const strings = this.entries.slice(from, to);
    return Array.from({ length: strings.length / 2 }, (_, i) => [
      strings[2 * i]!,
      scoreIn(strings[2 * i + 1]!),
    ]);
  }

  /** {@link prefetch} for members that will be deleted, or given the scores in `next`. */
  prefetchEdits(members: readonly string[], next: readonly Scored[] = []): void {
    if (!this.isPaged || members.length < 2) return;
    this.entries.prefetch(members);
    const keys = next.map(([member, score]) => scoreKey(score) + member);
    for (const member of members) {
      const key = this.entries.get(member);
      if (key !== undefined) keys.push(key + member);
    }
    this.#byScore.prefetch(keys);
  }

  /** {@link prefetch} for the ranks at which these scores begin. */
  prefetchScores(scores: readonly number[]): void {
    this.#byScore.prefetch(scores.map(scoreKey));
  }

  rankOf(member: string): number | undefined {
    const key = this.entries.get(member);
    return key === undefined ? undefined : this.#byScore.countBelow(key + member);
  }

  /** @param score not NaN. */
  set(member: string, score: number): void {
    const [key, previous] = [scoreKey(score), this.entries.get(member)];
    if (key === previous) return;
    if (previous !== undefined) this.#byScore.delete(previous + member);
    this.entries.put([member, key]);
    this.#byScore.put([key + member]);
  }

  delete(member: string): boolean {
    const key = this.entries.get(member);
    return key !== undefined && this.entries.delete(member) && this.#byScore.delete(key + member);
  }

  /** The members with ranks in [from, to), ordered by score and then by member. */
  range(from?: number, to?: number): Scored[] {
    return this.#byScore.slice(from, to).map((key) => [key.slice(SCORE_BYTES), scoreIn(key)]);
  }

  /** A new sorted set of the members with ranks in [from, to). */
  copyRange(from: number, to: number): Collection {
    const [byMember, byScore] = [new EntryRun(2), new EntryRun(1)];
    this.#inMemberOrder(
      [from, to],
      (keys) => {
        for (const key of keys) byMember.add(memberEntryOf(key));
      },
      byScore,
    );
    return Collection.of('zset', [byMember.toSection(), byScore.toSection()]);
  }

  /** It reads the members that it removes or those that it keeps, whichever are fewer. */
  removeRange(from: number, to: number): void {
    let left = Math.min(to, this.size) - from;
    if (2 * left > this.size) {
      this.#byScore.removeRange(from, to);
      this.entries.removeRange(0, this.size);
      return this.#inMemberOrder([0, this.#byScore.count], (keys) => {
        for (const key of keys) this.entries.put(memberEntryOf(key));
      });
    }
    while (left > 0) {
      const count = this.#byScore.countAtEnd([from, from + left], REMOVAL_BYTES, false);
      this.#inMemberOrder([from, from + count], (keys) => {
        if (count > 1) this.entries.prefetch(membersIn(keys));
        for (const key of keys) this.entries.delete(key.slice(SCORE_BYTES));
      });
      this.#byScore.removeRange(from, from + count);
      left -= count;
    }
  }

  /** Passes on the keys of the second section with these ranks. @param copy receives them in their own order. */
  #inMemberOrder(
    ranks: readonly [number, number],
    use: (keys: Iterable<string>) => void,
    copy?: EntryRun,
  ): void {
    if (ranks[1] - ranks[0] <= UNSORTED_MAX && copy === undefined) return use(this.#byScore.slice(...ranks));
    const sorter = new Sorter(SCORE_BYTES);
    for (const keys of piecesOf(this.#byScore, ranks))
      for (const key of keys) {
        sorter.add(key);
        copy?.add([key]);
      }
    use(sorter);
    sorter.discard();
  }

  /** The number of members that sort before this score and member. */
  countBelow(score: number, member: string): number {
    return this.#byScore.countBelow(scoreKey(score) + member);
  }
}

/** A new sorted set. @param fill adds distinct members, in byte order. */
export function sortedSetOf(fill: (add: (member: string, score: number) => void) => void): Collection {
  const [byMember, sorter, byScore] = [new EntryRun(2), new Sorter(), new EntryRun(1)];
  fill((member, score) => {
    const key = scoreKey(score);
    byMember.add([member, key]);
    sorter.add(key + member);
  });
  for (const key of sorter) byScore.add([key]);
  sorter.discard();
  return Collection.of('zset', [byMember.toSection(), byScore.toSection()]);
}

/** The entry of a sorted set's first section, for a key of its second. */
function memberEntryOf(key: string): [member: string, scoreKey: string] {
  return [key.slice(SCORE_BYTES), key.slice(0, SCORE_BYTES)];
}

function* membersIn(keys: Iterable<string>): Generator<string> {
  for (const key of keys) yield key.slice(SCORE_BYTES);
}

export const EDITORS = {
  hash: HashEditor,
  set: SetEditor,
  zset: SortedSetEditor,
  list: ListEditor,
  stream: StreamEditor,
} as const satisfies Record<CollectionType, unknown>;
export type EditorOf<Type extends CollectionType> = InstanceType<(typeof EDITORS)[Type]>;
