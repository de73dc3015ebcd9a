/** A committed export or rejects file survives a power loss. */
import { existsSync, fstatSync, readFileSync } from 'node:fs';
import { type FileHandle, open, readFile } from 'node:fs/promises';
import { type Test, test } from 'tap';
import { AtomicFile } from '../../cli/transfer/files.ts';

/** Writes and commits a file, calling `onSync` instead of each fsync. */
async function commit(t: Test, path: string, onSync: (isDirectory: boolean) => void): Promise<void> {
  const handle = await open(process.execPath);
  await handle.close();
  t.capture(Object.getPrototypeOf(handle) as FileHandle, 'sync', async function (this: FileHandle) {
    onSync(fstatSync(this.fd).isDirectory());
  });
  const file = await AtomicFile.create(path);
  await file.write('data');
  await file.commit();
}

function failingDirectory(code: string): (isDirectory: boolean) => void {
  return (isDirectory) => {
    if (isDirectory) throw Object.assign(new Error(code), { code });
  };
}

test('the file is fsynced before the rename, and its directory after it', async (t) => {
  const path = `${t.testdir({})}/x`;
  const syncs: object[] = [];
  await commit(t, path, (isDirectory) => syncs.push({ isDirectory, isRenamed: existsSync(path) }));
  t.strictSame(syncs, [
    { isDirectory: false, isRenamed: false },
    { isDirectory: true, isRenamed: true },
  ]);
});

test('a failed fsync of the directory is reported', async (t) => {
  await t.rejects(commit(t, `${t.testdir({})}/x`, failingDirectory('EIO')), /cannot write .*x: EIO/);
});

test('a directory that the user may write but not read is accepted', async (t) => {
  const path = `${t.testdir({})}/x`;
  await commit(t, path, failingDirectory('EACCES'));
  t.equal(readFileSync(path, 'utf8'), 'data');
});

test('two writers of one file do not share a temporary file', async (t) => {
  const path = `${t.testdir({})}/x`;
  const [first, second] = [await AtomicFile.create(path), await AtomicFile.create(path)];
  await first.write('first');
  await second.write('2');
  await first.commit();
  await second.discard();
  t.equal(await readFile(path, 'utf8'), 'first');
});
