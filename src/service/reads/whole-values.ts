/** Turns the collections that scans, listings and watches find into values that a client can receive. */
import { VALUE_BYTES_MAX } from '../../base/limits.ts';
import { Collection, isCollection, type Value, withoutContents } from '../../collections/collection.ts';
import { unpaged } from '../../collections/paged-string.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { PageReader } from '../../replication/pages/page-scope.ts';

export type WholeValueParts = Pick<Coordinator, 'pages' | 'work'>;

/** The size of what a client receives of a value. */
export function sentBytesOf({ length }: Value): number {
  return length > VALUE_BYTES_MAX ? 0 : length;
}

/** Whether the stored form must not leave the cluster, because it refers to pages, or may have expired fields or active times. */
export function needsFlattening(value: Value | undefined): value is Collection {
  return (
    isCollection(value) && (value.isPaged || (value.fieldState?.hiddenCount ?? 0) > 0 || value.hasConsumers)
  );
}

/** What may leave the cluster of a bound value. @throws PagesMissing, or KvError */
export function flatValueOf(bound: Collection, withTtls: boolean): Value {
  return bound.isString ? unpaged(bound) : Collection.decode(bound.exported(withTtls).encode());
}

/**
 * The bytes of a paged string, or the flat form of a collection without its expired fields, or only its type if it exceeds a frame.
 * @param key its stored key.
 * @throws KvError, such as `PagesGone`.
 */
export async function flatten(
  { pages, work }: WholeValueParts,
  key: Uint8Array,
  stored: Collection,
  reader: PageReader,
): Promise<Value> {
  if (sentBytesOf(stored) === 0) return withoutContents(stored);
  return pages.using((scope) => {
    const bound = stored.bind(scope.source(key));
    return scope.run(() => work.run(() => flatValueOf(bound, true)));
  }, reader);
}
