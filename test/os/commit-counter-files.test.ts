/** Commit counters on a real file system. */
import { readdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { CommitCounterFiles } from '../../src/os/commit-counter-files.ts';

function countersIn(directory: string): { counters: CommitCounterFiles; warnings: string[] } {
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  const log = { level: 'warn', debug() {}, info() {}, warn, audit() {}, error() {} } as const;
  return { counters: new CommitCounterFiles(directory, log), warnings };
}

t.test('the next process reads the last number of each run, until the counter is removed', async (t) => {
  const directory = t.testdir();
  const { counters } = countersIn(directory);
  for (const seq of [0, 1, 2 ** 40]) counters.write('one', seq);
  counters.write('two', 0);
  const next = countersIn(directory).counters;
  t.strictSame([next.read('one'), next.read('two'), next.read('three')], [2 ** 40, 0, undefined]);
  for (const run of ['one', 'two', 'three']) counters.remove(run);
  t.strictSame(readdirSync(directory), []);
});

t.test('a truncated counter counts as missing', async (t) => {
  const directory = t.testdir();
  const { counters } = countersIn(directory);
  counters.write('run', 7);
  truncateSync(join(directory, readdirSync(directory)[0]!), 4);
  t.equal(counters.read('run'), undefined);
  counters.remove('run');
});

t.test('without its directory the counter stays missing, and the node warns once', async (t) => {
  const { counters, warnings } = countersIn(join(t.testdir(), 'absent'));
  for (const seq of [0, 1]) counters.write('run', seq);
  t.strictSame([counters.read('run'), warnings.length], [undefined, 1]);
});
