/** A reply that has no room for a collection carries only its type. */
import { isCollection, type Value } from './collection.ts';

/** Whether this is what `withoutContents` leaves of a collection. */
export function lacksContents(value: Value | undefined): boolean {
  return isCollection(value) && value.length === 1;
}
