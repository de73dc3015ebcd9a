/** `kvcli backup` and `kvcli backup verify`, against a scripted node. */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import t from 'tap';
import { StreamOutput } from '../../../cli/output/output.ts';
import { definite, type ErrorCode } from '../../../src/base/errors.ts';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { packRecords } from '../../../src/wire/backup-records.ts';
import { AutoClock } from '../auto-clock.ts';
import { FakeClient } from '../fake-client.ts';
import { kvcli } from '../kvcli-run.ts';
import { MemoryOutput } from '../memory-output.ts';
import { backupBytes, KEY, ORIGIN, record, recordsIn, streamOf } from './backup-files.ts';

const PAGES = [[record('a', '1'), record(USERS_KEY, 'users')], [], [record('b', '2', 1_900_000_000_000)]];

/** Serves `PAGES`. `onRequest` gets `begin`, `page 0`, `keep`, `end true` and so on, and may throw the node's error. */
class BackupClient extends FakeClient {
  /** All but `keep`. */
  readonly requests: string[] = [];
  readonly #onRequest: (request: string) => unknown;

  constructor(onRequest: (request: string) => unknown = () => {}) {
    super(new AutoClock());
    this.#onRequest = onRequest;
  }

  override beginBackup = async () => {
    await this.#receive('begin');
    return {
      cut: { ...ORIGIN, pauseMs: 12.3 },
      isFollowed: false,
      page: async (cursor: Uint8Array | undefined) => {
        const index = cursor?.[0] ?? 0;
        await this.#receive(`page ${index}`);
        const next = index + 1 < PAGES.length ? Uint8Array.of(index + 1) : undefined;
        return { records: packRecords(PAGES[index]!), cursor: next, progress: (index + 1) / PAGES.length };
      },
      keep: () => this.#receive('keep'),
      end: (isComplete: boolean) => this.#receive(`end ${isComplete}`),
    };
  };

  async #receive(request: string): Promise<void> {
    if (request !== 'keep') this.requests.push(request);
    await this.#onRequest(request);
  }
}

/** Fails each named request with these codes in turn. */
function failing(script: Record<string, ErrorCode[]>): BackupClient {
  return new BackupClient((request) => {
    const code = script[request]?.shift();
    if (code !== undefined) throw definite(code, 'the reason');
  });
}

t.test('a backup is private, complete before the node is told so, and verifies offline', async (t) => {
  const folder = t.testdir({ key: `${KEY}\n` });
  const [path, key] = [join(folder, 'b'), ['--key-file', join(folder, 'key')]];
  let filesAtEnd: string[] = [];
  const client = new BackupClient((request) => {
    if (request === 'end true') filesAtEnd = readdirSync(folder).sort();
  });
  const { exitCode, output } = await kvcli(['backup', path, ...key], { client });
  t.equal(exitCode, 0);
  t.matchStrict(
    output.text,
    /^backed up 2 keys of cluster c1 as of 2027-01-15T08:00:00.000Z, \d+ B, encrypted, in .*; writes paused for 12 ms\n$/,
  );
  t.strictSame(client.requests, ['begin', 'page 0', 'page 1', 'page 2', 'end true']);
  t.strictSame(filesAtEnd, ['b', 'key']);
  t.equal(statSync(path).mode & 0o777, 0o600);
  t.strictSame(await recordsIn(path, KEY), PAGES.flat());
  for (const args of [
    ['verify', path, ...key],
    [...key, 'verify', path],
  ]) {
    const verified = await kvcli(['backup', ...args]);
    t.matchStrict(verified, {
      exitCode: 0,
      hosts: { length: 0 },
      output: { text: /^verified 2 keys of cluster c1 .* encrypted\n$/ },
    });
  }
});

