/** Reads keys at one instant, although their values do not fit in one reply. */

import { definite } from '../../src/base/errors.ts';
import { FRAME_BYTES_MAX } from '../../src/base/limits.ts';
import type { AnyEntry, CliClient, RequestOptions } from '../client.ts';
import { readEntry } from '../transfer/cluster-values.ts';

const ATTEMPTS_MAX = 10;
/** Leaves the values room to grow. */
const SMALL_BYTES_MAX = FRAME_BYTES_MAX / 2;
/** A result's fields, besides its value. */
const RESULT_BYTES = 128;

/**
 * Each key is read on its own. A transaction then reads the small values again, on the condition that the others are unchanged. So only
 * writes to large values cause another attempt.
 * @throws KvError `CONFLICT` if those keep changing.
 */
export async function readLargeSnapshot(
  client: CliClient,
  keys: readonly Uint8Array[],
  options: RequestOptions,
): Promise<(AnyEntry | null)[]> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const entries = await Promise.all(keys.map((key) => readEntry(client, key, options)));
    const bySize = [...keys.keys()].sort((a, b) => bytesOf(entries[a]!) - bytesOf(entries[b]!));
    let bytes = 0;
    const small = bySize.filter((i) => {
      bytes += bytesOf(entries[i]!);
      return bytes <= SMALL_BYTES_MAX;
    });
    const earlier = bySize
      .slice(small.length)
      .map((i) => ({ key: keys[i]!, version: entries[i]?.version ?? null }));
    const again = await client.getTogether(
      small.map((i) => keys[i]!),
      earlier,
      options,
    );
    if (again === null) continue;
    for (const [at, i] of small.entries()) entries[i] = again[at]!;
    return entries;
  }
  throw definite(
    'CONFLICT',
    `large values changed in ${ATTEMPTS_MAX} attempts to read them at one instant; ask for fewer keys`,
  );
}

function bytesOf(entry: AnyEntry | null): number {
  if (entry?.isTooLarge === true) return FRAME_BYTES_MAX;
  return RESULT_BYTES + ((entry?.value ?? entry?.collection)?.length ?? 0);
}
