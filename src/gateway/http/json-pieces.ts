/**
 * JSON text in short pieces. The JSON of a value can be six times its size, and a collection takes far more as an object, so large ones are
 * never converted at once. An empty piece is a point at which the conversion may pause.
 */

import { textOf } from '../../base/text-bytes.ts';
import { spendOnScan } from '../../base/work-meter.ts';
import { isCollection, typeOf, type Value } from '../../collections/collection.ts';
import { collectionJsonPieces, valueJson } from '../../collections/json.ts';
import { lacksContents } from '../../collections/omitted.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

/** A multiple of 3, so that the base64 of the pieces can be concatenated. */
const PIECE_BYTES = 24 * 1024;
// ignoreBOM keeps a leading U+FEFF, which is part of the value.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Stands for the fields of `valueJson`, under the name `value`. */
class LargeValue {
  readonly value: Value;

  constructor(value: Value) {
    this.value = value;
  }
}

/** Like `valueJson`, but only {@link objectPieces} can serialize an object with these fields. */
export function valueFields(value: Value): JsonObject {
  if (lacksContents(value)) return { type: typeOf(value), isTooLarge: true };
  return isLarge(value) ? { value: new LargeValue(value) } : valueJson(value);
}

export function isLarge(value: Value): boolean {
  return value.length > PIECE_BYTES;
}

/** The size of the large values that the objects hold. */
export function largeBytesOf(objects: readonly JsonObject[]): number {
  return objects.reduce((sum, { value }) => sum + (value instanceof LargeValue ? value.value.length : 0), 0);
}

export function* objectPieces(object: JsonObject): Generator<string> {
  if (!(object.value instanceof LargeValue)) return yield JSON.stringify(object);
  let separator = '{';
  for (const [name, field] of Object.entries(object)) {
    if (field === undefined) continue;
    yield separator;
    if (field instanceof LargeValue) yield* valuePieces(field.value);
    else yield `${JSON.stringify(name)}:${JSON.stringify(field)}`;
    separator = ',';
  }
  yield '}';
}

/** One object per line. */
export function* linePieces(objects: readonly JsonObject[]): Generator<string> {
  for (const object of objects) {
    yield* objectPieces(object);
    yield '\n';
  }
}

/** A line with the object `{ [name]: objects, ...rest }`. */
export function* listPieces(
  name: string,
  objects: readonly JsonObject[],
  rest: JsonObject = {},
): Generator<string> {
  yield `{${JSON.stringify(name)}:[`;
  for (const [i, object] of objects.entries()) {
    if (i > 0) yield ',';
    yield* objectPieces(object);
  }
  const others = JSON.stringify(rest).slice(1);
  yield `]${others === '}' ? '' : ','}${others}\n`;
}

/** The fields of `valueJson`, without braces. */
export function* valuePieces(value: Value): Generator<string> {
  if (isCollection(value)) return yield* collectionJsonPieces(value);
  const isText = yield* checkText(value);
  yield isText ? '"value":' : '"valueBase64":';
  yield* stringPieces(value, !isText);
}

/** A JSON string. As text, invalid UTF-8 becomes U+FFFD. */
export function* stringPieces(bytes: Uint8Array, isBase64: boolean): Generator<string> {
  if (!isLarge(bytes)) return yield JSON.stringify(isBase64 ? bytes.toBase64() : decoder.decode(bytes));
  yield '"';
  if (isBase64)
    for (let at = 0; at < bytes.length; at += PIECE_BYTES)
      yield bytes.subarray(at, at + PIECE_BYTES).toBase64();
  else for (const part of textParts(bytes)) yield JSON.stringify(decoder.decode(part)).slice(1, -1);
  yield '"';
}

function* checkText(bytes: Uint8Array): Generator<string, boolean> {
  for (const part of textParts(bytes)) {
    spendOnScan(part.length);
    if (textOf(part) === undefined) return false;
    yield '';
  }
  return true;
}

/** Splits between characters, each of which has at most three continuation bytes. */
function* textParts(bytes: Uint8Array): Generator<Uint8Array> {
  for (let start = 0; start < bytes.length;) {
    let end = start + PIECE_BYTES;
    for (let i = 0; i < 3 && ((bytes[end] ?? 0) & 0xc0) === 0x80; i++) end++;
    yield bytes.subarray(start, end);
    start = end;
  }
}
