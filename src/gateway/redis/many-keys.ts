/** Runs the per-key operations of a multi-key command with bounded concurrency. */
import { latin1 } from '../../base/bytes.js';
import { KvError } from '../../base/errors.js';
import { allOf, forEachKey, PARALLEL } from '../../base/key-window.js';

export function distinct(keys: readonly Uint8Array[]): Uint8Array[] {
  if (keys.length === 1) return [keys[0]!];
  return [...new Map(keys.map((key) => [latin1(key), key])).values()];
}

/** Like {@link allOf}, but runs once for a key that is named several times. */
export async function mapKeys<R>(
  keys: readonly Uint8Array[],
  run: (key: Uint8Array) => Promise<R>,
): Promise<R[]> {
  const results = new Map(await allOf(distinct(keys), async (key) => [latin1(key), await run(key)] as const));
  return keys.map((key) => results.get(latin1(key))!);
}

/**
 * Runs `write` for each item. `write` returns whether it changed the key.
 * @param width the maximum number of concurrent writes.
 * @returns the number of keys changed.
 * @throws the first error, marked indeterminate if any key was or may have been changed.
 */
export async function writeAll<T>(
  items: readonly T[],
  write: (item: T) => Promise<boolean>,
  width = PARALLEL,
): Promise<number> {
  if (items.length === 1) return Number(await write(items[0]!));
  const { results, errors } = await forEachKey(items, write, width, false);
  const changed = results.filter((isChanged) => isChanged).length;
  const [first] = errors;
  if (errors.length === 0) return changed;
  if (!(first instanceof KvError)) throw first;
  const indeterminate = errors.filter((error) => !(error instanceof KvError && error.definite)).length;
  const done = `${results.length - errors.length} of ${results.length} keys done`;
  const message = `${first.message} (${done}${indeterminate === 0 ? '' : `, ${indeterminate} unknown`})`;
  throw new KvError(first.code, message, { definite: changed + indeterminate === 0, cause: first });
}
