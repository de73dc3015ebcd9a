/** `kvcli du` on scripted reports. */
import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import type { SpaceReport } from '../../src/wire/requests/space.ts';
import { reportWith } from '../support/space-reports.ts';
import { kvcli } from './kvcli-run.ts';

async function du(args: string[], ...reports: SpaceReport[]) {
  const { client } = await kvcli(['--version']);
  client.space = async () => reports.shift() ?? Promise.reject(definite('UNKNOWN_TYPE', 'unknown type 0x38'));
  return kvcli(['du', ...args], { client });
}

t.test('estimates are marked, and names are escaped', async (t) => {
  const { output, exitCode } = await du([], reportWith({ 'a\n\x1b:': 3072, 'b:': 1024 }));
  t.equal(exitCode, 0);
  t.matchStrict(output.text, /^~3\.0 KiB +75\.0 % +~3 +100\.0 % +a\\n\\x1b:$/m);
  t.matchStrict(output.text, /estimates from a sample/);
});

t.test('--growth puts a small prefix that grows first, and hides the noise of another sample', async (t) => {
  const [before, now] = [reportWith({ 'a:': 9216, 'b:': 1024 }), reportWith({ 'a:': 9226, 'b:': 3072 })];
  const { output } = await du(['--growth', '--limit', '1', '--json'], before, now);
  t.matchStrict(output.json, [
    { prefixes: [{ prefix: 'b:', growth: { keys: 2, bytes: 2048 } }], rest: { bytes: 9226 } },
  ]);
  t.matchStrict(
    (await du(['--growth'], before, { ...now, sampleId: 2 })).output.text,
    /\+2\.0 KiB, \+2 keys .* b:\n +\? .* a:/,
  );
});

t.test('missing keys and a bad delimiter fail with their cause', async (t) => {
  const cases = [
    [await du([], { ...reportWith({}), missingSlots: 1, warnings: ['n2 is down'] }), /n2 is down/],
    [await du(['--delimiter', 'é']), /--delimiter must be/],
  ] as const;
  for (const [{ exitCode, output }, message] of cases)
    t.matchStrict([exitCode, output.notes.join()], [2, message]);
});

t.test('the output names the interval of the growth, and says if there are no keys', async (t) => {
  const report = reportWith({ 'a:': 1024 });
  t.matchStrict((await du(['--growth', '5s'], report, report)).output.text, /^Growth is over 5(\.0)? s\./m);
  const empty = reportWith({});
  t.equal(
    (await du(['typo:'], { ...empty, total: { ...empty.total, isExact: true } })).output.text,
    'No keys found.\n',
  );
});
