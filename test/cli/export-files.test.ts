/** The format and permissions of the file that `kvcli export` writes, and its retries. */
import { chmodSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { test } from 'tap';
import { definite, indefinite, type KvError } from '../../src/base/errors.ts';
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../src/base/limits.ts';
import { ScanEntry, scanPages } from '../../src/client/scan.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { kvcli } from './kvcli-run.ts';

const JSONL = '{"key":"a","value":"1"}\n';
const CSV = '\ufeffkey,value,expiresAt,keyBase64,valueBase64\r\na,1,,,\r\n';
const SLOW = indefinite('TIMEOUT', 'no reply');

function oneRecord(): FakeClient {
  const client = new FakeClient(new AutoClock());
  client.put('a', '1');
  return client;
}

/** Three pages of one record each. `fault` receives the pages requested so far. */
function paged(fault: (pages: readonly number[]) => KvError | undefined) {
  const client = new FakeClient(new AutoClock());
  const pages: number[] = [];
  client.scan = (options = {}) =>
    scanPages(async (cursor) => {
      const page = cursor?.[0] ?? 0;
      pages.push(page);
      const error = fault(pages);
      if (error !== undefined) throw error;
      const entries = [new ScanEntry(Buffer.from(`k${page}`), Buffer.from('v'), null)];
      return { entries, cursor: page < 2 ? Uint8Array.of(page + 1) : null, unreadable: [] };
    }, options);
  return { client, pages };
}

test('the extension chooses the format and the compression, and --format wins', async (t) => {
  const dir = t.testdir({});
  for (const [name, expected, ...args] of [
    ['x.csv', CSV],
    ['X.CSV', CSV],
    ['x.tsv', CSV.replaceAll(',', '\t')],
    ['x.json', JSONL],
    ['x.csv.bak', JSONL],
    ['x.ndjson.gz', JSONL],
    ['x.csv.gz', CSV],
    ['y.csv', JSONL, '--format', 'jsonl'],
    ['y.ndjson.gz', CSV, '--format', 'csv'],
  ] as const) {
    const { output } = await kvcli(['export', `${dir}/${name}`, '--json', ...args], { client: oneRecord() });
    const file = readFileSync(`${dir}/${name}`);
    t.equal((name.endsWith('.gz') ? gunzipSync(file) : file).toString(), expected, name);
    t.matchStrict(output.json, [{ records: 1, bytes: file.length }]);
  }
});

test('--format csv and --output csv can be combined', async (t) => {
  const { output, exitCode } = await kvcli(['export', '--format', 'csv', '--output', 'csv'], {
    client: oneRecord(),
  });
  t.strictSame([output.text, exitCode], ['key,value,expiresAt,keyBase64,valueBase64\na,1,,,\n', 0]);
});

test('a name that promises another format is refused, unless --format is given', async (t) => {
  const dir = t.testdir({});
  for (const name of ['a.xlsx', 'A.XLS', 'a.parquet.gz', 'dump.rdb', 'a.csv.zst', 'a.zip']) {
    const { exitCode, output } = await kvcli(['export', `${dir}/${name}`], { client: oneRecord() });
    t.strictSame([exitCode, readdirSync(dir)], [2, []], name);
    t.matchStrict(output.notes, [/cannot write \.\w+ files; .*\.csv/]);
  }
  await kvcli(['export', `${dir}/a.xls`, '--format', 'csv'], { client: oneRecord() });
  t.equal(readFileSync(`${dir}/a.xls`, 'utf8'), CSV);
});

test('a file is private, unless it replaces one that only a group shares', async (t) => {
  const path = `${t.testdir({})}/out`;
  const commands = [
    ['export', path],
    ['import', '-', '--rejects', path, '--force'],
  ];
  for (const [before, after] of [
    [undefined, 0o600],
    [0o644, 0o600],
    [0o664, 0o600],
    [0o640, 0o640],
    [0o400, 0o400],
  ])
    for (const args of commands) {
      rmSync(path, { force: true });
      if (before !== undefined) {
        writeFileSync(path, 'older');
        chmodSync(path, before);
      }
      await kvcli(args, { client: oneRecord(), input: '{"key":"a"}\n' });
      t.equal(statSync(path).mode & 0o777, after, `${args[0]} over ${before?.toString(8)}`);
      t.matchStrict(readFileSync(path, 'utf8'), /"key":"a"/);
    }
});

test('a page that fails is requested again from its cursor', async (t) => {
  const { client, pages } = paged(({ length }) => ([1, 3, 4].includes(length) ? SLOW : undefined));
  const { output, exitCode } = await kvcli(['export', '--attempts', '3'], { client });
  t.equal(exitCode, 0);
  t.strictSame(pages, [0, 0, 1, 1, 1, 2]);
  t.strictSame(
    output.json,
    ['k0', 'k1', 'k2'].map((key) => ({ key, value: 'v' })),
  );
  t.matchStrict(output.notes[0], /^kvcli: retrying after TIMEOUT: no reply/);
});

test('retries are bounded, and a failed export leaves no file', async (t) => {
  const dir = t.testdir({});
  for (const [error, attempts] of [
    [SLOW, 10],
    [definite('BAD_REQUEST', 'no'), 1],
  ] as const) {
    const { client, pages } = paged(({ length }) => (length > 1 ? error : undefined));
    const { output, exitCode } = await kvcli(['export', `${dir}/x.gz`], { client });
    t.strictSame([exitCode, pages.length, readdirSync(dir)], [2, 1 + attempts, []]);
    t.matchStrict(output.notes.at(-1), new RegExp(`^kvcli: ${error.code}: `));
  }
});

test('pages that are always slower than the default timeout are awaited, unless --timeout is given', async (t) => {
  const pageMs = REQUEST_TIMEOUT_MS_DEFAULT + 1000;
  for (const [expected, ...args] of [[0], [2, '--timeout', '1s']] as const) {
    const client = new FakeClient(new AutoClock());
    client.scan = (options = {}) =>
      scanPages(async () => {
        if ((options.timeoutMs ?? REQUEST_TIMEOUT_MS_DEFAULT) < pageMs) throw SLOW;
        return { entries: [], cursor: null, unreadable: [] };
      }, options);
    t.equal((await kvcli(['export', ...args], { client })).exitCode, expected);
  }
});

test('an interrupt ends the retries', async (t) => {
  const interrupt = new AbortController();
  const { client, pages } = paged(({ length }) => {
    if (length === 3) interrupt.abort();
    return length > 1 ? SLOW : undefined;
  });
  const { output, exitCode } = await kvcli(['export'], { client, signal: interrupt.signal });
  t.strictSame(
    [exitCode, pages, output.notes.at(-1)],
    [2, [0, 1, 1], 'kvcli: export interrupted after 1 record'],
  );
});
