/** File operations under injected system errors. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { fileError } from '../../cli/system-error.ts';
import { CommitCounterFiles } from '../../src/os/commit-counter-files.ts';
import { makeDataDirectory, replaceText } from '../../src/os/data-directory.ts';
import { FileDirectory } from '../../src/os/file-directory.ts';
import type { Log } from '../../src/ports/log.ts';
import { diskMessage } from '../../src/storage/log/disk-problem.ts';
import { openStored, syncFile, writeWords } from '../../src/storage/log/words.ts';
import { until } from '../process/program.ts';
import { skip } from '../support/skip.ts';

type Callback = (error: Error | null, count?: number) => void;

/** Large enough for the thread pool. */
const LARGE_BYTES = 100_000;
const real = { ...fs, promises: { ...fs.promises } };

function makeFolder(t: Test): string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'quoral-'));
  t.teardown(() => real.rmSync(folder, { recursive: true }));
  return folder;
}

/** Replaces functions of `node:fs` or `node:fs/promises` for one test. */
function inject(t: Test, module: object, functions: Record<string, unknown>): void {
  const originals = Object.fromEntries(
    Object.keys(functions).map((name) => [name, Reflect.get(module, name)]),
  );
  const assign = (values: object): void => {
    Object.assign(module, values);
    syncBuiltinESMExports();
  };
  assign(functions);
  t.teardown(() => assign(originals));
}

const systemError = (code: string, errno = 0) =>
  Object.assign(new Error(`${code}: ${code}, injected`), { code, errno: -errno });
/** As Node reports an error that libuv has no name for. */
const unnamed = (errno: number) => systemError(`Unknown system error -${errno}`, errno);
const failing =
  (error: Error) =>
  (...args: unknown[]) =>
    process.nextTick(args.at(-1) as Callback, error);
const throwing = (error: Error) => () => {
  throw error;
};

/** Calls `onSync` instead of each fsync of a directory. */
function onDirectorySync(t: Test, onSync: (path: string) => void): void {
  const open = async (path: string, ...rest: []) => {
    const handle = await real.promises.open(path, ...rest);
    return (await handle.stat()).isDirectory()
      ? Object.assign(handle, { sync: async () => onSync(path) })
      : handle;
  };
  inject(t, fs.promises, { open });
}

t.test('a failed close is reported, and does not end the process', async (t) => {
  const errors: string[] = [];
  const directory = new FileDirectory(makeFolder(t), (error) => errors.push(error.message));
  const [idle, busy] = [await directory.open('a'), await directory.open('b')];
  const error = systemError('ENOSPC');
  // Without a callback, Node throws the error from the event loop.
  const close = (fd: number, done: Callback = throwing(error)) => real.close(fd, () => done(error));
  inject(t, fs, { close });
  idle.close();
  const synced = syncFile(busy);
  busy.close();
  await synced;
  await until('both errors are reported', () => errors.length === 2);
  t.strictSame(errors, [error.message, error.message]);
});

t.test('a short read or write finishes although the file is closed meanwhile', async (t) => {
  const directory = new FileDirectory(makeFolder(t));
  const short =
    (call: typeof real.read | typeof real.write) =>
    (fd: number, bytes: Uint8Array, start: number, length: number, position: number, done: Callback) =>
      Reflect.apply(call, fs, [fd, bytes, start, Math.min(length, LARGE_BYTES / 4), position, done]);
  inject(t, fs, { read: short(real.read), write: short(real.write) });
  const words = Int32Array.from({ length: LARGE_BYTES / 4 }, (_, i) => i);
  const writer = await directory.open('a');
  const written = writeWords(writer, words, 0);
  writer.close();
  await written;
  const reader = await directory.open('a');
  const bytes = new Uint8Array(LARGE_BYTES);
  const count = reader.read(bytes, 0);
  reader.close();
  t.equal(await count, LARGE_BYTES);
  t.equal(Buffer.compare(bytes, new Uint8Array(words.buffer)), 0);
});

