/**
 * HSCAN, SSCAN and ZSCAN. A *textual* cursor is `@` and, in base64url, a lower bound of the names that remain. It is exact under
 * any edits, and any node can continue it.
 *
 * A numeric cursor starts from the beginning, and returns everything at once unless the collection is very large, or COUNT applies. The Redis
 * gateway translates the textual cursors of such a scan to numbers and back (`service/execution/scan-handles.ts`).
 */

import { definite, errorFor } from '../../base/errors.ts';
import { Glob } from '../../base/glob.ts';
import { WHOLE_SCAN_BYTES_MAX, WHOLE_SCAN_ELEMENTS_MAX } from '../../base/limits.ts';
import { spend } from '../../base/work-meter.ts';
import type { NamedEditor } from '../../collections/editor.ts';
import { separatorBetween } from '../../collections/tree/shape.ts';
import { badArgument, integer, keyword, type Ranks, syntaxError } from './arguments.ts';
import type { Reply } from './reply.ts';
import type { Workspace } from './workspace.ts';

export const SCAN_SYNTAX = 'key cursor [MATCH pattern] [COUNT count]';

const TEXTUAL = '@';
const LAST_CURSOR = '0';
const COUNT_DEFAULT = 10;
/** A page ends before its COUNT at about this size. */
const PAGE_BYTES_MAX = 1024 * 1024;
const PATTERN_BYTES_MAX = 8192;
const ELEMENT_STEPS = 20;

/** The strings of its reply. The first is its name, to which the pattern applies. */
type Element = readonly string[];
/** Returns the elements with these ranks by name, or all of them in Redis's order. */
type Read<T> = (editor: T, ranks?: Ranks) => Element[];

/**
 * The steps are in the order in which Redis reports their errors. It ignores the options if the key is absent.
 * @param args the cursor and the options.
 */
export function scan<T extends NamedEditor>(
  args: readonly string[],
  { obeysCount, isSorted }: Workspace,
  open: () => T,
  read: Read<T>,
): Reply {
  const bound = boundOf(args[0]!);
  const editor = open();
  if (editor.size === 0) return [LAST_CURSOR, []];
  const { glob, count, hasValues } = parseOptions(args, editor.type === 'hash');
  const matchesIn = (elements: Element[]): Element[] => {
    spend(elements.length * ELEMENT_STEPS);
    return glob ? elements.filter(([name]) => glob.matches(Buffer.from(name!, 'latin1'))) : elements;
  };
  const replyOf = (cursor: string, shown: Element[]): Reply => [
    cursor,
    hasValues ? shown.flat() : shown.map(([name]) => name),
  ];
  const fits = bound === undefined && (!editor.isPaged || editor.bytes <= WHOLE_SCAN_BYTES_MAX);
  const wholeMax = obeysCount && count !== undefined ? WHOLE_SCAN_ELEMENTS_MAX : Number.POSITIVE_INFINITY;
  if (fits && (glob !== undefined || editor.size <= wholeMax)) {
    const matches = matchesIn(read(editor, isSorted ? [0, editor.rankCount] : undefined));
    if (matches.length <= wholeMax) return replyOf(LAST_CURSOR, matches);
  }
  const [cursor, elements] = readPage(editor, read, { bound: bound ?? '', count: count ?? COUNT_DEFAULT });
  return replyOf(cursor, matchesIn(elements));
}

export function isScan({ name }: { readonly name: string }): boolean {
  return name === 'hscan' || name === 'sscan' || name === 'zscan';
}

export function isTextualCursor(cursor: Uint8Array | undefined): boolean {
  return cursor?.[0] === TEXTUAL.charCodeAt(0);
}

function readPage<T extends NamedEditor>(
  editor: T,
  read: Read<T>,
  { bound, count }: { readonly bound: string; readonly count: number },
): [cursor: string, elements: Element[]] {
  const from = editor.countNamesBelow(bound);
  const to = Math.min(from + count, editor.endWithin(from, PAGE_BYTES_MAX));
  const elements = read(editor, [from, to + 1]);
  if (to >= editor.rankCount) return [LAST_CURSOR, elements];
  // The elements lack the hidden fields of a hash.
  const nameAt = (rank: number) =>
    elements.length > to - from ? elements[rank - from]![0]! : editor.nameAt(rank);
  const next = nameAt(to);
  const nextBound = separatorBetween(nameAt(to - 1), next);
  if (elements.at(-1)?.[0] === next) elements.pop();
  return [TEXTUAL + Buffer.from(nextBound, 'latin1').toString('base64url'), elements];
}

/** Undefined for a numeric cursor. */
function boundOf(cursor: string): string | undefined {
  if (isNumeric(cursor)) return undefined;
  const bound = Buffer.from(cursor.slice(1), 'base64url');
  if (cursor !== TEXTUAL + bound.toString('base64url')) throw errorFor('invalidCursor');
  return bound.toString('latin1');
}

/** As C's `strtoul` reads it. */
function isNumeric(text: string): boolean {
  const digits = /^[+-]?(\d{1,20})$/.exec(text)?.[1];
  return text === '' || (digits !== undefined && BigInt(digits) < 2n ** 64n);
}

function parseOptions(args: readonly string[], isHash: boolean) {
  let [pattern, hasValues] = ['*', true];
  let count: number | undefined;
  for (let i = 1; i < args.length; i++) {
    const option = keyword(args[i]);
    if (option === 'NOVALUES') {
      if (!isHash) throw badArgument('NOVALUES option can only be used in HSCAN');
      hasValues = false;
      continue;
    }
    const value = args[++i];
    if (value === undefined) throw syntaxError();
    if (option === 'MATCH') pattern = value;
    else if (option === 'COUNT' && integer(value) >= 1) count = integer(value);
    else throw syntaxError();
  }
  if (pattern.length > PATTERN_BYTES_MAX)
    throw definite('TOO_LARGE', `a pattern may have at most ${PATTERN_BYTES_MAX} bytes`);
  return { glob: pattern === '*' ? undefined : new Glob(Buffer.from(pattern, 'latin1')), count, hasValues };
}
