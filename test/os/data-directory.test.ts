import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { makeDataDirectory } from '../../src/os/data-directory.js';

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
