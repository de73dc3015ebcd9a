/** What a value costs a transaction. A paged collection never counts with its whole size. */
import { isCollection, isPaged, type Value } from '../../collections/collection.js';

/** For a value that was read from a record. */
export function heldBytesOf(value: Value | undefined): number {
  return isPaged(value) ? value.recordValue().length : (value?.length ?? 0);
}

/** For a value in a transaction record. */
export function writtenBytesOf(value: Value | undefined): number {
  return isCollection(value) ? value.freshBytes : (value?.length ?? 0);
}
