import { realpathSync } from 'node:fs';
import { test } from 'tap';
import { programsIn } from '../../cli/dev/programs.ts';

test('kvcli is called by its name where a shell finds this one, else by its path', async (t) => {
  const dir = realpathSync(
    t.testdir({
      ours: { 'kvcli.js': '' },
      'of npm': { 'kvcli.js': '' },
      global: { kvcli: t.fixture('symlink', '../ours/kvcli.js') },
      other: { kvcli: '' },
      project: { node_modules: { '.bin': { kvcli: t.fixture('symlink', '../../../ours/kvcli.js') } } },
    }),
  );
  const byName = { alias: undefined, kvcli: 'kvcli', kvd: 'kvd' };
  const byPath = {
    alias: `alias kvcli='node ${dir}/ours/kvcli.js'`,
    kvcli: `node ${dir}/ours/kvcli.js`,
    kvd: `node ${dir}/ours/kvd.js`,
  };
  const cases: [path: string | undefined, expected: object][] = [
    [`/none:${dir}/global`, byName],
    [`${dir}/other:${dir}/global`, byPath],
    [`${dir}/project/node_modules/.bin`, byPath],
    [undefined, byPath],
  ];
  for (const [path, expected] of cases)
    t.strictSame(await programsIn(`${dir}/ours`, path), expected, String(path));
  const { alias, kvd } = await programsIn(`${dir}/of npm`);
  t.equal(alias, `alias kvcli='node '\\''${dir}/of npm/kvcli.js'\\'''`);
  t.equal(kvd, `node '${dir}/of npm/kvd.js'`);
});