t.test('with -, standard output has only the backup, and --json describes it as verify does', async (t) => {
  const { exitCode, output } = await kvcli(['backup', '-', '--json'], { client: new BackupClient() });
  t.equal(exitCode, 0);
  t.strictSame(await recordsIn(streamOf(output.bytes)), PAGES.flat());
  const { pauseMs, elapsedMs, ...file } = JSON.parse(output.notes.at(-1)!);
  t.strictSame([pauseMs, typeof elapsedMs], [12, 'number']);
  t.matchStrict(file, {
    id: /^[0-9a-f]{32}$/,
    clusterId: 'c1',
    takenAtMs: ORIGIN.takenAtMs,
    encrypted: false,
    keys: 2,
    bytes: output.bytes.length,
  });
  t.strictSame((await kvcli(['backup', 'verify', '-', '--json'], { input: output.bytes })).output.json, [
    file,
  ]);
});

t.test('verify exits 2 for a truncated file', async (t) => {
  const input = (await backupBytes(PAGES)).subarray(0, -1);
  const { exitCode, output } = await kvcli(['backup', 'verify', '-', '--quiet'], { input });
  t.strictSame([exitCode, output.text], [2, '']);
  t.matchStrict(output.notes, [/^kvcli: standard input is truncated/]);
});

t.test('a bad destination or key is refused before any request', async (t) => {
  const folder = t.testdir({ key: KEY, short: 'abc' });
  const cases: [args: string[], message: RegExp, isTerminal?: boolean][] = [
    [['-'], /a backup is binary/, true],
    [['-', '--output', 'csv'], /--output csv cannot be used/],
    [[folder], /is a directory/],
    [[join(folder, 'none', 'b')], /no such file or directory/],
    [[join(folder, 'key'), '--key-file', join(folder, 'key')], /is the key file/],
    [[join(folder, 'b'), '--key-file', join(folder, 'short')], /fewer than 32 characters/],
    [['verify'], /missing required argument/],
    [['verfy', 'b'], /too many arguments/],
  ];
  for (const [args, message, isTerminal = false] of cases)
    t.matchStrict(await kvcli(['backup', ...args], { isTerminal }), {
      exitCode: 2,
      hosts: { length: 0 },
      output: { notes: [message] },
    });
  t.matchStrict((await kvcli([], { input: 'backup -\n' })).output.notes, [/results of piped commands/]);
  t.strictSame(readdirSync(folder).sort(), ['key', 'short']);
});

t.test('transient failures are retried, and each reason is shown once', async (t) => {
  const client = failing({
    begin: ['BUSY', 'BUSY', 'QUORUM_UNAVAILABLE'],
    'page 1': ['TIMEOUT', 'CONNECTION_LOST'],
  });
  const { exitCode, output } = await kvcli(['backup', '-'], { client });
  t.equal(exitCode, 0);
  t.strictSame(await recordsIn(streamOf(output.bytes)), PAGES.flat());
  t.strictSame(
    output.notes.filter((note) => note.includes('retrying')),
    ['kvcli: retrying after BUSY: the reason', 'kvcli: retrying after TIMEOUT: the reason'],
  );
});

t.test('a backup that fails keeps the earlier file, leaves no other, and is released', async (t) => {
  const folder = t.testdir({ b: 'earlier' });
  const always = (code: ErrorCode) => Array<ErrorCode>(1000).fill(code);
  const cases: [script: Record<string, ErrorCode[]>, last: string, message: RegExp][] = [
    [{ begin: ['PERMISSION_DENIED'] }, 'begin', /log in as another user/],
    [{ begin: always('QUORUM_UNAVAILABLE') }, 'begin', /the reason; check the nodes/],
    [{ 'page 2': ['BAD_REQUEST'] }, 'end false', /the reason; take the backup again$/],
    [{ 'page 1': always('CONNECT_FAILED') }, 'end false', /CONNECT_FAILED/],
  ];
  for (const [script, last, message] of cases) {
    const client = failing(script);
    const { exitCode, output } = await kvcli(['backup', join(folder, 'b'), '--quiet'], { client });
    t.strictSame([exitCode, output.text, client.requests.at(-1)], [2, '', last]);
    t.matchStrict(output.notes, [message]);
    t.strictSame([readdirSync(folder), readFileSync(join(folder, 'b'), 'utf8')], [['b'], 'earlier']);
  }
});

