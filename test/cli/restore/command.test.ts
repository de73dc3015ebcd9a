/** The `restore` command against a client that answers every step by itself: input, options and messages. */

import t from 'tap';
import { BackupWriter } from '../../../cli/backup/writer.ts';
import { toBytes } from '../../../src/base/bytes.ts';
import { storedKey } from '../../../src/base/databases.ts';
import { definite, KvError } from '../../../src/base/errors.ts';
import { KEY_BYTES_MAX } from '../../../src/base/limits.ts';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { packRecords, unpackRecords } from '../../../src/wire/backup-records.ts';
import type { Body } from '../../../src/wire/body.ts';
import { RESTORE_SETTLE_MS } from '../../../src/wire/restore-timing.ts';
import { AutoClock } from '../auto-clock.ts';
import { backupBytes, ORIGIN, record } from '../backup/backup-files.ts';
import { FakeClient } from '../fake-client.ts';
import { kvcli } from '../kvcli-run.ts';

const chunks: Uint8Array[] = [];
const origin = { clusterId: 'old', takenAtMs: 0, versionTime: 500, redisBehavior: '7.4' } as const;
const writer = await BackupWriter.start(async (bytes) => void chunks.push(bytes), origin);
for (const key of [toBytes('a'), toBytes('b'), USERS_KEY])
  await writer.add(packRecords([{ key, value: toBytes('v'), expiryMs: 0 }]));
await writer.finish();
const BACKUP = Buffer.concat(chunks);

/** @param answer replaces the usual reply to a step, or throws. */
async function restore(
  args: string[],
  answer: (body: Body) => Body | undefined = () => undefined,
  input: Buffer = BACKUP,
) {
  const client = new FakeClient(new AutoClock());
  const steps: Body[] = [];
  client.restoreStep = async (body) => {
    steps.push({ ...body, atMs: client.clock.monotonicMs() });
    const done = body.step === 'write' ? unpackRecords(body.records as Uint8Array).length : 0;
    return {
      version: [0, 0],
      redisBehavior: '7.4',
      canLoad: true,
      ...(answer(body) ?? { begun: true, done, expired: 0, restored: ['app'] }),
    };
  };
  const { exitCode, output } = await kvcli(['restore', '-', '--quiet', ...args], { client, input });
  const named = (name: string) => steps.find(({ step }) => step === name);
  return { exitCode, text: output.text, notes: output.notes.join('\n'), steps, named };
}

t.test('the clocks advance before the first write, and users come last', async (t) => {
  const { exitCode, text, steps } = await restore([]);
  t.equal(exitCode, 0);
  t.matchStrict(text, /^restored 2 keys and 1 user in /);
  t.strictSame(
    steps.map(({ step }) => step).filter((step) => step !== 'progress'),
    ['inspect', 'probe', 'clock', 'begin', 'write', 'write', 'users', 'inspect', 'finish'],
  );
  t.equal((await restore(['--no-users'])).named('users'), undefined);
});

t.test('a backup under redis-behavior 7.0 is restored with a warning that says what to check', async (t) => {
  const older = await backupBytes([[record('k', 'v')]]);
  const { exitCode, notes, named } = await restore([], undefined, older);
  t.strictSame([exitCode, named('behavior')], [0, undefined]);
  t.matchStrict(notes, /redis-behavior 7.0.*check that your programs follow a scan cursor/);
});

t.test('a cluster of 0.8.0 on redis-behavior 7.0 gets the behaviour of the backup', async (t) => {
  const { named } = await restore([], ({ step }) =>
    step === 'inspect' ? { redisBehavior: undefined } : undefined,
  );
  t.equal(named('behavior')?.behavior, '7.4');
});

t.test('the added users are named, or all that may have been added', async (t) => {
  const restored = ['app', 'former'];
  const notesOf = async (...replies: (Body | Error)[]) => {
    const { notes } = await restore(['--overwrite'], ({ step }) => {
      const reply = step === 'users' ? replies.shift() : undefined;
      if (reply instanceof Error) throw reply;
      return reply;
    });
    return notes;
  };
  t.matchStrict(await notesOf({ restored, added: ['former'] }), /were added, .* permissions: former$/);
  t.equal(await notesOf({ restored, added: [] }), '');
  const lost = new KvError('CONNECTION_LOST', 'lost', { definite: false });
  t.matchStrict(await notesOf(lost, { restored, added: [] }), /unless they existed: app, former$/);
});

t.test('a file that is damaged at its end is refused before any request', async (t) => {
  const { exitCode, notes, steps } = await restore([], undefined, BACKUP.subarray(0, -1));
  t.strictSame([exitCode, steps.length], [2, 0]);
  t.matchStrict(notes, /standard input is truncated/);
});

t.test('an empty prefix is refused', async (t) => {
  const { exitCode, steps } = await restore(['--prefix', '']);
  t.strictSame([exitCode, steps.length], [2, 0]);
});

t.test('options that cannot work fail before any request', async (t) => {
  const anyType = { ...ORIGIN, anyType: true };
  const inThree = await backupBytes([[record(storedKey(3, toBytes('shop:1')), 'v')]], undefined, anyType);
  const cases: [string[], RegExp, Buffer?][] = [
    [['--prefix', 'c'], /the backup has no key with the prefix "c"/],
    [['--prefix', 'a*'], /a prefix is no pattern/],
    [['--prefix', 'shop:'], /database 3 has such keys: add --db 3/, inThree],
    [['--into', ''], /--into is empty/],
    [['--into', 'x'.repeat(KEY_BYTES_MAX)], /--into cannot be put before "a"/],
    [['--missing-only', '--overwrite'], /cannot be used with/],
    [['--abandon'], /--abandon takes no file/],
  ];
  for (const [args, message, input] of cases) {
    const { exitCode, notes, steps } = await restore(args, undefined, input);
    t.strictSame([exitCode, steps.length], [2, 0]);
    t.matchStrict(notes, message);
  }
});

t.test('the token options choose the version time', async (t) => {
  const timeOf = async (...args: string[]) => (await restore(args)).named('clock')?.time;
  t.equal(await timeOf('--min-token', '7'), 500);
  t.equal(await timeOf('--min-token', '900'), 900);
  t.equal(await timeOf('--reset-tokens'), undefined);
});

t.test('a full cluster leaves the restore unfinished, with advice', async (t) => {
  const { exitCode, notes, named } = await restore([], ({ step }) => {
    if (step === 'write') throw definite('NO_SPACE', 'n1 is full');
    return undefined;
  });
  t.strictSame([exitCode, named('finish')], [2, undefined]);
  t.matchStrict(notes, /unfinished: NO_SPACE: n1 is full; add disk space.*again to resume/);
});

t.test('a run that takes over finishes only after the writes of the earlier run have ended', async (t) => {
  const marker = { backup: writer.header.id, takenAtMs: 0, prefix: new Uint8Array(0), run: 'r', blocks: 1 };
  const { text, named } = await restore([], ({ step }) => (step === 'inspect' ? { marker } : undefined));
  t.matchStrict(text, /resumed after 1 key/);
  t.ok(Number(named('finish')?.atMs) - Number(named('begin')?.atMs) >= RESTORE_SETTLE_MS);
});
