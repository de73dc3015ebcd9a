/** Runs a command's work on many keys, a bounded number at a time. */
import { latin1 } from '../../base/bytes.js';
import { KvError } from '../../base/errors.js';

/** Keys of one command that are requested at the same time. */
const PARALLEL = 64;

export function distinct(keys: readonly Uint8Array[]): Uint8Array[] {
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
 * Runs `run` for each item, as many at a time as the node has room for: one that is refused as BUSY waits for the others, and fails only
 * when none is under way.
 * @returns how each ended, in the order of the items.
 */
async function forEachKey<T, R>(
  items: readonly T[],
  run: (item: T) => Promise<R>,
): Promise<PromiseSettledResult<R>[]> {
  const results: PromiseSettledResult<R>[] = new Array(items.length);
  const refused: number[] = [];
  let next = 0;
  let workers = Math.min(PARALLEL, items.length);
  const work = async (): Promise<void> => {
    while (refused.length > 0 || next < items.length) {
      const i = refused.pop() ?? next++;
      const [result] = (await Promise.allSettled([run(items[i]!)])) as [PromiseSettledResult<R>];
      if (workers > 1 && isRefused(result)) {
        refused.push(i);
        break;
      }
      results[i] = result;
    }
    workers--;
  };
  await Promise.all(Array.from({ length: workers }, work));
  return results;
}

function isRefused(result: PromiseSettledResult<unknown>): boolean {
  return result.status === 'rejected' && isBusy(result.reason);
}

function isBusy(error: unknown): boolean {
  return error instanceof KvError && error.code === 'BUSY' && error.definite;
}

/** The results of all, or the first error; after that no more are begun. */
export async function allOf<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<R[]> {
  let problem: { readonly error: unknown } | undefined;
  const results = await forEachKey(items, async (item) => {
    if (problem !== undefined) throw problem.error;
    try {
      return await run(item);
    } catch (error) {
      if (!isBusy(error)) problem ??= { error };
      throw error;
    }
  });
  return results.map((result) => {
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  });
}

/**
 * Runs `write` for each item; it says whether it has changed anything.
 * @returns how many have.
 * @throws the first error, which says that the command may have happened if a part of it may have.
 */
export async function writeAll<T>(
  items: readonly T[],
  write: (item: T) => Promise<boolean>,
): Promise<number> {
  const results = await forEachKey(items, write);
  const errors = results.flatMap((result) =>
    result.status === 'rejected' ? [result.reason as unknown] : [],
  );
  const changed = results.filter((result) => result.status === 'fulfilled' && result.value).length;
  const [first] = errors;
  if (errors.length === 0) return changed;
  if (!(first instanceof KvError) || results.length === 1) throw first;
  const open = errors.filter((error) => !(error instanceof KvError && error.definite)).length;
  const done = `${results.length - errors.length} of ${results.length} keys done`;
  const message = `${first.message} (${done}${open === 0 ? '' : `, ${open} may be`})`;
  throw new KvError(first.code, message, { definite: changed + open === 0, cause: first });
}
