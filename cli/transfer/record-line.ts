/**
 * The export format, with one JSON record per line:
 *
 *     {"key":"user:7","value":"Ada"}
 *     {"key":"session:1","value":"x","expiresAt":1900000000000}
 *     {"keyBase64":"/wA=","valueBase64":"iVBORw=="}
 *     {"key":"tags","type":"set","value":["a","b"]}
 *     {"key":"seen","type":"hash","value":{"a":"1","b":"2"},"fieldExpiresAt":{"a":1900000000000}}
 *     {"key":"user:7","db":1,"type":"string","value":"Grace"}
 *
 * `key` and `value` are text. Bytes that are not UTF-8 use `keyBase64` or `valueBase64` instead. `expiresAt` is Unix
 * time in milliseconds, and is omitted if the record does not expire; the parser also accepts `null` and an ISO date
 * with a time zone. It also accepts an object as a string's `value`. Every record round-trips exactly.
 *
 * A collection that exceeds a reply takes several consecutive records. Their elements are nested in `part`, so that an older
 * kvcli rejects them instead of storing each part as the whole:
 *
 *     {"key":"tags","type":"set","part":{"offset":0,"total":3,"value":["a","b"]}}
 *     {"key":"tags","type":"set","part":{"offset":2,"total":3,"value":["c"]}}
 *
 * `fieldExpiresAt` stays outside `part`, where an older kvcli rejects it as an unknown expiry instead of ignoring it.
 *
 * Files from other programs have fields named `type` and `db` too, which mean something else. So `type` counts only beside
 * a collection's array or object or beside a `db`, and `db` only beside such a `type`.
 */
import { DATABASE_COUNT } from '../../src/base/databases.ts';
import { messageOf } from '../../src/base/errors.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { formatCount } from '../../src/base/quantity.ts';
import {
  type Collection,
  type CollectionType,
  isCollection,
  typeOf,
  VALUE_TYPES,
  type Value,
  type ValueType,
} from '../../src/collections/collection.ts';
import { collectionFromJson, valueJson } from '../../src/collections/json.ts';
import { fragmentFromJson } from '../../src/collections/stream/from-json.ts';
import { fromBase64, jsonBytes, showJson, textOf, utf8Of } from '../text/byte-encoding.ts';
import { digitsOf, jsonText, keepingDigits } from './exact-json.ts';
import { parseExpiry, parseFieldExpiries } from './expiry.ts';
import { type OtherField, objectionToRecord } from './foreign-record.ts';
import { type AnyValue, rowCount, SpooledCollection } from './large/spooled-collection.ts';
import { MalformedLine } from './malformed-line.ts';
import { fieldOf, lettersOf, objectionTo, quoted, RECORD_FIELDS } from './record-fields.ts';

export interface RecordLine {
  readonly key: Uint8Array;
  readonly value: Value;
  /** Absent for the default database. */
  readonly db?: number;
  /** Unix time in milliseconds, or null for no expiry. */
  readonly expiresAtMs: number | null;
  /** The value has only the elements from `offset` on, of a collection with `total` elements. Of a stream, all rows count. */
  readonly part?: { readonly offset: number; readonly total: number };
}

export type WholeRecord = Omit<RecordLine, 'value' | 'part'> & { readonly value: AnyValue };

/** The `type` and `db` of a record. */
interface Typing {
  readonly type: ValueType;
  readonly db?: number;
}

type Fields = Readonly<Record<string, unknown>>;
type OnIgnored = (names: readonly string[]) => void;

export const ENCODING_ADVICE = 'specify the encoding, such as --encoding windows-1252';

export function* splitRecord({ value, ...record }: WholeRecord): Generator<RecordLine> {
  if (!(value instanceof SpooledCollection)) return yield { ...record, value };
  const total = rowCount(value);
  let offset = 0;
  for (const slice of value.slices()) {
    yield { ...record, value: slice, part: { offset, total } };
    offset += rowCount(slice);
  }
}

/** Formats a record, without a trailing newline. */
export function formatRecord(record: RecordLine): string {
  return showJson(recordJson(record));
}

export function recordJson({ key, value, db, expiresAtMs, part }: RecordLine): object {
  const database = db ? { db, type: typeOf(value) } : {};
  const expiry = expiresAtMs === null ? {} : { expiresAt: expiresAtMs };
  const contents = part === undefined ? valueJson(value) : partJson(value, part);
  return { ...jsonBytes('key', key), ...database, ...contents, ...expiry };
}

