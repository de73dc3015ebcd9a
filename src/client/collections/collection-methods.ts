/** The methods of all types of collection. */
import { StreamMethods } from './stream-methods.js';

/**
 * An absent key counts as an empty collection, and a collection that becomes empty is deleted, except a stream. A key of
 * another type fails with `WRONG_TYPE`.
 */
export abstract class CollectionMethods<Read extends object, Write extends object> extends StreamMethods<
  Read,
  Write
> {}
