/** Sorts many strings without holding the event loop for all of them at once. */
import type { Clock } from '../../ports/clock.ts';
import { slicesOf } from '../slices.ts';

/** Sorts one slice per turn. @returns the strings in the order of their code units, merged as they are read. */
export async function sortInSlices(
  strings: Iterable<string>,
  clock: Pick<Clock, 'defer'>,
): Promise<Iterable<string>> {
  const runs: string[][] = [];
  for await (const slice of slicesOf(strings, clock)) runs.push(slice.sort());
  return merged(runs);
}

function* merged(runs: readonly string[][]): Generator<string, undefined> {
  if (runs.length <= 1) return void (yield* runs[0] ?? []);
  const half = runs.length >>> 1;
  const others = merged(runs.slice(half));
  let other = others.next().value;
  for (const text of merged(runs.slice(0, half))) {
    for (; other !== undefined && other < text; other = others.next().value) yield other;
    yield text;
  }
  for (; other !== undefined; other = others.next().value) yield other;
}