function partJson(value: Value, part: RecordLine['part']): object {
  const { type, fieldExpiresAt, ...elements }: Fields = { ...valueJson(value) };
  return { type, part: { ...part, ...elements }, ...(fieldExpiresAt !== undefined && { fieldExpiresAt }) };
}

/**
 * @param onIgnored receives the names of the other fields of a valid record, if it has any.
 * @throws MalformedLine
 */
export function parseRecord(line: Uint8Array, onIgnored?: OnIgnored): RecordLine {
  const given = parseObject(line);
  return hasPart(given) ? parsePart(given, onIgnored) : parseFields(withObjectAsText(given, line), onIgnored);
}

/** An object as the `value` is stored as its JSON, unless `type` names a collection. */
function withObjectAsText(given: Fields, line: Uint8Array): Fields {
  if (typeof given.value === 'string') return given;
  const name = Object.keys(given).find((each) => fieldOf(each) === 'value');
  if (name === undefined || kindOf(given[name]) !== 'an object') return given;
  if ((typingOf(given, { value: given[name] })?.type ?? 'string') !== 'string') return given;
  return { ...given, [name]: jsonText(parseObject(line, keepingDigits)[name]) };
}

/** Beside a value, `part` is a field of another program. */
function hasPart(given: Fields): boolean {
  if (typeof given.part !== 'object' || given.part === null) return false;
  return !Object.keys(given).some((name) => ['value', 'valueBase64'].includes(fieldOf(name)));
}

function parsePart({ part, ...given }: Fields, onIgnored?: OnIgnored): RecordLine {
  const { offset, total, value, valueBase64, ...others } = part as Fields;
  const expiry = Object.keys(others).find((name) => objectionTo(name, 'field'));
  if (expiry !== undefined) throw new MalformedLine(`${quoted(expiry)} must be beside "part", not inside it`);
  const record = parseFields({ ...given, value, valueBase64 }, onIgnored, true);
  if (
    !isCollection(record.value) ||
    !isCount(offset) ||
    !isCount(total) ||
    offset + rowCount(record.value) > total
  )
    throw new MalformedLine('"part" must have an "offset", a "total", and elements that fit between them');
  return { ...record, part: { offset, total } };
}

function isCount(given: unknown): given is number {
  return typeof given === 'number' && Number.isSafeInteger(given) && given >= 0;
}

function parseFields(given: Fields, onIgnored?: OnIgnored, isPart = false): RecordLine {
  const fields: Record<string, unknown> = {};
  const otherNames: string[] = [];
  for (const name of Object.keys(given)) {
    const field = RECORD_FIELDS.includes(name) ? name : jsonFieldOf(name);
    if (RECORD_FIELDS.includes(field) || field === 'fieldExpiresAt') {
      if (field in fields) throw new MalformedLine(`duplicate field "${field}"`);
      fields[field] = given[name];
    } else otherNames.push(name);
  }
  const typing = typingOf(given, fields);
  const ignored = otherNames.filter((name) => typing === undefined || (name !== 'type' && name !== 'db'));
  if (ignored.length === 0) return recordOf(fields, typing, isPart);
  const others = ignored.map((name): OtherField => [name, given[name]]);
  const objection =
    objectionToRecord(fields, others, given) ??
    ignored.map((name) => objectionTo(name, 'field')).find(Boolean);
  if (objection !== undefined) throw new MalformedLine(objection);
  if (fields.key === undefined && fields.keyBase64 === undefined)
    throw new MalformedLine(
      `missing "key" or "keyBase64" (found ${JSON.stringify(ignored).slice(1, -1).slice(0, 100)}); to store whole objects, use --key-column NAME`,
    );
  const record = recordOf(fields, typing, isPart);
  onIgnored?.(ignored);
  return record;
}

/** A table holds no hashes, so only JSON has `fieldExpiresAt`. */
function jsonFieldOf(name: string): string {
  return lettersOf(name) === 'fieldexpiresat' ? 'fieldExpiresAt' : fieldOf(name);
}

