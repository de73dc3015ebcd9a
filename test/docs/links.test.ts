/** Links and file paths in the pages lead somewhere, and an index lists every page. */
import { readdirSync } from 'node:fs';
import { join, posix } from 'node:path';
import t from 'tap';
import { projectRoot } from '../support/project-root.ts';
import { brokenLinks, pagesIn, readPage } from './pages.ts';

t.test('a missing file and a missing heading are reported as broken links', async (t) => {
  const root = t.testdir({
    'a.md': '# A `b`, c\n[ok](#a-b-c) [ok](cli/b.md#two-words) [1](gone.md) [2](cli/b.md#gone) [3](#gone)\n',
    cli: { 'b.md': '## Two words\n```sh\n# gone\n```\n[ok](../a.md) [ok](https://example.com)\n' },
  });
  t.strictSame(brokenLinks(root), ['a.md: gone.md', 'a.md: cli/b.md#gone', 'a.md: #gone']);
});

t.test('every link resolves', async (t) => {
  t.ok(pagesIn().length > 10);
  t.strictSame(brokenLinks(), []);
});

t.test('every file that a page or a source file names in backticks exists', async (t) => {
  const files = ['src', 'cli', 'bench', 'test'].flatMap((folder) =>
    readdirSync(join(projectRoot(), folder), { recursive: true, encoding: 'utf8' }).map(
      (name) => `${folder}/${name}`,
    ),
  );
  const paths = [...files, ...pagesIn()].map((path) => `/${path}`);
  const sources = files.filter((path) => /^(src|cli)\/.*\.ts$/.test(path));
  const missing = [...pagesIn(), ...sources].flatMap((page) =>
    [...readPage(page).matchAll(/`(?:\.\.?\/)*(\w[\w./-]*\.(?:ts|md))`/g)]
      .filter(([, name]) => !paths.some((path) => path.endsWith(`/${name}`)))
      .map(([, name]) => `${page}: ${name}`),
  );
  t.strictSame(missing, []);
});

t.test(
  'the README links to both indexes, and they link to every page of the manual and the design',
  async (t) => {
    const [manual, tour] = ['cli/docs/README.md', 'src/README.md'];
    const indexOf = (page: string) => {
      if (page === manual || page === tour) return 'README.md';
      return page.startsWith('cli/docs/') ? manual : tour;
    };
    const isListed = (page: string, index: string) =>
      readPage(index).includes(`](${posix.relative(posix.dirname(index), page)})`);
    t.strictSame(
      pagesIn().filter((page) => /^(cli|src)\//.test(page) && !isListed(page, indexOf(page))),
      [],
    );
  },
);