t.test('a commit counter is removed although its close fails', async (t) => {
  const folder = makeFolder(t);
  const counters = new CommitCounterFiles(folder, { debug() {} } as unknown as Log);
  counters.write('run', 7);
  const closeSync = (fd: number) => {
    real.closeSync(fd);
    throw systemError('EIO');
  };
  inject(t, fs, { closeSync });
  counters.remove('run');
  t.strictSame(fs.readdirSync(folder), []);
});

t.test('a file that a corrupt file system cannot open counts as lost', async (t) => {
  if (process.platform !== 'linux') return skip(t, 'needs the error numbers of Linux');
  for (const [name, errno] of Object.entries({ EUCLEAN: 117, EBADMSG: 74 }))
    await t.test(name, async (t) => {
      const directory = new FileDirectory(makeFolder(t));
      inject(t, fs, { open: failing(unnamed(errno)) });
      t.equal(await openStored(directory, 'a'), undefined);
      t.matchStrict(await directory.open('a').catch(diskMessage), new RegExp(`fsck.*\\(${name}, injected`));
    });
});

t.test('an exceeded quota is named by every operation', async (t) => {
  const folder = makeFolder(t);
  const directory = new FileDirectory(folder);
  const file = await directory.open('a');
  t.teardown(() => file.close());
  const quota = () => unnamed(constants.errno.EDQUOT);
  const names = ['open', 'write', 'fdatasync', 'ftruncate'];
  inject(t, fs, {
    ...Object.fromEntries(names.map((name) => [name, failing(quota())])),
    writeSync: throwing(quota()),
  });
  inject(t, fs.promises, { mkdir: () => Promise.reject(quota()), open: () => Promise.reject(quota()) });
  const operations: (() => Promise<unknown>)[] = [
    () => directory.lock(),
    () => directory.open('b'),
    () => directory.sync(),
    () => writeWords(file, new Int32Array(1), 0),
    () => writeWords(file, new Int32Array(LARGE_BYTES), 0),
    () => syncFile(file),
    () => file.truncate(0),
    () => replaceText(join(folder, 'c'), 'text'),
  ];
  for (const operation of operations)
    t.matchStrict(await operation().catch(diskMessage), /^the disk quota is exceeded/, String(operation));
  t.equal(fileError('write', 'x', quota()).message, 'cannot write x: disk quota exceeded');
});

t.test('every new directory is synced in its parent', async (t) => {
  const top = makeFolder(t);
  const synced = new Set<string>();
  onDirectorySync(t, (path) => synced.add(path));
  await makeDataDirectory(join(top, 'a', 'b'));
  t.strictSame([...synced], [top, join(top, 'a')]);
  synced.clear();
  await new FileDirectory(join(top, 'a', 'b', 'log')).lock();
  t.strictSame([...synced], [join(top, 'a', 'b'), join(top, 'a', 'b', 'log')]);
});

t.test('a directory fsync may be unsupported, but must not fail', async (t) => {
  const cases = [
    ['win32', 'EPERM', true],
    ['linux', 'EINVAL', true],
    ['linux', 'EBADF', true],
    ['linux', 'ENOSYS', true],
    ['linux', 'EIO', false],
    ['linux', 'EPERM', false],
    ['win32', 'EIO', false],
  ] as const;
  for (const [platform, code, isTolerated] of cases)
    await t.test(`${code} on ${platform}`, async (t) => {
      const top = makeFolder(t);
      t.intercept(process, 'platform', { value: platform });
      onDirectorySync(t, throwing(systemError(code)));
      const operations = [
        () => makeDataDirectory(join(top, 'data')),
        () => replaceText(join(top, 'CURRENT'), 'text'),
        () => new FileDirectory(top).sync(),
      ];
      for (const operation of operations)
        if (isTolerated) await t.resolves(operation());
        else await t.rejects(operation(), { message: new RegExp(code) });
    });
});
