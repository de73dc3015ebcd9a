/** JSON that is read and written again without rounding: `1.10` and `12345678901234567890` keep their digits. */
import { MalformedLine } from './malformed-line.ts';

/** A reviver for `JSON.parse`. `JSON.stringify` writes the numbers of its result as they were read. */
export function keepingDigits(
  _name: string,
  value: unknown,
  context?: { readonly source?: string },
): unknown {
  return typeof value === 'number' ? JSON.rawJSON(context!.source!) : value;
}

/** The text of a number from {@link keepingDigits}; undefined for any other value. */
export function digitsOf(value: unknown): string | undefined {
  return JSON.isRawJSON(value) ? value.rawJSON : undefined;
}

/** @throws MalformedLine */
export function jsonText(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (error) {
    throw new MalformedLine('the value is nested too deeply', error);
  }
}
