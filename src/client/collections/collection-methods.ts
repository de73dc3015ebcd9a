/** The methods of all four types of collection. */
import { ListMethods } from './list-methods.js';

/**
 * An absent key counts as an empty collection, and a collection that becomes empty is deleted. A key of another type fails
 * with `WRONG_TYPE`.
 */
export abstract class CollectionMethods<Read extends object, Write extends object> extends ListMethods<
  Read,
  Write
> {}
