/** A summary of deleted keys whose size does not depend on their number. */

/** Longer prefixes are cut. */
export const DELETED_PREFIX_BYTES_MAX = 128;

export interface DeletedKeys {
  readonly count: number;
  /** The common prefix of the stored keys, in Latin-1. */
  readonly prefix: string;
}

/** @param name a stored key in Latin-1. */
export function oneDeletedKey(name: string): DeletedKeys {
  return { count: 1, prefix: name.slice(0, DELETED_PREFIX_BYTES_MAX) };
}

/** @param writes by stored key in Latin-1. @returns undefined if none of them is a delete. */
export function deletedBy(writes: ReadonlyMap<string, { readonly value: unknown }>): DeletedKeys | undefined {
  let count = 0;
  let prefix = '';
  writes.forEach(({ value }, name) => {
    if (value !== undefined) return;
    prefix = count++ === 0 ? oneDeletedKey(name).prefix : commonPrefix(prefix, name);
  });
  return count === 0 ? undefined : { count, prefix };
}

export function commonPrefix(prefix: string, other: string): string {
  if (other.startsWith(prefix)) return prefix;
  let length = 0;
  while (prefix[length] === other[length]) length++;
  return prefix.slice(0, length);
}
