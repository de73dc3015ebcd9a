/**
 * `--output csv`: converts a command's JSON output to CSV rows. Records are streamed with the export header, so that
 * they can be imported. Other output is small, so it is buffered and its header is the union of all field names.
 */

import { EXPORT_HEADER, escapeFormula, formatRow } from '../transfer/csv-row.ts';
import { UsageError } from '../usage-error.ts';
import type { Output } from './output.ts';

/** Keys listed without values get no value column, so that an import cannot store them as empty values. */
const KEY_HEADER = EXPORT_HEADER.filter((title) => !title.startsWith('value'));

type Fields = Readonly<Record<string, unknown>>;

/** Wraps the output of a command that writes JSON. The caller must call {@link end} after the command. */
export class CsvOutput implements Output {
  readonly isTerminal = false;
  readonly #output: Output;
  readonly #waiting: Fields[] = [];
  #hasHeader = false;

  constructor(output: Output) {
    this.#output = output;
  }

  get isErrorTerminal(): boolean {
    return this.#output.isErrorTerminal;
  }

  get columns(): number {
    return this.#output.columns;
  }

  get colour(): Output['colour'] {
    return this.#output.colour;
  }

  get errorColour(): Output['colour'] {
    return this.#output.errorColour;
  }

  get errorStream(): Output['errorStream'] {
    return this.#output.errorStream;
  }

  note(line: string): void {
    this.#output.note(line);
  }

  /** @param data complete JSON lines. */
  async write(data: string | Uint8Array): Promise<void> {
    const lines = Buffer.from(data as string)
      .toString()
      .split('\n')
      .slice(0, -1);
    const rows = lines.flatMap((line) => rowsOf(withoutType(JSON.parse(line))));
    // Skip missing keys, which would look like empty values. The exit code reports them.
    const records = rows.filter((row) => isRecord(row) && row.value !== null);
    this.#waiting.push(...rows.filter((row) => !isRecord(row)));
    const hasValues = records.some((row) => 'value' in row || 'valueBase64' in row);
    if (records.length > 0) await this.#writeRows(hasValues ? EXPORT_HEADER : KEY_HEADER, records);
  }

  async end(): Promise<void> {
    const header = [...new Set(this.#waiting.flatMap((row) => Object.keys(row)))];
    if (header.length > 0) await this.#writeRows(header, this.#waiting);
  }

  #writeRows(header: readonly string[], rows: readonly Fields[]): Promise<void> {
    const head = this.#hasHeader ? [] : [formatRow(header)];
    this.#hasHeader = true;
    const cells = rows.map((row) => formatRow(header.map((title) => cellOf(row[title]))));
    return this.#output.write([...head, ...cells].map((line) => `${line}\n`).join(''));
  }
}

/** Records have no column for a type. @throws UsageError for the value of a collection, which an import would store as text. */
function withoutType(value: unknown): unknown {
  const { type, part, fieldExpiresAt: _, ...record } = Object(value) as Fields;
  if (type === undefined || !isRecord(record)) return value;
  if (part === undefined && !('value' in record || 'valueBase64' in record)) return record;
  const key = JSON.stringify(record.key ?? record.keyBase64);
  throw new UsageError(`a table holds only strings, but ${key} is a ${type}`, { advice: 'use --json' });
}

/** One row per JSON value, or one per element of its `members`, `owners` or `events` list. */
function rowsOf(value: unknown): Fields[] {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return [{ value }];
  const { members, owners, events } = value as Fields;
  const list = [members, owners, events].find(Array.isArray) as Fields[] | undefined;
  return (list ?? [value as Fields]).map((row) => flat(row));
}

/** Flattens `{ requests: { reads: 1 } }` to `{ 'requests.reads': 1 }`. */
function flat(fields: Fields, prefix = ''): Fields {
  const entries = Object.entries(fields).flatMap(([name, value]) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.entries(flat(value as Fields, `${prefix}${name}.`))
      : [[`${prefix}${name}`, value] as const],
  );
  return Object.fromEntries(entries);
}

function isRecord(row: Fields): boolean {
  return Object.keys(row).every((name) => (EXPORT_HEADER as readonly string[]).includes(name));
}

function cellOf(value: unknown): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'string'
    ? escapeFormula(value)
    : typeof value === 'object'
      ? JSON.stringify(value)
      : String(value);
}
