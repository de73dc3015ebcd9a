/** What a client has seen of a key. A transaction does not learn the versions of its own writes, so their contents stand in. */
import { latin1 } from '../../base/bytes.ts';
import { isCollection } from '../../collections/collection.ts';
import type { KeyState } from '../../ops/key-view.ts';
import { isSameVersion, type Version } from '../../version/version.ts';

/** A version, or a result of {@link contentsOf}. */
export type Seen = Version | string;

const CONTENTS_BYTES_MAX = 256;

/** Equal only for equal states. Undefined for a collection or a long string. */
export function contentsOf({ value, expiryMs }: KeyState): string | undefined {
  if (value === undefined) return 'absent';
  return isCollection(value) || value.length > CONTENTS_BYTES_MAX
    ? undefined
    : `${expiryMs} ${latin1(value)}`;
}

export function isSameSeen(a: Seen, b: Seen): boolean {
  return typeof a === 'string' || typeof b === 'string' ? a === b : isSameVersion(a, b);
}
