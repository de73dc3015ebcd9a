/** What `npm test` says of one file that fails, and of one that does not. */
import { join } from 'node:path';
import t from 'tap';
import { projectRoot } from '../support/project-root.ts';
import { runFiles } from './file-run.ts';

const FOLDER = join(projectRoot(), 'dist/test');

t.test('a file that fails is ended, and its failures are named', async (t) => {
  const run = await runFiles(FOLDER, ['support/fixtures/failing'], { silentMs: 500 });
  t.matchStrict(run, { passed: 1, problem: 'it did not end by itself after a failure' });
  t.strictSame(run.failures, ['outer > inner > this does not', 'throws > thrown', 'hangs > timeout!']);
  t.equal(run.failed, 3);
  t.matchStrict(run.output, 'this holds');
});

t.test('a file that times out is killed', async (t) => {
  const run = await runFiles(FOLDER, ['support/fixtures/failing'], { timeoutMs: 500 });
  t.matchStrict(run, { problem: 'it took longer than 0.5 s' });
  t.ok(run.failed >= 1);
});

t.test('the timeout holds even if a descendant keeps the output open', async (t) => {
  const run = await runFiles(FOLDER, ['support/fixtures/orphaning'], { timeoutMs: 2000 });
  t.matchStrict(run, { problem: 'it took longer than 2 s' });
});

t.test('a missing file fails', async (t) => {
  const run = await runFiles(FOLDER, ['support/fixtures/none']);
  t.matchStrict(run, { failed: 1, problem: 'exit code 1', failures: { length: 0 } });
});

t.test('assertions that hold are counted', async (t) => {
  const run = await runFiles(FOLDER, ['base/errors']);
  t.matchStrict(run, { failed: 0, problem: undefined, failures: { length: 0 } });
  t.ok(run.passed > 5);
  t.strictSame([...run.costs.keys()], ['base/errors']);
});

t.test('skips are named, and do not count as passes', async (t) => {
  const run = await runFiles(FOLDER, ['support/fixtures/skipping']);
  t.matchStrict(run, { passed: 1, failed: 0, problem: undefined });
  t.strictSame(run.skips, [
    'outer > inner > not run # SKIP needs a tool',
    'planned away # SKIP nothing to do',
  ]);
});

t.test('several files run in one process', async (t) => {
  const run = await runFiles(FOLDER, ['base/errors', 'base/crc32', 'support/fixtures/failing'], {
    silentMs: 500,
  });
  t.matchStrict(run, { name: 'test/base/errors.test.ts and 2 more', failures: { length: 3 } });
  const [one, other] = [await runFiles(FOLDER, ['base/errors']), await runFiles(FOLDER, ['base/crc32'])];
  t.matchStrict(await runFiles(FOLDER, ['base/errors', 'base/crc32']), {
    problem: undefined,
    passed: one.passed + other.passed,
  });
});
