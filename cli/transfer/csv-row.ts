/**
 * Formats records as CSV or TSV rows (RFC 4180). Text that a spreadsheet would evaluate as a formula is prefixed with an
 * apostrophe, which an import with the same columns removes. Bytes that are not UTF-8 go in the base64 columns.
 */
import { assert } from '../../src/base/errors.ts';
import { textOf } from '../../src/base/text-bytes.ts';
import { isCollection } from '../../src/collections/collection.ts';
import type { RecordLine } from './record-line.ts';

export const EXPORT_HEADER = ['key', 'value', 'expiresAt', 'keyBase64', 'valueBase64'] as const;

/** Also matches after leading apostrophes, so that escaping is reversible. Negative numbers are harmless. */
const FORMULA = /^'*([=+@\t\r]|-(?!\d+(\.\d+)?$))/;

/** Formats a row, without the line terminator. */
export function formatRow(cells: readonly string[], delimiter = ','): string {
  return cells
    .map((cell) => (/[",;\t\r\n]|^\s|\s$/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell))
    .join(delimiter);
}

/** Formats a record in the columns of {@link EXPORT_HEADER}. */
export function formatRecordRow({ key, value: bytes, expiresAtMs }: RecordLine, delimiter: string): string {
  assert(!isCollection(bytes), 'a table holds only strings');
  const [keyText, valueText] = [textOf(key), textOf(bytes)];
  return formatRow(
    [
      escapeFormula(keyText ?? ''),
      escapeFormula(valueText ?? ''),
      expiresAtMs === null ? '' : new Date(expiresAtMs).toISOString(),
      keyText === undefined ? key.toBase64() : '',
      valueText === undefined ? bytes.toBase64() : '',
    ],
    delimiter,
  );
}

/** Prefixes an apostrophe if a spreadsheet would evaluate the text. */
export function escapeFormula(text: string): string {
  return FORMULA.test(text) ? `'${text}` : text;
}

/** The inverse of {@link escapeFormula}. */
export function unescapeFormula(cell: string): string {
  return cell.startsWith("'") && FORMULA.test(cell) ? cell.slice(1) : cell;
}
