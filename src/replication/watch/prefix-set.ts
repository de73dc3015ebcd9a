/** An immutable set of prefixes. */
import { lowerBound } from '../../base/lower-bound.js';
import { commonLength } from './target-index.js';

/** The match length of a text that starts with one of the prefixes. */
export const COVERED = Number.POSITIVE_INFINITY;

export class PrefixSet {
  /** Sorted. None starts with another. */
  readonly texts: readonly string[];
  readonly #shortestMatches = new WeakMap<PrefixSet, number>();

  constructor(texts: Iterable<string>) {
    const kept: string[] = [];
    for (const text of [...texts].sort())
      if (kept.length === 0 || !text.startsWith(kept.at(-1)!)) kept.push(text);
    this.texts = kept;
  }

  /** The most leading characters that the text shares with any prefix, or {@link COVERED}. Extending the text never lowers it. */
  matchLength(text: string): number {
    const at = lowerBound(this.texts, text);
    return Math.max(matchLength(this.texts[at - 1], text), matchLength(this.texts[at], text));
  }

  /** The lowest match length that a text under one of the other prefixes can have. */
  shortestMatch(other: PrefixSet): number {
    let length = this.#shortestMatches.get(other);
    if (length === undefined) {
      length = other.texts.reduce((shortest, text) => Math.min(shortest, this.matchLength(text)), COVERED);
      this.#shortestMatches.set(other, length);
    }
    return length;
  }
}

function matchLength(prefix: string | undefined, text: string): number {
  if (prefix === undefined) return 0;
  const length = commonLength(prefix, text);
  return length === prefix.length ? COVERED : length;
}
