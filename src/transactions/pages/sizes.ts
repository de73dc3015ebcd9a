/** What a value costs a transaction, in memory or in its record. */
import { isCollection, type Value } from '../../collections/collection.js';

/** A paged collection counts only with its root and its new pages. */
export function heldBytesOf(value: Value | undefined): number {
  return isCollection(value) ? value.freshBytes : (value?.length ?? 0);
}
