/**
 * Splits a CSV or TSV stream into rows, holding one row in memory. It follows RFC 4180, with these additions:
 *
 * - A line ends with CRLF, LF or CR.
 * - A quote is special only at the start of a cell, so `27" screen` and `{"dark":true}` are plain text.
 * - A row whose quoting is ambiguous is returned with its problem, and the rows after it are still read.
 *
 * csv-parse 7 does not fit: `relax_quotes` makes a row `b,c"` of the end of `a,"say "hi" to⏎b,c"`, `skip_records_with_error`
 * drops every row after `c,"Yes" she said`, and `trim`, which `"b " | " 2"` needs, reads `_id, /x` as `id,x` in latin1.
 */
import { BoundedBuffer } from '../line-reader.ts';

export interface Row {
  /** The cells in latin1, one character per byte. A cell with a problem keeps its quotes. */
  readonly cells: readonly string[];
  /** The 1-based line on which the row ends. */
  readonly line: number;
  /** Whether the row has only empty cells and unquoted white space. */
  readonly isBlank: boolean;
  /** False for a last row that the input ends in. */
  readonly hasLineEnd: boolean;
  /** Why the cells cannot be trusted. */
  readonly problem: string | undefined;
}

export interface Dialect {
  /** One ASCII character. */
  readonly delimiter: string;
  /** Whether cells may be quoted. */
  readonly hasQuotes: boolean;
  /** Whether spaces and tabs at the start of a cell are padding. */
  readonly trimsStart: boolean;
  /** Whether spaces and tabs at the end of an unquoted cell are padding. */
  readonly trimsEnd: boolean;
}

const TAB = 0x09;
const LF = 0x0a;
const CR = 0x0d;
const SPACE = 0x20;
const QUOTE = 0x22;

const NO_QUOTES_ADVICE = 'or use --no-quotes if quotes are ordinary text in this file';
const TEXT_AFTER_QUOTE = `text after a closing quote; write a quote inside a quoted cell as two quotes, ${NO_QUOTES_ADVICE}`;
const SPACE_BEFORE_QUOTE = `space before an opening quote; remove the space, ${NO_QUOTES_ADVICE}`;

/**
 * The position within a cell:
 * - `start`: nothing but white space so far.
 * - `plain`: in an unquoted cell.
 * - `quoted`: between quotes.
 * - `quote`: after a quote that either closes the cell or is the first of a pair.
 * - `closed`: in white space after the closing quote.
 * - `broken`: in a quoted cell that went on after its closing quote.
 */
type State = 'start' | 'plain' | 'quoted' | 'quote' | 'closed' | 'broken';

/** @throws Error if a row does not end, after yielding every row before it. */
export async function* readRows(
  chunks: AsyncIterable<Uint8Array>,
  dialect: Dialect,
  rowBytesMax: number,
): AsyncGenerator<Row> {
  const cutter = new RowCutter(dialect, rowBytesMax);
  for await (const chunk of chunks) yield* cutter.cut(chunk);
  yield* cutter.end();
}

class RowCutter {
  readonly #dialect: Dialect;
  readonly #delimiter: number;
  readonly #rowBytesMax: number;
  readonly #cell: BoundedBuffer;
  #state: State = 'start';
  /** Whether a broken cell has had an odd number of quotes. */
  #isUnbalanced = false;
  #previous = 0;
  #line = 1;
  #firstLine = 1;
  #rowBytes = 0;
  #cells: string[] = [];
  #isBlank = true;
  #problem: string | undefined;

  constructor(dialect: Dialect, rowBytesMax: number) {
    this.#dialect = dialect;
    this.#delimiter = dialect.delimiter.charCodeAt(0);
    this.#rowBytesMax = rowBytesMax;
    this.#cell = new BoundedBuffer(rowBytesMax);
  }