t.test('an interrupt releases the backup and leaves no file', async (t) => {
  const folder = t.testdir();
  for (const at of ['begin', 'page 2']) {
    const interrupt = new AbortController();
    const client = new BackupClient((request) => request === at && interrupt.abort());
    const { exitCode, output } = await kvcli(['backup', join(folder, 'b'), '--quiet'], {
      client,
      signal: interrupt.signal,
    });
    t.strictSame([exitCode, output.notes, readdirSync(folder)], [2, ['kvcli: backup interrupted'], []]);
    t.strictSame(
      client.requests.filter((request) => request.startsWith('end')),
      ['end false'],
    );
  }
});

t.test('while the output blocks, one page is fetched ahead and the backup is kept alive', async (t) => {
  let [keeps, writes] = [0, 0];
  let unblock = () => {};
  let requestsWhileBlocked: string[] = [];
  const client = new BackupClient(
    (request) => request === 'keep' && writes === 3 && ++keeps === 10 && unblock(),
  );
  const output = new MemoryOutput();
  output.write = async () => {
    // The third write is the first block of records.
    if (++writes !== 3) return;
    await new Promise<void>((resolve) => (unblock = resolve));
    requestsWhileBlocked = [...client.requests];
  };
  t.equal((await kvcli(['backup', '-'], { client, output })).exitCode, 0);
  t.strictSame(requestsWhileBlocked, ['begin', 'page 0', 'page 1']);
});

t.test('a reader that closes the pipe early fails the backup', async (t) => {
  const [client, output] = [new BackupClient(), new MemoryOutput()];
  output.writesMax = 4;
  t.equal((await kvcli(['backup', '-', '--quiet'], { client, output })).exitCode, 2);
  t.matchStrict(output.notes, [/closed it before the backup was complete/]);
  t.equal(client.requests.at(-1), 'end false');
});

t.test('a failure of the last buffered write to standard output is reported by drain', async (t) => {
  const full = Object.assign(new Error('full'), { code: 'ENOSPC' });
  const stream = new Writable({ write: (_chunk, _encoding, done) => setImmediate(done, full) });
  const output = new StreamOutput(stream, new Writable(), {});
  await output.write('trailer');
  await t.rejects(output.drain(), /cannot write standard output: no space left/);
});

t.test('a complete backup succeeds with a warning if the node does not confirm its end', async (t) => {
  const path = join(t.testdir(), 'b');
  const { exitCode, output } = await kvcli(['backup', path, '--quiet'], {
    client: failing({ 'end true': ['TIMEOUT'] }),
  });
  t.equal(exitCode, 0);
  t.matchStrict(output.notes, [/warning: the backup is complete, but/]);
  t.strictSame(await recordsIn(path), PAGES.flat());
});

t.test('a file with over ten times as many keys is replaced only with --force', async (t) => {
  const withKeys = (count: number, key?: string) =>
    backupBytes([Array.from({ length: count }, (_, i) => record(`k${i}`, randomUUID().repeat(i)))], key);
  const files = {
    shrunk: await withKeys(20),
    emptied: await withKeys(21),
    encrypted: await withKeys(200, KEY),
  };
  const folder = t.testdir(files);
  const backUp = (name: string, ...args: string[]) =>
    kvcli(['backup', join(folder, name), ...args], { client: new BackupClient() });
  t.equal((await backUp('shrunk')).exitCode, 0);
  for (const name of ['emptied', 'encrypted'] as const) {
    const { exitCode, output } = await backUp(name);
    t.equal(exitCode, 2);
    t.matchStrict(output.notes.join(), /and the cluster now has 2 keys, so the file was kept.*--force/s);
    t.strictSame(readFileSync(join(folder, name)), files[name]);
    t.equal((await backUp(name, '--force')).exitCode, 0);
  }
  t.strictSame(readdirSync(folder).sort(), Object.keys(files).sort());
});
