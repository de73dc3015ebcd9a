import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RELEASES } from '../../bench/servers/releases.ts';
import { SOFTWARE } from '../../src/base/software.ts';
import { projectRoot } from '../support/project-root.ts';

const read = (path: string) => readFileSync(join(projectRoot(), path), 'utf8');
const { name, version } = JSON.parse(read('package.json'));

t.test('nodes and clients report the version of the package', async (t) => {
  t.equal(SOFTWARE, `${name}/${version}`);
  const lock = JSON.parse(read('package-lock.json'));
  t.strictSame([lock.version, lock.packages[''].version], [version, version]);
});

t.test(
  'the reported version is the top section of the changelog, and the others name their commits',
  async (t) => {
    const [top, ...closed] = read('CHANGELOG.md').split(/^## /m).slice(1);
    t.equal(SOFTWARE, `${name}/${top!.split(/\s/)[0]}`);
    for (const section of closed) t.matchStrict(section, /^\d+\.\d+\.\d+\n\nCommit `[0-9a-f]{7}`/);
    for (const [release, commit] of Object.entries(RELEASES))
      t.ok(
        closed.some((section) => section.startsWith(`${release}\n\nCommit \`${commit.slice(0, 7)}\``)),
        release,
      );
  },
);

t.test('the packages and images in the manual have the version of the package', async (t) => {
  for (const page of ['cli/docs/install.md', 'cli/docs/deploy.md'])
    t.strictSame([...new Set(read(page).match(/(?<=quoral(-client)?[-:])\d+\.\d+\.\d+/g))], [version], page);
});
