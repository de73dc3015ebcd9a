import { mkdtemp, open, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { makeDataDirectory } from '../../src/os/data-directory.ts';
import { SystemLineFile } from '../../src/os/line-file.ts';

t.test('a data directory is created with its parents, also concurrently', async (t) => {
  const top = await mkdtemp(join(tmpdir(), 'quoral-'));
  t.teardown(() => rm(top, { recursive: true }));
  const path = join(top, 'a', 'b', 'c');
  await Promise.all([makeDataDirectory(path), makeDataDirectory(path)]);
  t.ok((await stat(path)).isDirectory());
  await writeFile(join(top, 'file'), '');
  for (const taken of [join(top, 'file'), join(top, 'file', 'x')])
    await t.rejects(makeDataDirectory(taken), { code: 'STORAGE_FAILED' });
});

t.test('a directory that cannot be created is reported', async (t) => {
  for (const path of ['/proc/quoral', '/proc/quoral/n1'])
    await t.rejects(makeDataDirectory(path), { code: 'STORAGE_FAILED', message: /\/proc\/quoral/ });
});

t.test('a line file is private, and survives a torn line, a failed append and its deletion', async (t) => {
  const top = await mkdtemp(join(tmpdir(), 'quoral-'));
  t.teardown(() => rm(top, { recursive: true }));
  const file = new SystemLineFile(top, 'lines');
  await writeFile(file.path, 'torn');
  await file.append(['a', 'b']);
  await file.append(['c']);
  t.equal(await readFile(file.path, 'utf8'), 'torn\na\nb\nc\n');
  await rm(file.path);
  t.equal(await file.exists(), false);
  await file.append(['d']);
  t.equal(await file.exists(), true);
  t.equal((await stat(file.path)).mode & 0o777, 0o600);

  const handle = await open(file.path);
  await handle.close();
  t.capture(Object.getPrototypeOf(handle), 'sync', () => Promise.reject(new Error('no space')));
  await t.rejects(file.append(['e']), /no space/);
  t.equal(await readFile(file.path, 'utf8'), 'd\n');
});
