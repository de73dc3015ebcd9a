/** Compares the state of a key in the source with its state in the cluster. */

import { equalBytes } from '../../../src/base/bytes.js';
import { formatDuration } from '../../../src/base/duration.js';
import { plural } from '../../../src/base/quantity.js';
import { ROW_SECTIONS } from '../../../src/collections/stream/fragment.js';
import { SECTION } from '../../../src/collections/stream/layout.js';
import { type AnyCollection, type AnyValue, stringsOf, typeOfAny } from '../large/spooled-collection.js';
import { KeyProblem } from './findings.js';
import type { KeyState } from './store.js';

export interface Comparison {
  /** On the clock of the `endsAtMs` fields. */
  readonly nowMs: number;
  readonly toleranceMs: number;
  /** Is awaited between the parts of a collection. */
  readonly pause: () => Promise<void>;
}

/** Undefined if the two match. A key that is about to expire in the source may be gone from the cluster already. */
export async function differenceOf(
  source: KeyState,
  copy: KeyState | undefined,
  { nowMs, toleranceMs, pause }: Comparison,
): Promise<KeyProblem | undefined> {
  if (copy === undefined)
    return source.endsAtMs - nowMs <= toleranceMs
      ? undefined
      : new KeyProblem('missing', 'missing from the cluster');
  const both = (show: (side: KeyState) => string) =>
    `${show(source)} in the source, ${show(copy)} in the cluster`;
  if (typeOfAny(source.value) !== typeOfAny(copy.value))
    return new KeyProblem(
      'other-type',
      both(({ value }) => `a ${typeOfAny(value)}`),
    );
  if (!(await hasSameContents(source.value, copy.value, pause)))
    return new KeyProblem('other-value', `the contents differ: ${both(({ value }) => sizeOf(value))}`);
  if (source.endsAtMs === copy.endsAtMs || Math.abs(source.endsAtMs - copy.endsAtMs) <= toleranceMs)
    return undefined;
  return new KeyProblem(
    'other-ttl',
    both(({ endsAtMs }) => ttlText(endsAtMs - nowMs)),
  );
}

/** The values must have the same type. Equal collections can be split into different parts. */
async function hasSameContents(a: AnyValue, b: AnyValue, pause: Comparison['pause']): Promise<boolean> {
  if (a instanceof Uint8Array || b instanceof Uint8Array) return equalBytes(a as Uint8Array, b as Uint8Array);
  if (a.size !== b.size) return false;
  for (const section of a.type === 'stream' ? ROW_SECTIONS : [0]) {
    const others = eachString(b, section);
    for (const strings of comparedStrings(a, section)) {
      if (strings.some((each) => each !== others.next().value)) return false;
      await pause();
    }
    if (!others.next().done) return false;
  }
  return true;
}

function* eachString(collection: AnyCollection, section: number): Generator<string> {
  for (const strings of comparedStrings(collection, section)) yield* strings;
}

/** Of a stream's consumers, only the names count, because even an idle one keeps updating the time when it was seen. */
function* comparedStrings(collection: AnyCollection, section: number): Generator<readonly string[]> {
  const isNamesOnly = collection.type === 'stream' && section === SECTION.consumers;
  for (const strings of stringsOf(collection, section))
    yield isNamesOnly ? strings.filter((_, i) => i % 2 === 0) : strings;
}

function sizeOf(value: AnyValue): string {
  return value instanceof Uint8Array ? plural(value.length, 'byte') : plural(value.size, 'element');
}

function ttlText(ttlMs: number): string {
  return Number.isFinite(ttlMs) ? `a TTL of ${formatDuration(Math.max(0, ttlMs))}` : 'no TTL';
}
