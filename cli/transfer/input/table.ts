/**
 * Reads records from CSV or TSV. The header row identifies the key, value and expiry columns, and rows above it are
 * skipped. Without a header, the caller supplies the columns.
 */
import { textOf } from '../../text/byte-encoding.ts';
import { shellWord } from '../../text/shell-word.ts';
import { EXPORT_HEADER, formatRow, unescapeFormula } from '../csv-row.ts';
import { type OtherField, objectionToRecord } from '../foreign-record.ts';
import { MalformedLine } from '../malformed-line.ts';
import { fieldOf, ignoredNamesReporter, objectionTo, RECORD_FIELDS } from '../record-fields.ts';
import { ENCODING_ADVICE, type RecordLine, recordOf } from '../record-line.ts';
import { type Dialect, type Row, readRows } from './csv-parser.ts';
import { DELIMITERS, dialectOf } from './dialect.ts';
import { HEADER_ROWS_MAX, isHeaderRow } from './header.ts';
import type { Item } from './item.ts';
import type { KeyedObjects } from './keyed-objects.ts';
import { ObjectColumns } from './object-columns.ts';

/** The value of `--columns`. */
export interface GivenColumns {
  readonly titles: readonly string[];
  /** The separator used in `--columns`. It is also the cell delimiter if the first row contains it and has no tabs. */
  readonly delimiter: string;
}

export interface TableOptions {
  /** Forces tab as the delimiter. */
  readonly hasTabs: boolean;
  readonly hasQuotes: boolean;
  readonly columns: GivenColumns | undefined;
  /** Set if each row is stored whole. */
  readonly objects: KeyedObjects | undefined;
  readonly rowBytesMax: number;
  /** Called if rows or columns are skipped. */
  readonly note: (line: string) => void;
}

/** How databases write a missing expiry. */
const SQL_NULL = /^(null|\\N)$/i;

const TRUNCATED =
  'the last row has no line end, so the export looks truncated; copy it again, or add the line end if the row is complete';

/** Parses `--columns`. */
export function columnsOf(text: string): GivenColumns {
  const delimiter = DELIMITERS.find((each) => text.includes(each)) ?? ',';
  return { titles: text.split(delimiter), delimiter };
}

/** `head` holds the first bytes of the table. @throws Error if the columns do not describe a record. */
export async function* readTable(
  chunks: AsyncIterable<Uint8Array>,
  head: Uint8Array,
  options: TableOptions,
): AsyncGenerator<Item> {
  const { hasTabs, hasQuotes, rowBytesMax, objects, note } = options;
  const isTitles = objects?.isHeader ?? isHeaderRow;
  const columnsFor = (titles: readonly string[]) =>
    objects === undefined ? new Columns(titles.map(fieldOf)) : new ObjectColumns(titles, objects);
  const hints = { hasTabs, hasQuotes, delimiter: options.columns?.delimiter };
  const dialect = dialectOf(Buffer.from(head).toString(), hints, isTitles);
  const given = options.columns === undefined ? undefined : columnsFor(options.columns.titles);
  const rows = withoutBlanks(readRows(chunks, dialect, rowBytesMax));
  try {
    const first = await firstRowOf(rows, { dialect, needsHeader: given === undefined, objects, note });
    if (first === undefined) return;
    const isHeader = isTitles(titlesOf(first));
    const columns = isHeader || given === undefined ? columnsFor(titlesOf(first)) : given;
    ignoredNamesReporter('column', note)(columns.ignored);
    if (!isHeader) yield itemOf(first, columns);
    let mayRepeatHeader = isHeader;
    for await (const row of rows) {
      if (isHeader && row.line === first.line + 1 && isMarkdownRule(row, dialect)) continue;
      if (mayRepeatHeader && first.cells.every((title, i) => row.cells[i] === title)) {
        note(`line ${row.line} repeats the header but is read as a record; import joined files one by one`);
        mayRepeatHeader = false;
      }
      yield itemOf(row, columns);
    }
  } finally {
    await rows.return(undefined);
  }
}

function itemOf(row: Row, columns: Columns | ObjectColumns): Item {
  const { cells, line, problem } = row;
  const shared = { number: line, raw: () => Buffer.from(formatRow(cells), 'latin1'), header: columns.header };
  try {
    if (problem !== undefined) throw new MalformedLine(problem);
    const stray = cells.findIndex((cell, i) => cell !== '' && i >= columns.names.length);
    if (stray !== -1)
      throw new MalformedLine(
        `cell ${stray + 1} is outside the named columns; quote text that contains the delimiter`,
      );
    return { ...shared, record: columns.recordOf(row) };
  } catch (error) {
    if (!(error instanceof MalformedLine)) throw error;
    return { ...shared, record: error };
  }
}

async function* withoutBlanks(rows: AsyncIterable<Row>): AsyncGenerator<Row> {
  for await (const row of rows) if (!row.isBlank) yield row;
}

