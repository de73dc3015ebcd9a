/**
 * A page of a listing has, in order, every key of its span that existed throughout, and none that was absent throughout. The spans of a
 * listing's pages adjoin, so this also gives each key exactly once.
 */
import type { KeyRange } from '../../../src/base/key-range.ts';
import type { Operation } from '../../support/linearizability.ts';
import { canHaveLived, livedThroughout } from './scans.ts';

/** Its range is what the listing had left, in user keys. */
export interface ListedPage extends KeyRange {
  readonly by: string;
  readonly startedAt: number;
  readonly endedAt: number;
  readonly isReverse: boolean;
  readonly limit: number;
  /** Where the next page continues; undefined after the last one. */
  readonly boundary: string | undefined;
  /** Undefined for a count. */
  readonly keys: readonly string[] | undefined;
  readonly count: number;
}

type Histories = ReadonlyMap<string, readonly Operation[]>;

export function findPageProblems(page: ListedPage, histories: Histories): string[] {
  const { by, from, to, isReverse, endedAt } = page;
  const what = `the ${isReverse ? 'reverse ' : ''}page of ${JSON.stringify([from, to])} by ${by} at ${Math.round(endedAt)} ms`;
  return [...problemsOf(page, histories)].map((text) => `${what} ${text}`);
}

/** Listings that fail break no guarantee, so a run must complete some. */
export function findTooFewListings(pages: readonly ListedPage[], minimum: number): string[] {
  const completed = pages.filter(({ boundary }) => boundary === undefined).length;
  return completed >= minimum ? [] : [`only ${completed} listings were completed, fewer than ${minimum}`];
}

function* problemsOf(page: ListedPage, histories: Histories): Generator<string> {
  const { isReverse, boundary, keys, count, limit } = page;
  const [from, to] = isReverse ? [boundary ?? page.from, page.to] : [page.from, boundary ?? page.to];
  if (boundary !== undefined && (from >= to || from < page.from || to > page.to))
    return yield `has the invalid cursor ${JSON.stringify(boundary)}`;
  if (count > limit) yield `exceeds its limit of ${limit}`;
  const spanned = [...histories.keys()].filter((key) => key >= from && key < to);
  const required = spanned.filter((key) => livedThroughout(histories.get(key)!, page));
  const allowed = spanned.filter((key) => canHaveLived(histories.get(key)!, page));
  const [min, max] = [(keys ?? required).length, (keys ?? allowed).length];
  if (count < min || count > max) yield `counts ${count} keys, not ${min} to ${max}`;
  if (keys === undefined) return;
  for (const [i, key] of keys.entries()) {
    if (i > 0 && (isReverse ? key >= keys[i - 1]! : key <= keys[i - 1]!))
      yield `has ${key} after ${keys[i - 1]}`;
    if (key < from || key >= to) yield `has ${key}, which is outside its span`;
    else if (!allowed.includes(key)) yield `has ${key}, which was absent throughout`;
  }
  for (const key of required) if (!keys.includes(key)) yield `misses ${key}, which existed throughout`;
}
