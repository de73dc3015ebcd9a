/** Formats a value of any type. */
import type { Collection } from '../../src/collections/collection.ts';
import { printableJson, valueJson } from '../../src/collections/json.ts';
import type { TypedValue } from '../client.ts';
import { type ByteEncoding, showBytes, showJson } from './byte-encoding.ts';

export const TOO_LARGE_TEXT = '(too large to show here; use "kvcli get")';

/** The fields of a value in JSON output. A string has no `type`. */
export function typedJson({ type, value, collection }: TypedValue): Record<string, unknown> {
  const held = collection ?? value;
  if (held !== undefined) return valueJson(held);
  return type === 'string' ? {} : { type };
}

/** One line. @param typed must have its value, unless that is too large. */
export function showValue({ value, collection, isTooLarge }: TypedValue, encoding: ByteEncoding): string {
  if (isTooLarge) return TOO_LARGE_TEXT;
  return collection === undefined ? showBytes(value!, encoding) : showCollection(collection);
}

/** The elements as JSON, without TTLs. If they are in base64, they stay inside `valueBase64`, so that the reader can tell. */
export function showCollection(collection: Collection): string {
  const json = printableJson(collection);
  return showJson('value' in json ? json.value : { type: json.type, valueBase64: json.valueBase64 });
}
