/** Recognizes the header row of a table. */
import { fieldOf } from '../record-fields.ts';

/** How many rows to search for the header. Spreadsheets often have captions above it. */
export const HEADER_ROWS_MAX = 20;

/** Whether the cells of a row are the titles of the columns. */
export type HeaderTest = (cells: readonly string[]) => boolean;

/** Whether the cells name both a key and a value column. */
export function isHeaderRow(cells: readonly string[]): boolean {
  const fields = cells.map(fieldOf);
  const names = (name: string) => fields.includes(name) || fields.includes(`${name}Base64`);
  return names('key') && names('value');
}
