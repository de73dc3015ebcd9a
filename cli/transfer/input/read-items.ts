/** Reads the records of an import file. The format is detected from the first bytes unless the user specifies it. */
import { VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { shellWord } from '../../text/shell-word.ts';
import { UsageError } from '../../usage-error.ts';
import { keepingDigits } from '../exact-json.ts';
import { readLines } from '../line-reader.ts';
import { MalformedLine } from '../malformed-line.ts';
import { ignoredNamesReporter } from '../record-fields.ts';
import { parseObject, parseRecord, type RecordLine } from '../record-line.ts';
import { showsDialect } from './dialect.ts';
import { readEtcdDump } from './etcd-dump.ts';
import type { Item } from './item.ts';
import { type Member, onOneLine, readParts, splitMember } from './json-parts.ts';
import { type KeyedObjects, withoutDuplicates } from './keyed-objects.ts';
import { PeekableStream } from './peekable-stream.ts';
import { isEtcdDump, PEEK_BYTES_MAX, recognize, type Shape, type UnsupportedFormat } from './shape.ts';
import { type GivenColumns, readTable } from './table.ts';
import { asUtf8 } from './text.ts';

export const FORMATS = ['jsonl', 'json', 'csv', 'tsv'] as const;
export type Format = (typeof FORMATS)[number];

export interface ReadOptions {
  /** Undefined to detect the format. */
  readonly format: Format | undefined;
  /** A TextDecoder label. Undefined to detect UTF-8 or UTF-16. */
  readonly encoding: string | undefined;
  /** The columns of a table without a header row. */
  readonly columns: GivenColumns | undefined;
  /** Whether the cells of a table may be quoted. */
  readonly hasQuotes: boolean;
  /** Set if each row or object is stored whole. */
  readonly objects?: KeyedObjects | undefined;
  /** Undefined for standard input. */
  readonly path: string | undefined;
  /** The options that select the node in redis-cli and kvcli, such as `-p 7400`. */
  readonly redisServer: string;
  readonly note: (line: string) => void;
}

export interface Items {
  /** What the item numbers refer to. */
  readonly unit: 'line' | 'record';
  readonly items: AsyncIterable<Item>;
}

/** JSON may encode one byte of a value as six characters (`\u0000`). The rest of a record is small. */
const RECORD_BYTES_MAX = 6 * VALUE_BYTES_MAX + 64 * 1024;

/**
 * Returns the records, or undefined if there are none. Reads the first record eagerly, so that an error in the file as
 * a whole is thrown before anything is stored.
 * @throws UsageError for an unsupported format, with advice on how to import it.
 */
export async function readItems(
  source: AsyncIterable<Uint8Array>,
  options: ReadOptions,
): Promise<Items | undefined> {
  const stream = new PeekableStream(await asUtf8(source, options.encoding));
  const shape = await shapeOf(stream, options);
  if (shape === undefined) {
    options.note('it is empty; check whether the command that produced it failed');
    return undefined;
  }
  const unit = shape === 'lines' || shape === 'table' ? 'line' : 'record';
  const read = itemsOf(stream, shape, options);
  const items = options.objects === undefined ? read : withoutDuplicates(read, unit);
  const first = await items.next();
  return first.done ? undefined : { unit, items: withFirst(first.value, items) };
}

function itemsOf(
  stream: PeekableStream,
  shape: Shape,
  { format, columns, hasQuotes, objects, note }: ReadOptions,
): AsyncGenerator<Item> {
  if (shape === 'lines') return linesOf(stream.all(), jsonParser(note, objects));
  if (shape === 'etcd') return readEtcdDump(stream.all(), { recordBytesMax: RECORD_BYTES_MAX, note });
  if (shape !== 'table') return partsOf(stream.all(), shape, jsonParser(note, objects));
  const options = {
    hasTabs: format === 'tsv',
    hasQuotes,
    columns,
    objects,
    rowBytesMax: RECORD_BYTES_MAX,
    note,
  };
  return readTable(stream.all(), stream.bytes, options);
}

async function* withFirst(first: Item, others: AsyncGenerator<Item>): AsyncGenerator<Item> {
  try {
    yield first;
    yield* others;
  } finally {
    await others.return(undefined);
  }
}

/** Undefined for an empty file. */
async function shapeOf(stream: PeekableStream, options: ReadOptions): Promise<Shape | undefined> {
  const { format, columns, path } = options;
  const text = () => stream.bytes.toString().trimStart();
  while (text() === '' && !isFullyPeeked(stream)) await stream.more();
  if (text() === '' && stream.isEnded) return undefined;
  if (options.objects !== undefined) return shapeOfObjects(stream, options);
  if (format === 'json' || format === 'jsonl') {
    while (isEtcdDump(text()) === undefined && !isFullyPeeked(stream)) await stream.more();
    if (isEtcdDump(text())) return 'etcd';
  }
  if (format === 'jsonl') return 'lines';
  if (format === 'json') return text().startsWith('{') ? 'object' : 'array';
  if (format !== undefined || columns !== undefined) {
    while (!showsDialect(text()) && !isFullyPeeked(stream)) await stream.more();
    return 'table';
  }
  let found = recognize(stream.bytes, isFullyPeeked(stream));
  while (found === undefined) {
    await stream.more();
    found = recognize(stream.bytes, isFullyPeeked(stream));
  }
  if (typeof found === 'object') throw unsupportedFormatError(found, options);
  if (found !== 'unknown') return found;
  throw new UsageError(`${path ?? 'standard input'} is not in a recognized format`, {
    advice: 'see "kvcli import --help" for the supported formats, or specify --format',
  });
}

/** The names of the fields mean nothing here, so only the syntax counts. */
async function shapeOfObjects(stream: PeekableStream, options: ReadOptions): Promise<Shape> {
  const { format, columns } = options;
  while (!isFullyPeeked(stream)) await stream.more();
  const text = stream.bytes.toString().trimStart();
  if (format === 'csv' || format === 'tsv' || columns !== undefined) return 'table';
  if (format === 'jsonl') return 'lines';
  if (/^\[\s*([[{"\]\d]|$)/.test(text)) return 'array';
  // A first line that ends within its object is the beginning of indented JSON.
  if (text.startsWith('{')) return /^[^\n]*[{[,]\s*\n\s*"/.test(text) ? 'records' : 'lines';
  if (format === 'json') return 'array';
  const found = recognize(stream.bytes, true, options.objects!.isHeader);
  if (typeof found === 'object') throw unsupportedFormatError(found, options);
  return found === 'lines' ? 'lines' : 'table';
}

/** Whether the input has ended or the detection limit is reached. */
function isFullyPeeked({ bytes, isEnded }: PeekableStream): boolean {
  return isEnded || bytes.length >= PEEK_BYTES_MAX;
}

export function unsupportedFormatError(
  { description: what, advice: way }: UnsupportedFormat,
  { path, redisServer }: Pick<ReadOptions, 'path' | 'redisServer'>,
): UsageError {
  const advice = way
    .replace('SERVER', () => redisServer)
    .replace('FILE', () => (path === undefined ? 'FILE' : shellWord(path)));
  return new UsageError(`${path ?? 'standard input'} is ${what}`, { advice });
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>, parse: JsonParser): AsyncGenerator<Item> {
  for await (const { number, bytes } of readLines(chunks, RECORD_BYTES_MAX)) {
    if (bytes !== undefined && isBlank(bytes)) continue;
    yield { number, record: parse(bytes), raw: () => bytes };
  }
}

async function* partsOf(
  chunks: AsyncIterable<Uint8Array>,
  shape: 'array' | 'object' | 'records',
  parse: JsonParser,
): AsyncGenerator<Item> {
  for await (const { number, bytes } of readParts(chunks, shape, RECORD_BYTES_MAX)) {
    const member = bytes !== undefined && shape === 'object' ? splitMember(bytes) : undefined;
    const part = member === undefined ? bytes : recordOfMember(member);
    const key = member && Buffer.from(member.name);
    yield { number, key, record: parse(part), raw: () => part && onOneLine(part) };
  }
}

/** `bytes` is undefined if the record was too long. */
type JsonParser = (bytes: Uint8Array | undefined) => RecordLine | MalformedLine;

function jsonParser(note: ReadOptions['note'], objects: KeyedObjects | undefined): JsonParser {
  const reportIgnored = ignoredNamesReporter('field', note);
  return (bytes) => {
    if (bytes === undefined) return new MalformedLine('the record is too long');
    try {
      return objects?.recordOf(parseObject(bytes, keepingDigits)) ?? parseRecord(bytes, reportIgnored);
    } catch (error) {
      if (error instanceof MalformedLine) return error;
      throw error;
    }
  };
}

/** Converts `"user:7":"Ada"` to `{"key":"user:7","value":"Ada"}`. */
function recordOfMember({ quotedName, value }: Member): Uint8Array {
  return Buffer.concat([
    Buffer.from('{"key":'),
    quotedName,
    Buffer.from(',"value":'),
    value,
    Buffer.from('}'),
  ]);
}

function isBlank(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 0x20 || byte === 0x09 || byte === 0x0d);
}
