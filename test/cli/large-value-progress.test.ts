import t from 'tap';
import type { OnBytes } from '../../cli/output/large-values.ts';
import type { Output } from '../../cli/output/output.ts';
import { startProgress } from '../../cli/output/progress.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const MIB = 1024 * 1024;

/** The lines that appear while the only value of a run is read and written, with one report every 5 s. */
async function linesOf(reports: readonly Parameters<OnBytes>[]): Promise<string[]> {
  const [clock, lines] = [new VirtualClock(), [] as string[]];
  const output = { isErrorTerminal: false, note: (line: string) => lines.push(line) } as unknown as Output;
  const progress = startProgress({ output, clock, label: 'import', totalBytes: 1, quiet: false });
  await progress.largeValues.track(2, async (onBytes) => {
    for (const report of reports) {
      clock.advance(5000);
      onBytes(...report);
    }
  });
  clock.advance(5000);
  progress.update(1, 1);
  return lines;
}

const CASES: readonly (readonly [string, readonly Parameters<OnBytes>[], percents: readonly number[]])[] = [
  [
    'a large value moves the percentage',
    [
      ['read', 4 * MIB, 8 * MIB],
      ['read', 8 * MIB, 8 * MIB],
      ['written', 4 * MIB, 8 * MIB],
    ],
    [24, 49, 74, 99],
  ],
  [
    'the last byte is not the end',
    [
      ['read', MIB, MIB],
      ['written', MIB, MIB],
    ],
    [49, 99, 99],
  ],
  ['an estimate that is too low is not exceeded', [['read', 3 * MIB, 2 * MIB]], [49, 99]],
  ['a small value is not reported', [['read', 10, MIB - 1]], [99]],
];

for (const [name, reports, percents] of CASES)
  t.test(name, async (t) => {
    const lines = await linesOf(reports);
    t.strictSame(
      lines.map((line) => Number(/(\d+) %/.exec(line)?.[1])),
      percents,
    );
    t.strictSame(
      lines.filter((line) => /\b0 ms left/.test(line)),
      [],
    );
    t.strictSame(
      lines.map((line) => line.includes('a large value')),
      percents.map((_, i) => i < percents.length - 1),
    );
  });
