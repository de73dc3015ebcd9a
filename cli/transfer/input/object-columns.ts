/** The columns of a table whose rows are stored whole, as JSON objects. Every cell is text, so `007` stays `"007"`. */
import { textOf } from '../../text/byte-encoding.ts';
import { formatRow } from '../csv-row.ts';
import { MalformedLine } from '../malformed-line.ts';
import { quoted } from '../record-fields.ts';
import { ENCODING_ADVICE, type RecordLine } from '../record-line.ts';
import type { Row } from './csv-parser.ts';
import type { KeyedObjects } from './keyed-objects.ts';

export class ObjectColumns {
  /** The positions of the unnamed columns, such as `#1`. */
  readonly ignored: readonly string[];
  readonly header: string;
  /** Ends with the last named column. */
  readonly names: readonly string[];
  readonly #objects: KeyedObjects;

  /** @throws Error */
  constructor(titles: readonly string[], objects: KeyedObjects) {
    const names = titles.map((title) => title.trim());
    if (names.some((name) => name.includes('\ufffd')))
      throw new Error(`the header is not UTF-8; ${ENCODING_ADVICE}`);
    if (!objects.isHeader(names)) throw new Error(`the columns must include ${objects.shownColumns}`);
    const double = [...Map.groupBy(names, (name) => name)].find(
      ([name, all]) => name !== '' && all.length > 1,
    );
    if (double !== undefined) throw new Error(`duplicate column ${quoted(double[0])}`);
    this.names = names.slice(0, names.findLastIndex((name) => name !== '') + 1);
    this.ignored = this.names.flatMap((name, i) => (name === '' ? [`#${i + 1}`] : []));
    this.header = formatRow(this.names);
    this.#objects = objects;
  }

  /** A spreadsheet may omit the empty cells at the end of a row. @throws MalformedLine */
  recordOf({ cells, hasLineEnd }: Row): RecordLine {
    if (cells.length < this.names.length && (cells.length === 1 || !hasLineEnd))
      throw new MalformedLine(
        `the row has ${cells.length} of ${this.names.length} cells, so it looks like a footer, or is truncated`,
      );
    const fields = this.names.flatMap((name, i) => {
      if (name === '') return [];
      const text = textOf(Buffer.from(cells[i] ?? '', 'latin1'));
      if (text === undefined) throw new MalformedLine(`${quoted(name)} is not UTF-8; ${ENCODING_ADVICE}`);
      return [[name, text] as const];
    });
    return this.#objects.recordOf(Object.fromEntries(fields));
  }
}
