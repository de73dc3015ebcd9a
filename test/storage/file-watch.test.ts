/** What the check of a store's files costs, and what it still finds. */
import t from 'tap';
import type { Directory, StoredFile } from '../../src/ports/directory.ts';
import { FileWatch } from '../../src/storage/file-watch.ts';
import { checkAtMost } from '../support/cost-bounds.ts';

/** A store that has been open for a while. `version` stands for the directory's time of change. */
async function storeOf(count: number) {
  const disk = { names: new Set<string>(), version: 0, stats: 0 };
  const directory: Pick<Directory, 'open' | 'remove' | 'stat'> = {
    async open(name) {
      disk.names.add(name);
      disk.version++;
      return {} as StoredFile;
    },
    async remove(name) {
      disk.names.delete(name);
      disk.version++;
    },
    async stat(name) {
      disk.stats++;
      return name === '.' || disk.names.has(name) ? { id: name, changed: `${disk.version}` } : undefined;
    },
  };
  const watch = new FileWatch(directory as Directory, () => true);
  for (let i = 0; i < count; i++) await watch.open(`${i}`);
  await watch.begin();
  await watch.check();
  return { disk, watch };
}

t.test(
  'a check of a large store looks at a few files, although the engine adds and removes some',
  async (t) => {
    const { disk, watch } = await storeOf(33_000);
    await watch.open('new');
    await watch.remove('0');
    disk.stats = 0;
    t.equal(await watch.check(), undefined);
    checkAtMost(t, disk.stats, 5, 'files and directories looked at');

    disk.names.delete('20000');
    disk.version++;
    await watch.open('newer');
    t.equal((await watch.check())?.message, 'the file 20000 was deleted or renamed', 'at the next check');
    await t.rejects(watch.open('newest'), /was deleted/, 'the directory is left alone from then on');
  },
);

t.test('a deletion that leaves no trace on the directory is found when the file has its turn', async (t) => {
  const { disk, watch } = await storeOf(40);
  disk.names.delete('39');
  let problem: Error | undefined;
  for (let i = 0; i < 10; i++) problem = await watch.check();
  t.equal(problem?.message, 'the file 39 was deleted or renamed');
});

t.test('a file that the engine removes during a check is not missed', async (t) => {
  const { disk, watch } = await storeOf(40);
  disk.version++;
  const checked = watch.check();
  for (let i = 0; i < 40; i++) await watch.remove(`${i}`);
  t.equal(await checked, undefined);
});
