import t from 'tap';
import { readChecks } from './report.ts';

t.test('checks are told apart from log lines', async (t) => {
  t.strictSame(readChecks('pass\ta\nfailed over\nfail\tb\tgot\t2\nfail\tc\t\ndone\n', 0), [
    { name: 'a' },
    { name: 'b', failure: 'got 2' },
    { name: 'c', failure: '' },
  ]);
});

t.test('a program that ends early, crashes or is killed fails', async (t) => {
  const cases: [output: string, exitCode: number | null, failure: string][] = [
    ['pass\ta\n', 0, 'exit code 0'],
    ['pass\ta\ndone\n', 1, 'exit code 1'],
    ['pass\ta\ndone\n', null, 'killed'],
  ];
  for (const [output, exitCode, failure] of cases)
    t.strictSame(readChecks(output, exitCode), [{ name: 'a' }, { name: 'runs to its end', failure }]);
});
