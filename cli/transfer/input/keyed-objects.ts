/**
 * `--key-column`: stores each row or object whole, as JSON, under a key from some of its fields. No field has a meaning to the
 * import, so one that is named `value` or `ttl` is data like any other.
 */
import { KvError } from '../../../src/base/errors.ts';
import { KeyCodec, type KeyPart } from '../../../src/client/views/key-codec.ts';
import { shortKey } from '../../text/byte-encoding.ts';
import { UsageError } from '../../usage-error.ts';
import { digitsOf, jsonText } from '../exact-json.ts';
import { MalformedLine } from '../malformed-line.ts';
import { lettersOf, quoted } from '../record-fields.ts';
import { type RecordLine, recordOf } from '../record-line.ts';
import type { Item } from './item.ts';

interface KeyColumn {
  readonly name: string;
  /** By default, a JSON number is a number, and any text is a string. */
  readonly type: 'string' | 'number' | undefined;
}

const INTEGER = /^-?\d+$/;

export class KeyedObjects {
  /** Such as `"user" and "id"`. */
  readonly shownColumns: string;
  readonly #columns: readonly KeyColumn[];
  readonly #codec: KeyCodec | undefined;
  /** Called for the first key of a view, whose types decide whether an application finds it. */
  #note: ((line: string) => void) | undefined;

  /** @param columns such as `user,id:number`. @throws UsageError */
  constructor(columns: string, view: string | undefined, note: (line: string) => void) {
    this.#columns = columns.split(',').map((text) => {
      const [, name = '', type] = /^\s*(.*?)(?::(string|number))?\s*$/s.exec(text)!;
      if (name === '') throw new UsageError('--key-column needs names, such as id or user,id:number');
      return { name, type: type as KeyColumn['type'] };
    });
    this.shownColumns = this.#columns.map(({ name }) => quoted(name)).join(' and ');
    this.#note = note;
    try {
      this.#codec = view === undefined ? undefined : new KeyCodec(view, undefined);
    } catch (error) {
      throw error instanceof KvError ? new UsageError(error.message) : error;
    }
  }

  /** Whether the cells of a row name all key columns. */
  readonly isHeader = (cells: readonly string[]): boolean => {
    const titles = cells.map((cell) => cell.trim().replace(/^"(.*)"$/, '$1'));
    return this.#columns.every(({ name }) => titles.some((title) => lettersOf(title) === lettersOf(name)));
  };

  /** @param fields with the numbers of `keepingDigits`. @throws MalformedLine */
  recordOf(fields: Readonly<Record<string, unknown>>): RecordLine {
    const parts = this.#columns.map((column) => this.#partOf(fields, column));
    const key = this.#codec?.encode(parts) ?? parts.join(':');
    const record = recordOf({ key, value: jsonText(fields) });
    if (this.#codec !== undefined)
      this.#note?.(`the view's first key is ${JSON.stringify(parts).slice(0, 200)}`);
    this.#note = undefined;
    return record;
  }

  #partOf(fields: Readonly<Record<string, unknown>>, { name, type }: KeyColumn): KeyPart {
    const value = fields[nameIn(fields, name)];
    const digits = digitsOf(value);
    const text = digits ?? value ?? '';
    const column = `the key column ${quoted(name)}`;
    if (typeof text !== 'string') throw new MalformedLine(`${column} is neither text nor a number`);
    if (text.trim() === '') throw new MalformedLine(`${column} is empty`);
    if (!text.isWellFormed()) throw new MalformedLine(`${column} contains a lone surrogate`);
    const isNumber =
      type === undefined ? digits !== undefined && this.#codec !== undefined : type === 'number';
    if (!isNumber) return text;
    if (INTEGER.test(text.trim()) && Number.isSafeInteger(Number(text))) return Number(text);
    throw new MalformedLine(
      `${column} is ${quoted(text)}, which is not a safe integer; to use it as text, name it as ${name}:string`,
    );
  }
}

/** Names match in any case and with `_`, `-` or spaces, unless one matches exactly. */
function nameIn(fields: object, name: string): string {
  if (Object.hasOwn(fields, name)) return name;
  const names = Object.keys(fields);
  const [found, other] = names.filter((each) => lettersOf(each) === lettersOf(name));
  if (found === undefined)
    throw new MalformedLine(
      `missing the key column ${quoted(name)} (found ${names.map(quoted).join(', ').slice(0, 100) || 'none'})`,
    );
  if (other === undefined) return found;
  throw new MalformedLine(`the key column ${quoted(name)} may be ${quoted(found)} or ${quoted(other)}`);
}

/**
 * Rejects each record whose key an earlier one has, which it would overwrite. The keys are in a temporary database, which moves to
 * `$TMPDIR` once it outgrows its cache.
 */
export async function* withoutDuplicates(items: AsyncGenerator<Item>, unit: string): AsyncGenerator<Item> {
  const { DatabaseSync } = await import('node:sqlite');
  const seen = new DatabaseSync('');
  try {
    seen.exec(
      'PRAGMA journal_mode = OFF; PRAGMA cache_size = -32768; CREATE TABLE seen (key BLOB PRIMARY KEY, number INTEGER) WITHOUT ROWID; BEGIN',
    );
    const add = seen.prepare('INSERT OR IGNORE INTO seen VALUES (?, ?)');
    const find = seen.prepare('SELECT number FROM seen WHERE key = ?');
    for await (const item of items) {
      const { record, number } = item;
      if (record instanceof MalformedLine || add.run(record.key, number).changes > 0) yield item;
      else {
        const problem = `the key ${shortKey(record.key)} repeats that of ${unit} ${find.get(record.key)!.number}`;
        yield { ...item, record: new MalformedLine(problem) };
      }
    }
  } finally {
    seen.close();
  }
}
