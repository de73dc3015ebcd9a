/** Repeats the fixed seeds of the instruments that take one seed per process. The other instruments' tests read their own files. */
// @runsAlone because the torture test judges availability.
import t from 'tap';
import { fixedSeeds } from '../support/seeds.ts';
import { runBatch } from './batch.ts';
import { FUZZ, type Instrument, TORTURE, TORTURE_REGIONS, TORTURE_TOOLS } from './instruments.ts';

function repeat(instrument: Instrument, seeds: readonly number[]): void {
  for (const seed of seeds) {
    t.test(`${instrument.name} seed ${seed}`, async (t) => {
      const { failures, output } = await runBatch(instrument, seed);
      if (!t.strictSame(failures, [])) t.comment(output);
    });
  }
}

// The test suite itself runs with the first one.
repeat(FUZZ, fixedSeeds('fuzz').slice(1));
repeat(TORTURE, fixedSeeds('torture'));
repeat(TORTURE_REGIONS, fixedSeeds('torture-regions'));
repeat(TORTURE_TOOLS, fixedSeeds('torture-tools'));
