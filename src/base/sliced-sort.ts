/** Sorts many strings without holding the event loop for all of them at once. */

const RUN_LENGTH = 4096;

/**
 * Sorts short runs, with a pause between them. The result merges the runs as it is read.
 * @returns the strings in the order of their code units.
 */
export async function sortInSlices(
  strings: Iterable<string>,
  pause: () => Promise<void>,
  runLength = RUN_LENGTH,
): Promise<Iterable<string>> {
  const runs: string[][] = [[]];
  for (const text of strings) {
    if (runs.at(-1)!.length === runLength) {
      runs.at(-1)!.sort();
      runs.push([]);
      await pause();
    }
    runs.at(-1)!.push(text);
  }
  runs.at(-1)!.sort();
  return { [Symbol.iterator]: () => merged(runs) };
}

function* merged(runs: readonly string[][]): Generator<string, undefined> {
  if (runs.length === 1) return void (yield* runs[0]!);
  const half = runs.length >>> 1;
  const others = merged(runs.slice(half));
  let other = others.next().value;
  for (const text of merged(runs.slice(0, half))) {
    for (; other !== undefined && other < text; other = others.next().value) yield other;
    yield text;
  }
  for (; other !== undefined; other = others.next().value) yield other;
}
