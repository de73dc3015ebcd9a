/** Imports of files in which a collection takes several records. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { sampleStream } from '../../support/stream-samples.ts';
import { kvcli } from '../kvcli-run.ts';

const part = (offset: unknown, value: string[], fields = {}, total = 4) =>
  JSON.stringify({ key: 's', type: 'set', part: { offset, total, value }, ...fields });
const [A, B, C] = [part(0, ['d', 'a']), part(2, ['c']), part(3, ['b'])];
const OLD = '{"key":"s","value":"old"}';
const WHOLE = '["a","b","c","d"]\n';

async function imported(lines: readonly string[], ...options: string[]) {
  const { exitCode, output, client } = await kvcli(['import', '-', ...options], { input: lines.join('\n') });
  const value = (await kvcli(['get', 's'], { client })).output.text;
  return { exitCode, value, text: output.text, notes: output.notes.join('\n') };
}

t.test('complete parts are one record, in file order', async (t) => {
  const expired = { expiresAt: '2002-01-01' };
  const rows: [lines: string[], value: string, stored: number][] = [
    [[OLD, A, B, C], WHOLE, 2],
    [[A, B, C, OLD], 'old', 2],
    [[A, B, C, A, B, C], WHOLE, 2],
    [[`[${A},${B},${C}]`], WHOLE, 1],
    [[A, B.replace('"value":["c"]', '"valueBase64":["Yw=="]'), C], WHOLE, 1],
    [[OLD, part(0, ['a'], expired, 2), part(1, ['b'], expired, 2)], 'old', 1],
    [['{"key":"s","value":"wheel","part":{"offset":1}}'], 'wheel', 1],
  ];
  for (const [lines, value, stored] of rows) {
    const run = await imported(lines, '--json');
    t.strictSame([run.exitCode, run.value, JSON.parse(run.text).stored], [0, value, stored], lines.join());
  }
});

t.test('damaged parts leave the key unchanged, and all go to the rejects file', async (t) => {
  const rejects = `${t.testdir()}/rejects`;
  const rows: [lines: string[], message: RegExp][] = [
    [[A, B], /^line 2: the set "s" was not stored: its parts end after 3 of 4 elements/],
    [[A, B, C.slice(0, -5)], /truncated.*\nline 4: not JSON/],
    [[A, C, B], /line 3 has the offset 3 instead of 2/],
    [[B, C], /line 2 has the offset 2 instead of 0/],
    [[A, B, C, C], /line 5 has the offset 3 instead of 4/],
    [[A, B, part(3, ['a'])], /repeat an element/],
    [[A, B, part(3, ['b'], { type: 'list' })], /another type, total or expiry/],
    [[A, B, part(3, ['b'], {}, 5)], /another type, total or expiry/],
    [[A, B, part(3, ['b'], { db: 1 })], /end after 3 of 4/],
    [[A, B, part(3, ['b'], { key: 't' })], /end after 3 of 4/],
    [[part('0', ['a'])], /"part" must have/],
    [[part(0, ['a', 'b'], {}, 1)], /"part" must have/],
  ];
  for (const [lines, message] of rows) {
    const { exitCode, value, notes } = await imported([OLD, ...lines], '--rejects', rejects, '--force');
    t.matchStrict(notes, message);
    t.strictSame([exitCode, value, readFileSync(rejects, 'utf8')], [2, 'old', `${lines.join('\n')}\n`]);
  }
});

t.test('--strict stores nothing after an incomplete collection', async (t) => {
  t.hasStrict(await imported([A, OLD], '--strict'), { exitCode: 2, value: '' });
});

t.test('every row of a stream counts towards its parts', async (t) => {
  const whole = sampleStream(1);
  const { pending, entries, ...head } = whole;
  const [first, second, third, repeating] = (
    [
      [0, head],
      [6, { pending }],
      [8, { entries }],
      [8, { pending: pending.slice(1) }],
    ] as const
  ).map(([offset, rows]) =>
    JSON.stringify({ key: 's', type: 'stream', part: { offset, total: 9, value: { entries: [], ...rows } } }),
  );
  t.strictSame(JSON.parse((await imported([first!, second!, third!])).value), whole);
  t.matchStrict((await imported([first!, third!])).notes, /offset 8 instead of 6/);
  t.matchStrict((await imported([first!, second!, repeating!])).notes, /repeat an element/);
});
