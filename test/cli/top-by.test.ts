/** `kvcli top --by`: its options and its output. */
import t from 'tap';
import type { TopReport } from '../../src/base/load-report.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { kvcli } from './kvcli-run.ts';

const WHO = { client: '10.0.0.7:5000', clientName: 'billing', user: 'app', node: 'n2' };
const FIGURES = { requestsPerSecond: 470, share: 0.5, timeShare: 0.25, meanMs: 1.5, maxMs: 30 };
const BY_KEY: TopReport = {
  by: 'key',
  windowMs: 10_000,
  requestsPerSecond: 940,
  isSampled: true,
  rows: [
    { key: 'a\x1b[2J', db: 2, ...FIGURES, example: { command: 'xadd', ...WHO } },
    { keyBase64: '/w==', ...FIGURES },
  ],
  missing: [{ name: 'n3', problem: 'it cannot be reached' }],
};

function run(line: string, ...reports: TopReport[]) {
  const client = new FakeClient(new AutoClock());
  client.topReports = reports;
  return kvcli(line.split(' '), { client });
}

t.test('the table escapes keys, and says what is sampled or missing', async (t) => {
  const { text } = (await run('top --by Keys', BY_KEY)).output;
  t.matchStrict(text, /^940 requests\/s over the last 10 s, sampled\n/);
  t.matchStrict(
    text,
    /^a\\x1b\[2J \(db 2\) +470 .* 1\.5 ms +30 ms +xadd +billing 10\.0\.0\.7:5000 \(user app\) on n2\n\\xff /m,
  );
  t.matchStrict(text, /^! n3 is not included: it cannot be reached$/m);
  t.strictSame(JSON.parse((await run('--json top --by key', BY_KEY)).output.text), BY_KEY);
});

t.test('it looks again until a request waits', async (t) => {
  const none: TopReport = { by: 'transaction', rows: [], missing: [] };
  const rows = [
    {
      key: 'total',
      script: 'f'.repeat(40),
      source: 'return 1',
      ...WHO,
      heldMs: 300,
      keyCount: 2,
      waiters: 7,
    },
  ];
  t.matchStrict(
    (await run('top --by transaction', none, none, { ...none, rows })).output.text,
    /^total +7 +300 ms +2 +f{12} +billing.*\n\nf{12} {2}return 1$/m,
  );
  t.equal(
    (await run('top --by transaction', none)).output.text,
    'No request is waiting for a transaction.\n',
  );
});

t.test('invalid options are refused', async (t) => {
  for (const line of [
    'top --by colour',
    'top --by key --window 2m',
    'top --by key --limit 0',
    'top --limit 5',
  ])
    t.equal((await run(line, BY_KEY)).exitCode, 2, line);
});
