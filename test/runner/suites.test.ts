/** Which files a run takes, and that the budgets can fail. */
import t from 'tap';
import type { Form } from '../support/long.ts';
import { checkBudgets, findOverruns } from './budgets.ts';
import { planRun } from './command-line.ts';
import { formatDurations, parseDurations } from './durations.ts';
import { isAffected, jobOf } from './suites.ts';

const table = (...rows: string[]) => parseDurations(['header', ...rows].join('\n'));
const file = (name: string) => ({
  name,
  isFull: name.endsWith('.full'),
  isFuzz: name === 'fuzz',
  isRealTime: name.startsWith('real'),
  hasOwnProcess: false,
  runsAlone: name === 'real-alone',
});
const TABLE = table(
  'a short - 1 1 2 2',
  'b short long 1 1 9 9',
  'fuzz - short 1 1 4 4',
  'real - - - - 3 3',
  'x.full - - - - 9 9',
);
const plan = (line: string, form: Form = 'short') =>
  planRun(line.split(' ').filter(Boolean), form, [...TABLE.keys()].map(file), TABLE);

t.test('the table and the arguments select files and forms', async (t) => {
  for (const [form, line, expected] of [
    ['short', '', 'a:short b:short'],
    ['short', '--gate', 'b:long fuzz:short'],
    ['short', '--gate fuzz', 'fuzz:short'],
    ['short', '--fuzz', 'fuzz:short'],
    ['short', 'real ./test/a.test.ts', 'a:short real:short'],
    ['long', '', 'a:long b:long fuzz:long real:long'],
    ['long', '--part 1/2', 'a:long fuzz:long real:long'],
    ['long', '--part 2/2', 'b:long'],
    ['full', '', 'a:full b:full fuzz:full real:full x.full:full'],
  ] as const)
    t.equal(
      plan(line, form)
        .jobs.map((job) => `${job.name}:${job.form}`)
        .join(' '),
      expected,
      `${form} ${line}`,
    );
});

t.test('npm test never runs at low priority, where other load would starve it', async (t) => {
  t.strictSame(
    ['', 'real', '--gate --busy 1', '--gate'].map((line) => plan(line).usesIdleTime),
    [false, false, false, true],
  );
});

t.test('wrong arguments are refused with the cause', async (t) => {
  for (const [line, message] of [
    ['real typo', /"typo"/],
    ['--gate real', /no test file matches/],
    ['--part 3/2', /--part takes/],
    ['--part 2', /--part takes/],
    ['--repeat 0', /--repeat takes/],
    ['--record x.full', /QUORAL_TESTS=full/],
  ] as const)
    t.throws(() => plan(line), message, line);
});

t.test('a change selects its test file, or the tests of its tool', async (t) => {
  const affected = (path: string) =>
    ['a', 'console/keys', 'deploy/image.long'].filter((name) => isAffected(file(name), [path]));
  t.strictSame(['test/a.test.ts', 'cli/console/main.tsx', 'package.json', 'src/a.ts'].map(affected), [
    ['a'],
    ['console/keys'],
    ['deploy/image.long'],
    [],
  ]);
});

t.test('the table survives an editor, and a typo is an error', async (t) => {
  t.strictSame(parseDurations(`\ufeff${formatDurations(TABLE).replaceAll('\n', ' \r\n')}`), TABLE);
  t.throws(() => table('a - lnog 1 1 1 1'), /durations.tsv:2: expected/);
  t.throws(() => table('a - - 1 1 1 1', 'a - - 1 1 1 1'), /:3: a has a row already/);
});

t.test('a missing cost, a stale row and a full suite are reported', async (t) => {
  const cases: [files: string, rows: string[], expected: RegExp][] = [
    ['a b c', ['a short - 220 220 1 1', 'b - long - - 1390 1390', 'c - long - - 1390 1390'], /^$/],
    ['a', [], /^a has no recorded cost: run QUORAL_TESTS=long npm test -- --record test\/a.test.ts$/],
    ['a', ['a - short - - 1 1'], /^a has no recorded cost: run npm test/],
    ['x.full', [], /QUORAL_TESTS=full/],
    ['a', ['a - - - - 1 1', 'b - - - - 1 1'], /^b does not exist/],
    ['a b', ['a short - 220 220 1 1', 'b short - 1 1 1 1'], /^npm test takes 221.0 of 220 CPU/],
    ['a', ['a short long 220 220 2781 2781'], /^the gate takes 3001.0 of 3000 CPU/],
    ['real', ['real short - 1 600 1 1'], /^npm test takes 240.0 of 220 core seconds/],
    ['real-alone', ['real-alone - long - - 1 1600'], /^the gate takes 3200.0 of 3000 core seconds/],
    ['a', ['a - - - - 2701 2701'], /^part 1\/2 takes/],
  ];
  for (const [files, rows, expected] of cases)
    t.matchStrict(checkBudgets(files.split(' ').map(file), table(...rows), 2).join('\n'), expected);
});

t.test('a file overruns at three times its row and 10 s more, at any speed of the machine', async (t) => {
  for (const slowdown of [0.25, 1, 5])
    for (const [recorded, taken, overruns] of [
      [1, 11, 0],
      [1, 12, 1],
      [20, 60, 0],
      [20, 61, 1],
    ] as const) {
      const run = (row: number, cpu: number) => ({
        job: jobOf(file('a'), 'long', table(`a - - - - ${row} ${row}`)),
        cpuMs: cpu * 1000 * slowdown,
      });
      t.equal(
        findOverruns([run(2, 2), run(recorded, taken), run(5, 5)]).length,
        overruns,
        `${taken} of ${recorded} s`,
      );
    }
});
