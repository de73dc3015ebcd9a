/** Compares the state of a key in the source with its state in the cluster. */
import { equalBytes } from '../../../src/base/bytes.js';
import { formatDuration } from '../../../src/base/duration.js';
import { plural } from '../../../src/base/quantity.js';
import {
  encodeValue,
  isCollection,
  typeOf,
  type Value,
  WIDTHS,
} from '../../../src/collections/collection.js';
import { Entries } from '../../../src/collections/entries.js';
import { KeyProblem } from './findings.js';
import type { SourceValue } from './key-reader.js';

export interface Comparison {
  /** On the clock of the `endsAtMs` fields. */
  readonly nowMs: number;
  readonly toleranceMs: number;
}

/** Undefined if the two match. A key that is about to expire in the source may be gone from the cluster already. */
export function differenceOf(
  source: SourceValue,
  copy: SourceValue | undefined,
  { nowMs, toleranceMs }: Comparison,
): KeyProblem | undefined {
  if (copy === undefined)
    return source.endsAtMs - nowMs <= toleranceMs
      ? undefined
      : new KeyProblem('missing', 'missing from the cluster');
  const both = (show: (side: SourceValue) => string) =>
    `${show(source)} in the source, ${show(copy)} in the cluster`;
  if (typeOf(source.value) !== typeOf(copy.value))
    return new KeyProblem(
      'other-type',
      both(({ value }) => `a ${typeOf(value)}`),
    );
  if (!hasSameContents(source.value, copy.value))
    return new KeyProblem('other-value', `the contents differ: ${both(({ value }) => sizeOf(value))}`);
  if (source.endsAtMs === copy.endsAtMs || Math.abs(source.endsAtMs - copy.endsAtMs) <= toleranceMs)
    return undefined;
  return new KeyProblem(
    'other-ttl',
    both(({ endsAtMs }) => ttlText(endsAtMs - nowMs)),
  );
}

/** Equal collections that were built in different ways can have different pages. */
function hasSameContents(a: Value, b: Value): boolean {
  if (equalBytes(encodeValue(a), encodeValue(b))) return true;
  if (!isCollection(a) || !isCollection(b) || a.size !== b.size) return false;
  const width = WIDTHS[a.type][0]!;
  const others = new Entries(b.sections[0]!, width).slice();
  return new Entries(a.sections[0]!, width).slice().every((each, i) => each === others[i]);
}

function sizeOf(value: Value): string {
  return isCollection(value) ? plural(value.size, 'element') : plural(value.length, 'byte');
}

function ttlText(ttlMs: number): string {
  return Number.isFinite(ttlMs) ? `a TTL of ${formatDuration(Math.max(0, ttlMs))}` : 'no TTL';
}
