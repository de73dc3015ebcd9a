/** Iterates over a hash, set or sorted set with the textual cursor of HSCAN, SSCAN and ZSCAN, which any node can continue. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import type { Reply } from '../../wire/resp/reply-reader.ts';
import { checkNames } from '../options/option-names.ts';
import { integerOr, type ReadOptions } from '../options/options.ts';
import type { CommandArgument } from '../requests/command-request.ts';
import { asBytes, asText, type Converter } from './results.ts';

export interface ElementScanOptions extends ReadOptions {
  /** Only fields or members that match this pattern, in the syntax of Redis's MATCH. */
  readonly match?: BytesLike | undefined;
  /** The number of elements that one request examines: 1 to 10,000. Default: 1000. */
  readonly pageSize?: number | undefined;
}

/** Converts the items of one page. */
export type PageConverter<T> = (items: readonly Reply[]) => T[];

const FIRST_CURSOR = '@';
const LAST_CURSOR = '0';
const PAGE_SIZE_DEFAULT = 1000;
const PAGE_SIZE_MAX = 10_000;

/** @param send runs the command with these arguments after its key. */
export async function* scanElements<T>(
  send: (args: CommandArgument[], options: ReadOptions) => Promise<Reply>,
  convert: PageConverter<T>,
  options: ElementScanOptions,
): AsyncGenerator<T, void, undefined> {
  checkNames(options, 'get', ['match', 'pageSize']);
  const { match, pageSize, ...read } = options;
  const count = integerOr(pageSize, PAGE_SIZE_DEFAULT, 1, PAGE_SIZE_MAX, 'pageSize');
  const filter = match === undefined ? [] : ['MATCH', match];
  for (let cursor: BytesLike = FIRST_CURSOR; ;) {
    const reply: Reply = await send([cursor, 'COUNT', count, ...filter], read);
    const [next, page] = 'items' in reply ? reply.items : [];
    if (next?.type !== 'string' || page?.type !== 'array')
      throw definite('PROTOCOL', 'the node sent a malformed page of elements');
    yield* convert(page.items);
    if (asText(next) === LAST_CURSOR) return;
    cursor = asBytes(next);
  }
}

export function singly<T>(convert: Converter<T>): PageConverter<T> {
  return (items) => items.map(convert);
}

export function inPairs<A, B>(first: Converter<A>, second: Converter<B>): PageConverter<[A, B]> {
  return (items) =>
    Array.from({ length: items.length >> 1 }, (_, i) => [first(items[2 * i]!), second(items[2 * i + 1]!)]);
}

/** ZSCAN sends a score as a string. */
export const asScore: Converter<number> = (reply) => Number(asText(reply).replace('inf', 'Infinity'));
