/** Imports of an export that was cut short. */
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { EXPORT_FORMATS, WRITERS } from '../../cli/transfer/export-format.ts';
import { readItems } from '../../cli/transfer/input/read-items.ts';
import { MalformedLine } from '../../cli/transfer/malformed-line.ts';
import { kvcli } from './kvcli-run.ts';

const RECORDS = [
  { key: Buffer.from('a'), value: Buffer.from('1234'), expiresAtMs: Date.UTC(2040, 0) },
  { key: Buffer.from('b'), value: Buffer.of(255, 254, 253, 252), expiresAtMs: null },
  { key: Buffer.from('c'), value: Buffer.from('x\r\n"y"'), expiresAtMs: null },
];

/** Whether the last record is rejected, or the input as a whole. */
async function endsInError(text: string): Promise<boolean> {
  const detect = { format: undefined, encoding: undefined, columns: undefined, path: undefined };
  let last: unknown;
  try {
    const read = await readItems(Readable.from([Buffer.from(text)]), {
      ...detect,
      hasQuotes: true,
      redisServer: '',
      note() {},
    });
    for await (const { record } of read?.items ?? []) last = record;
  } catch {
    return true;
  }
  return last instanceof MalformedLine;
}

for (const format of EXPORT_FORMATS) {
  t.test(`a ${format} export that is cut within a record is rejected`, async (t) => {
    const { head, line } = WRITERS[format];
    const wrong: string[] = [];
    let before = head;
    for (const record of RECORDS) {
      const text = line(record);
      for (let length = 1; length < text.replace(/\r?\n$/, '').length; length++) {
        if (!(await endsInError(before + text.slice(0, length)))) wrong.push(text.slice(0, length));
      }
      before += text;
    }
    t.strictSame(wrong, []);
    t.matchStrict(await kvcli(['import', '-'], { input: before }), { exitCode: 0, client: { size: 3 } });
  });
}

t.test('a gzipped export fails wherever it is cut', async (t) => {
  const lines = Array.from({ length: 200 }, (_, i) => `{"key":"k${i}","value":"${i}"}\n`);
  const packed = gzipSync(lines.join(''));
  for (const length of [1, 2, 10, 11, packed.length >> 1, packed.length - 8, packed.length - 1])
    t.equal(
      (await kvcli(['import', '-'], { input: packed.subarray(0, length) })).exitCode,
      2,
      `${length} bytes`,
    );
});

t.test('a last row without a line end is stored, unless it may be a cut row of an export', async (t) => {
  const { head } = WRITERS.csv;
  for (const input of ['key,value\na,1', 'key,value,expiresAt\r\na,1', `${head}a,1,,,`, `${head}a,1\r\n`])
    t.matchStrict(await kvcli(['import', '-'], { input }), { exitCode: 0, client: { size: 1 } }, input);
  const { output, exitCode, client } = await kvcli(['import', '-'], { input: `${head}a,1` });
  t.strictSame([exitCode, client.size], [2, 0]);
  t.matchStrict(output.notes.join('\n'), /line 2: .*the export looks truncated/);
});
