/** Turns the paged collections that scans, listings and watches find into values that a client can receive. */
import { VALUE_BYTES_MAX } from '../../base/limits.js';
import { Collection, type Value, withoutContents } from '../../collections/collection.js';
import type { Coordinator } from '../../replication/coordinator.js';

export type WholeValueParts = Pick<Coordinator, 'pages' | 'work'>;

/** The size of what a client receives of a value. */
export function sentBytesOf({ length }: Value): number {
  return length > VALUE_BYTES_MAX ? 0 : length;
}

/**
 * The flat form of a paged collection, or only its type if it exceeds a frame.
 * @param key its stored key.
 * @throws KvError, such as `PagesGone`.
 */
export async function flatten(
  { pages, work }: WholeValueParts,
  key: Uint8Array,
  tree: Collection,
): Promise<Value> {
  if (sentBytesOf(tree) === 0) return withoutContents(tree);
  return pages.using((scope) => {
    const bound = tree.bind(scope.source(key));
    return scope.run(() => work.run(() => Collection.decode(bound.encode())));
  });
}