/** Validates the record fields of a JSON object or a table row. @throws MalformedLine */
export function recordOf(
  fields: Fields,
  { type, ...database }: Typing = { type: 'string' },
  isPart = false,
): RecordLine {
  const key = parseBytes(fields, 'key', KEY_BYTES_MAX);
  if (key.length === 0) throw new MalformedLine('the key is empty');
  if (type !== 'hash' && (fields.fieldExpiresAt ?? null) !== null)
    throw new MalformedLine(`"fieldExpiresAt" applies to a hash, but the record is a ${type}`);
  const value =
    type === 'string' ? parseBytes(fields, 'value', VALUE_BYTES_MAX) : parseContents(fields, type, isPart);
  return { key, value, ...database, expiresAtMs: parseExpiry(fields.expiresAt) };
}

/** Undefined unless `type` and `db` are as an export writes them. */
function typingOf({ type: name, db }: Fields, fields: Fields): Typing | undefined {
  const type = VALUE_TYPES.find((each) => each === name);
  const isDatabase = typeof db === 'number' && Number.isInteger(db) && db >= 0 && db < DATABASE_COUNT;
  // An export omits database 0, so that `--db` can redirect its records.
  if (type === 'string' && db === 0) return { type };
  if (type === 'string') return isDatabase ? { type, db } : undefined;
  if (type === undefined || typeof (fields.value ?? fields.valueBase64) !== 'object') return undefined;
  if (type === 'stream' && Array.isArray(fields.value)) return undefined;
  if (db === undefined) return { type };
  if (isDatabase) return { type, db };
  throw new MalformedLine(`"db" must be a number from 0 to ${DATABASE_COUNT - 1}`);
}

function parseContents(
  { value, valueBase64, fieldExpiresAt }: Fields,
  type: CollectionType,
  isPart: boolean,
): Collection {
  if (value !== undefined && valueBase64 !== undefined)
    throw new MalformedLine('give only one of "value" or "valueBase64"');
  try {
    const [contents, isBase64] = [value ?? valueBase64, value === undefined];
    return isPart && type === 'stream'
      ? fragmentFromJson(contents, isBase64)
      : collectionFromJson(type, contents, isBase64, parseFieldExpiries(fieldExpiresAt));
  } catch (error) {
    throw new MalformedLine(messageOf(error), error);
  }
}

/** @throws MalformedLine */
export function parseObject(line: Uint8Array, reviver?: typeof keepingDigits): Fields {
  const text = textOf(line);
  if (text === undefined) throw new MalformedLine(`not UTF-8; ${ENCODING_ADVICE}`);
  let parsed: unknown;
  try {
    parsed = JSON.parse(text, reviver);
  } catch (error) {
    const advice = /\}\r\{/.test(text) ? '; end lines with LF or CRLF, not CR alone' : '';
    throw new MalformedLine(`not JSON: ${messageOf(error)}${advice}`, error);
  }
  if (
    typeof parsed !== 'object' ||
    parsed === null ||
    Array.isArray(parsed) ||
    digitsOf(parsed) !== undefined
  ) {
    throw new MalformedLine('not a JSON object such as {"key":"k","value":"v"}');
  }
  return parsed as Record<string, unknown>;
}

function parseBytes(fields: Fields, name: string, bytesMax: number): Uint8Array {
  const text = fields[name];
  const base64 = fields[`${name}Base64`];
  if ((text === undefined) === (base64 === undefined)) {
    const problem = text === undefined ? 'missing' : 'give only one of';
    throw new MalformedLine(`${problem} "${name}" or "${name}Base64"`);
  }
  const bytes = text === undefined ? base64Field(base64, name) : textField(text, name);
  if (bytes.length <= bytesMax) return bytes;
  throw new MalformedLine(
    `the ${name} has ${formatCount(bytes.length)} bytes, more than ${formatCount(bytesMax)}`,
  );
}

function textField(text: unknown, name: string): Uint8Array {
  if (typeof text !== 'string') throw new MalformedLine(`"${name}" is ${kindOf(text)}, not a string`);
  const bytes = utf8Of(text);
  if (bytes === undefined) throw new MalformedLine(`"${name}" contains a lone surrogate`);
  return bytes;
}

function base64Field(base64: unknown, name: string): Uint8Array {
  const bytes = typeof base64 === 'string' ? fromBase64(base64) : undefined;
  if (bytes === undefined) throw new MalformedLine(`"${name}Base64" is not valid base64`);
  return bytes;
}

function kindOf(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
