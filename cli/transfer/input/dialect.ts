/** Detects the delimiter and the padding of a table from its first lines. */
import type { Dialect } from './csv-parser.ts';
import { HEADER_ROWS_MAX, type HeaderTest, isHeaderRow } from './header.ts';

export const DELIMITERS = ['\t', ';', ',', '|'];

/** What the user said about the table. */
export interface DialectHints {
  /** Forces tab as the delimiter. */
  readonly hasTabs: boolean;
  readonly hasQuotes: boolean;
  /** The separator used in `--columns`. */
  readonly delimiter: string | undefined;
}

/** Whether the complete lines of `head` settle the dialect, so that more input cannot change it. */
export function showsDialect(head: string): boolean {
  const lines = linesOf(head.slice(0, Math.max(head.lastIndexOf('\n'), head.lastIndexOf('\r')) + 1));
  return lines.length === HEADER_ROWS_MAX || findHeader(lines, DELIMITERS, isHeaderRow) !== undefined;
}

/** Takes the dialect from the header row, or else from the first row and the hints. */
export function dialectOf(
  head: string,
  { hasTabs, hasQuotes, delimiter }: DialectHints,
  isHeader = isHeaderRow,
): Dialect {
  const lines = linesOf(head);
  const header = findHeader(lines, hasTabs ? ['\t'] : DELIMITERS, isHeader);
  if (header !== undefined) return { delimiter: header.delimiter, hasQuotes, ...paddingOf(header.titles) };
  // Prefer tabs: values often contain commas and semicolons, but rarely tabs.
  const found = ['\t', delimiter ?? ';', ...DELIMITERS].find((each) => lines[0]?.includes(each));
  return { delimiter: hasTabs ? '\t' : (found ?? ','), hasQuotes, trimsStart: false, trimsEnd: false };
}

/** The lines that may be the header. */
function linesOf(head: string): string[] {
  return head
    .split(/[\r\n]+/)
    .filter((line) => /[^\s,;|"]/.test(line))
    .slice(0, HEADER_ROWS_MAX);
}

/** The earliest line wins, because a value further down may look like a header with another delimiter. */
function findHeader(
  lines: readonly string[],
  delimiters: readonly string[],
  isHeader: HeaderTest,
): { delimiter: string; titles: string[] } | undefined {
  return lines
    .flatMap((line) => delimiters.map((delimiter) => ({ delimiter, titles: line.split(delimiter) })))
    .find(({ titles }) => isHeader(titles));
}

/** Cells are padded on the side on which the header pads all its delimiters: `key, value` or `key | value`. */
function paddingOf(titles: readonly string[]): Pick<Dialect, 'trimsStart' | 'trimsEnd'> {
  const named = titles.filter((title) => title.trim() !== '');
  return {
    trimsStart: named.slice(1).every((title) => title.startsWith(' ')),
    trimsEnd: named.slice(0, -1).every((title) => title.endsWith(' ')),
  };
}
