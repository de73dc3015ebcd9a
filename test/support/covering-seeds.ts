/** Which faults and steps a seed reaches changes with the product's timing. A test that requires them all goes on until it has seen them. */

const FURTHER_SEEDS_MAX = 40;

/** Yields `seeds`, and then the following numbers until `isCovered` holds or too many have been tried. */
export function* coveringSeeds(seeds: readonly number[], isCovered: () => boolean): Generator<number> {
  yield* seeds;
  const last = Math.max(0, ...seeds);
  for (let seed = last + 1; seed <= last + FURTHER_SEEDS_MAX && !isCovered(); seed++) yield seed;
}
