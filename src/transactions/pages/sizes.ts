/** What a value costs a transaction, in memory or in its record. */
import { isCollection, type Value } from '../../collections/collection.ts';

/** A paged collection counts only with its root and its new pages. */
export function heldBytesOf(value: Value | undefined): number {
  return isCollection(value) ? value.freshBytes : (value?.length ?? 0);
}

/** The objects around a key and its value in a map. */
const ENTRY_BYTES = 400;

/** The memory of a state that a node keeps for predictions. */
export function entryBytesOf(name: string, value: Value | undefined): number {
  return ENTRY_BYTES + name.length + heldBytesOf(value);
}