  *cut(chunk: Uint8Array): Generator<Row> {
    let from = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at]!;
      const isLineEnd = byte === CR || byte === LF;
      const completesCrlf = byte === LF && this.#previous === CR;
      if (completesCrlf && this.#rowBytes === 0) from = at + 1;
      else if ((isLineEnd || byte === this.#delimiter) && this.#mayEndCell()) {
        this.#cell.add(chunk.subarray(from, at));
        from = at + 1;
        this.#endCell();
        if (isLineEnd) yield this.#takeRow(true);
        else this.#countByte();
      } else {
        this.#countByte();
        this.#onCellByte(byte);
      }
      if (isLineEnd && !completesCrlf) this.#line += 1;
      this.#previous = byte;
    }
    this.#cell.add(chunk.subarray(from));
  }

  *end(): Generator<Row> {
    if (!this.#mayEndCell())
      throw new Error(`line ${this.#firstLine}: unclosed quote; close it, ${NO_QUOTES_ADVICE}`);
    if (this.#rowBytes === 0) return;
    this.#endCell();
    yield this.#takeRow(false);
  }

  #countByte(): void {
    this.#rowBytes += 1;
    if (this.#rowBytes > this.#rowBytesMax)
      throw new Error(`line ${this.#firstLine}: the row is too long; check for an unclosed quote`);
  }

  /**
   * A broken cell ends where its writer most likely ended it: after a quote, as in `"27" screen"`, or outside a pair of
   * quotes, as in `"Yes" she said`. That keeps the lines of a multi-line value from being read as rows.
   */
  #mayEndCell(): boolean {
    if (this.#state === 'broken') return !this.#isUnbalanced || this.#previous === QUOTE;
    return this.#state !== 'quoted';
  }

  #onCellByte(byte: number): void {
    switch (this.#state) {
      case 'start':
        if (byte === QUOTE && this.#dialect.hasQuotes) this.#state = 'quoted';
        else if (!isPadding(byte)) this.#state = 'plain';
        break;
      case 'quoted':
        if (byte === QUOTE) this.#state = 'quote';
        break;
      case 'quote':
      case 'closed':
        if (byte === QUOTE && this.#state === 'quote') this.#state = 'quoted';
        else this.#state = isPadding(byte) ? 'closed' : 'broken';
        this.#isUnbalanced = byte === QUOTE;
        break;
      case 'broken':
        if (byte === QUOTE) this.#isUnbalanced = !this.#isUnbalanced;
        break;
    }
  }

  #endCell(): void {
    const { buffer, byteOffset, length } = this.#cell.take()!;
    const cell = this.#contentOf(Buffer.from(buffer, byteOffset, length).toString('latin1'));
    this.#cells.push(cell);
    if (this.#state !== 'start' && cell !== '') this.#isBlank = false;
    this.#state = 'start';
  }

  /** Removes the padding and quotes of the current cell, or records why that is not possible. */
  #contentOf(text: string): string {
    if (this.#state === 'start' || this.#state === 'plain') return withoutPadding(text, this.#dialect);
    const opening = text.indexOf('"');
    if (this.#state === 'broken') this.#problem ??= TEXT_AFTER_QUOTE;
    else if (opening > 0 && !this.#dialect.trimsStart) this.#problem ??= SPACE_BEFORE_QUOTE;
    else return text.slice(opening + 1, text.lastIndexOf('"')).replaceAll('""', '"');
    return text;
  }

  #takeRow(hasLineEnd: boolean): Row {
    const line = this.#line;
    const start = this.#firstLine < line ? `in the row that starts on line ${this.#firstLine}: ` : '';
    const problem = this.#problem === undefined ? undefined : start + this.#problem;
    const row = { cells: this.#cells, line, isBlank: this.#isBlank, hasLineEnd, problem };
    this.#firstLine = line + 1;
    this.#rowBytes = 0;
    this.#cells = [];
    this.#isBlank = true;
    this.#problem = undefined;
    return row;
  }
}

/** `String.trim` would also remove 0xA0, which is part of many UTF-8 characters. */
function withoutPadding(text: string, { trimsStart, trimsEnd }: Dialect): string {
  let [from, to] = [0, text.length];
  while (trimsStart && from < to && isPadding(text.charCodeAt(from))) from += 1;
  while (trimsEnd && from < to && isPadding(text.charCodeAt(to - 1))) to -= 1;
  return text.slice(from, to);
}

function isPadding(byte: number): boolean {
  return byte === SPACE || byte === TAB;
}