/** Returns the header row, skipping any caption above it, or the very first row if no header is needed. */
async function firstRowOf(
  rows: AsyncIterator<Row>,
  {
    dialect,
    needsHeader,
    objects,
    note,
  }: { dialect: Dialect; needsHeader: boolean } & Pick<TableOptions, 'objects' | 'note'>,
): Promise<Row | undefined> {
  const above: Row[] = [];
  while (above.length < HEADER_ROWS_MAX) {
    const { done, value: row } = await rows.next();
    if (done) break;
    if (!needsHeader || (objects?.isHeader ?? isHeaderRow)(titlesOf(row))) {
      if (above.some(({ cells }) => !cells[0]!.startsWith('sep=')))
        note(`skipped the rows above the header in line ${row.line}`);
      return row;
    }
    above.push(row);
  }
  if (above.length > 0) throw missingHeaderError(above[0]!, dialect, objects);
  return undefined;
}

function titlesOf({ cells }: Row): string[] {
  return cells.map((cell) => Buffer.from(cell, 'latin1').toString());
}

/** Whether the row is like `|---|---|`. */
function isMarkdownRule({ cells }: Row, { delimiter }: Dialect): boolean {
  return delimiter === '|' && cells.every((cell) => /^(:?-{3,}:?)?$/.test(cell.trim()));
}

function missingHeaderError(row: Row, { delimiter }: Dialect, objects: KeyedObjects | undefined): Error {
  const first = titlesOf(row)
    .map((title) => JSON.stringify(title))
    .join(', ');
  if (objects !== undefined)
    return new Error(
      `missing header with ${objects.shownColumns} (found ${first.slice(0, 100)}); if there is no header, use --columns`,
    );
  const columns = shellWord(['key', 'value'].join(delimiter === '\t' ? ',' : delimiter));
  return new Error(
    `missing header with columns "key" and "value" (found ${first.slice(0, 100)}); ` +
      `rename the columns, store whole rows with --key-column NAME, or if there is no header, use --columns ${columns}`,
  );
}

class Columns {
  /** The names of the columns that are not record fields. An unnamed column is given by its position, as `#1`. */
  readonly ignored: readonly string[];
  /** Ends with the last named column. */
  readonly names: readonly string[];
  /** Whether the columns are those of `kvcli export`, which escapes formulas. */
  readonly #hasEscapedFormulas: boolean;
  readonly header: string;

  /** @throws Error */
  constructor(fields: readonly string[]) {
    if (!isHeaderRow(fields)) throw new Error('the columns must include a key and a value');
    const double = RECORD_FIELDS.find((field) => fields.indexOf(field) !== fields.lastIndexOf(field));
    if (double !== undefined) throw new Error(`duplicate column "${double}"`);
    this.names = fields.slice(0, fields.findLastIndex((field) => field !== '') + 1);
    this.ignored = this.names
      .map((field, i) => field || `#${i + 1}`)
      .filter((name) => !RECORD_FIELDS.includes(name));
    for (const name of this.ignored) {
      const objection = objectionTo(name, 'column');
      if (objection !== undefined) throw new Error(objection);
    }
    this.#hasEscapedFormulas = EXPORT_HEADER.every((title) => fields.includes(title));
    this.header = formatRow(fields);
  }

  /** @throws MalformedLine */
  recordOf(row: Row): RecordLine {
    if (this.#mayBeCut(row)) throw new MalformedLine(TRUNCATED);
    return recordOf(this.#fieldsOf(row.cells));
  }

  /**
   * An export ends every row with a line end. Without one, the row is known to be whole only if it has every cell and a
   * text value, which leaves the last cell empty.
   */
  #mayBeCut({ cells, hasLineEnd }: Row): boolean {
    if (hasLineEnd || this.header !== formatRow(EXPORT_HEADER)) return false;
    return cells.length < EXPORT_HEADER.length || cells[EXPORT_HEADER.indexOf('value')] === '';
  }

  #fieldsOf(cells: readonly string[]): Record<string, unknown> {
    const given = new Map<string, unknown>();
    const others: OtherField[] = [];
    for (const [i, cell] of cells.entries()) {
      const field = this.names[i] ?? '';
      // An empty key or value cell is an empty string. Any other empty cell means that the field is absent.
      if (cell === '' && field !== 'key' && field !== 'value') continue;
      if (RECORD_FIELDS.includes(field)) given.set(field, this.#read(cell, field));
      else others.push([field, cell]);
    }
    for (const field of ['key', 'value'])
      if (given.has(`${field}Base64`) && given.get(field) === '') given.delete(field);
    const fields = Object.fromEntries(given);
    const objection = others.length === 0 ? undefined : objectionToRecord(fields, others);
    if (objection !== undefined) throw new MalformedLine(objection);
    return fields;
  }

  #read(cell: string, field: string): unknown {
    const text = textOf(Buffer.from(cell, 'latin1'));
    if (text === undefined) throw new MalformedLine(`the ${field} is not UTF-8; ${ENCODING_ADVICE}`);
    if (field === 'expiresAt') return SQL_NULL.test(text.trim()) ? null : text.trim() || null;
    return this.#hasEscapedFormulas ? unescapeFormula(text) : text;
  }
}
