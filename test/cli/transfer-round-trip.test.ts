/** Seeded round trips: any records come back exactly, from any dialect of table and any format of export. */
import { deepStrictEqual } from 'node:assert';
import { gzipSync } from 'node:zlib';
import { test } from 'tap';
import { fc } from '../support/fast-check.ts';
import { inLong } from '../support/long.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { kvcli } from './kvcli-run.ts';

const SPECIAL = [...'"\',;|\t\r\n \0\\/_(=+-@#{[\u00a0\u2028\ufeffà', '\r\n', '""', 'key', 'value'];
const text = (minLength: number) =>
  fc.string({
    unit: fc.oneof(
      fc.constantFrom(...SPECIAL),
      fc.string({ unit: 'binary-ascii', minLength: 1, maxLength: 1 }),
      fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }),
    ),
    minLength,
    maxLength: 6,
  });
const bytes = (minLength: number) =>
  fc.oneof(
    fc.uint8Array({ minLength }),
    text(minLength).map((each) => Buffer.from(each)),
  );
const expiry = fc.option(fc.integer({ min: Date.UTC(2040, 0, 1), max: Date.UTC(2100, 0, 1) }));

const dialects = fc.record({
  delimiter: fc.constantFrom(',', ';', '\t', '|'),
  before: fc.constantFrom('', ' '),
  after: fc.constantFrom('', ' '),
  newline: fc.constantFrom('\n', '\r\n', '\r'),
  quotesAll: fc.boolean(),
  endsWithNewline: fc.boolean(),
  columns: fc.shuffledSubarray([0, 1, 2, 3], { minLength: 4 }),
  encoding: fc.constantFrom('utf8', 'utf8 with mark', 'utf16le', 'utf16be', 'gzip'),
  chunkBytes: fc.integer({ min: 1, max: 200 }),
});
type Dialect = typeof dialects extends fc.Arbitrary<infer T> ? T : never;

/** Shares no code with the product, and quotes only where a reader could not do without. */
function tableOf(rows: readonly string[][], dialect: Dialect): string {
  const { delimiter, before, after, newline, quotesAll, columns } = dialect;
  const isPadded = before !== '' || after !== '';
  const cellOf = (cell: string) => {
    const losesSpace = isPadded ? /^[ \t]|[ \t]$/.test(cell) : /^[ \t]+$/.test(cell);
    const needsQuotes = cell.includes(delimiter) || /^[ \t]*"|[\r\n]/.test(cell) || losesSpace;
    return quotesAll || needsQuotes ? `"${cell.replaceAll('"', '""')}"` : cell;
  };
  const lines = rows.map((row) => columns.map((i) => cellOf(row[i]!)).join(before + delimiter + after));
  return lines.join(newline) + (dialect.endsWithNewline ? newline : '');
}

function chunksOf(table: string, { encoding, chunkBytes }: Dialect): Buffer[] {
  const file = {
    utf8: () => Buffer.from(table),
    'utf8 with mark': () => Buffer.from(`\ufeff${table}`),
    utf16le: () => Buffer.from(`\ufeff${table}`, 'utf16le'),
    utf16be: () => Buffer.from(`\ufeff${table}`, 'utf16le').swap16(),
    gzip: () => gzipSync(table),
  }[encoding]();
  const length = Math.ceil(file.length / chunkBytes);
  return Array.from({ length }, (_, i) => file.subarray(i * chunkBytes, (i + 1) * chunkBytes));
}

function clientWith(
  records: readonly [string | Uint8Array, string | Uint8Array, number | null, ...unknown[]][],
) {
  const client = new FakeClient(new AutoClock());
  for (const [key, value, expiresAtMs] of records) client.put(key, value, expiresAtMs);
  return client;
}

async function contents(client: FakeClient): Promise<string[]> {
  const found: string[] = [];
  for await (const { key, value, expiresAtMs } of client.scan({ values: true }))
    found.push(`${Buffer.from(key).toString('hex')} ${Buffer.from(value!).toString('hex')} ${expiresAtMs}`);
  return found.sort();
}

test('any text is imported exactly from any dialect, and lines are counted right', async () => {
  const records = fc.array(fc.tuple(text(1), text(0), expiry, text(0)), { minLength: 1, maxLength: 8 });
  await fc.assert(
    fc.property(records, dialects, async (given, dialect) => {
      const rows = given.map(([key, value, expiresAtMs, note]) => [key, value, `${expiresAtMs ?? ''}`, note]);
      const table = tableOf([['key', 'value', 'expiresAt', 'note'], ...rows], dialect);
      const { client, output } = await kvcli(['import', '-', '--json'], { input: chunksOf(table, dialect) });
      deepStrictEqual(await contents(client), await contents(clientWith(given)));
      const { lines, failed } = output.json[0] as { lines: number; failed: number };
      const expected = table.split(/\r\n|\r|\n/).length - (dialect.endsWithNewline ? 1 : 0);
      deepStrictEqual({ lines, failed }, { lines: expected, failed: 0 });
    }),
    { numRuns: inLong(300, 50) },
  );
});

test('any bytes survive an export and an import in any format', async (t) => {
  const dir = t.testdir({});
  const records = fc.array(fc.tuple(bytes(1), bytes(0), expiry), { maxLength: 30, size: 'max' });
  for (const name of ['x.ndjson', 'x.csv', 'x.tsv', 'x.ndjson.gz', 'x.csv.gz']) {
    await fc.assert(
      fc.property(records, async (given) => {
        const source = clientWith(given);
        await kvcli(['export', `${dir}/${name}`], { client: source });
        const { client, exitCode } = await kvcli(['import', `${dir}/${name}`]);
        deepStrictEqual([await contents(client), exitCode], [await contents(source), 0]);
      }),
      { numRuns: inLong(25, 5) },
    );
  }
});
