/** The work and the rounds of loading that long commands and sequences take on trees. */
import t from 'tap';
import { definite } from '../../src/base/errors.js';
import { WorkMeter } from '../../src/base/work-meter.js';
import { CommandRunner } from './command-runner.js';

const NAMES = Array.from({ length: 4000 }, (_, i) => String(1_000_000 + i));

function meter(batchSteps = Number.POSITIVE_INFINITY): WorkMeter {
  const error = definite('TOO_LARGE', 'too much work');
  return new WorkMeter({ kind: 'whole', stepsMax: Number.POSITIVE_INFINITY, batchSteps, error });
}

function stepsOf(run: () => unknown): number {
  const used = meter();
  used.measure(run);
  return used.steps;
}

t.test('combining two trees takes about the work of flat sets', async (t) => {
  const runners = [new CommandRunner(Number.POSITIVE_INFINITY), new CommandRunner(512)];
  for (const runner of runners) {
    for (const key of ['a', 'b']) runner.run(['sadd', key, ...NAMES]);
    runner.flush();
    runner.run(['sunion', 'a', 'b']);
  }
  for (const line of ['sinter a b', 'sdiff a b', 'zinter 2 a b']) {
    const [flat, paged] = runners.map((runner) => stepsOf(() => runner.run(line.split(' '))));
    t.ok(paged! < 1.3 * flat!, `${line}: ${paged} steps against ${flat}`);
  }
});
