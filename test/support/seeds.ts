/** The fixed seeds in `test/seeds/`, which make every test run draw the same inputs. Only `npm run soak` draws fresh ones. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inFull, inLong } from './long.ts';
import { projectRoot } from './project-root.ts';

export type SeedFile =
  | 'simulator'
  | 'transactions'
  | 'watch'
  | 'ordered'
  | 'pages'
  | 'queues'
  | 'fields'
  | 'pubsub'
  | 'pipelines'
  | 'large'
  | 'outages'
  | 'regions'
  | 'beyond'
  | 'clocks'
  | 'explorer'
  | 'explorer-transactions'
  | 'explorer-pages'
  | 'differential'
  | 'fuzz'
  | 'torture'
  | 'torture-regions'
  | 'torture-tools';

/** The seed of the fuzz and property tests. `npm test -- --fuzz` runs the files that import it, or `fast-check.ts`. */
export const FUZZ_SEED = Number(process.env.QUORAL_FUZZ_SEED ?? fixedSeeds('fuzz')[0]);

export function fixedSeeds(file: SeedFile): number[] {
  return linesOf(file).flatMap(parseSeeds);
}

/**
 * The seeds that this form of the suite runs. The short form takes the first one. The long form takes the first `perRange` of
 * each line. The full form takes all.
 */
export function sampledSeeds(file: SeedFile, perRange?: number): number[] {
  const seeds = linesOf(file).flatMap((line) => parseSeeds(line).slice(0, inFull(undefined, perRange)));
  return seeds.slice(0, inLong(undefined, 1));
}

function linesOf(file: SeedFile): string[] {
  return readFileSync(join(projectRoot(), 'test/seeds', `${file}.txt`), 'utf8').split('\n');
}

/**
 * Reads one seed or range (`1..15`) per line; `#` starts a comment.
 * @throws Error for any other line, so that a typo cannot drop a seed.
 */
export function parseSeeds(text: string): number[] {
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim());
  return lines
    .filter((line) => line !== '')
    .flatMap((line) => {
      const [, from, to = from] = /^(\d+)(?:\.\.(\d+))?$/.exec(line) ?? [];
      const length = Number(to) - Number(from) + 1;
      if (!(length > 0)) throw new Error(`"${line}" is neither a seed nor a range such as 1..15`);
      return Array.from({ length }, (_, i) => Number(from) + i);
    });
}
