/** Converts the strings of a collection, which have one character per byte, to and from those of its JSON form. */
import { latin1 } from '../base/bytes.ts';
import { definite, type KvError } from '../base/errors.ts';
import { fromBase64, textOf, utf8Of } from '../base/text-bytes.ts';

export type Conversion = (bytes: string) => string;

const NOT_ASCII = /[\u0080-\uffff]/;

/** Only for a string that passes {@link isUtf8}. */
export const asText: Conversion = (bytes) => decoded(bytes)!;
export const asBase64: Conversion = (bytes) => Buffer.from(bytes, 'latin1').toBase64();

export function isUtf8(bytes: string): boolean {
  return decoded(bytes) !== undefined;
}

/** @throws KvError `BAD_REQUEST` */
export function parseString(text: unknown, isBase64: boolean): string {
  if (typeof text !== 'string') throw invalid('the elements of a collection must be strings');
  if (!isBase64 && !NOT_ASCII.test(text)) return text;
  const bytes = isBase64 ? fromBase64(text) : utf8Of(text);
  if (bytes === undefined)
    throw invalid(isBase64 ? 'an element is not valid base64' : 'an element has a lone surrogate');
  return latin1(bytes);
}

export function invalid(message: string): KvError {
  return definite('BAD_REQUEST', message);
}

function decoded(bytes: string): string | undefined {
  return NOT_ASCII.test(bytes) ? textOf(Buffer.from(bytes, 'latin1')) : bytes;
}
