/** A client of 0.8.0 cannot decode an ordered hash, so only one whose HELLO has `fieldOrder` receives it. */
import { isCollection, type Value } from '../../collections/collection.ts';

/** @param value is flat, and has no expired fields. */
export function valueFor(knowsOrder: boolean, value: Value): Value {
  return knowsOrder || !isCollection(value) ? value : value.sorted();
}
