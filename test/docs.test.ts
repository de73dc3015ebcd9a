/** Whoever follows a path or a link in the pages finds a file. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { projectRoot } from './support/project-root.js';

const ROOT = projectRoot();
const FOLDERS = ['src', 'cli', 'bench', 'test'];

/** Every page, by its path. */
function pages(): string[] {
  const within = FOLDERS.flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`),
  );
  return [
    'README.md',
    'CHANGELOG.md',
    '.github/CONTRIBUTING.md',
    ...within.filter((path) => path.endsWith('.md')),
  ];
}

/** Paths stand as seen from the page, from `src/`, `test/`, or the top. */
function isThere(page: string, path: string): boolean {
  return [dirname(page), 'src', 'test', '.'].some((from) => existsSync(join(ROOT, from, path)));
}

t.test('paths of files and links to pages exist', async (t) => {
  const lost: string[] = [];
  for (const page of pages()) {
    const text = readFileSync(join(ROOT, page), 'utf8');
    for (const [, path] of text.matchAll(/`([\w.-]+(?:\/[\w.-]+)+\.(?:ts|md))`/g))
      if (!isThere(page, path!)) lost.push(`${page}: ${path}`);
    for (const [, link] of text.matchAll(/\]\((?!https?:|#)([^)#\s]+)[^)]*\)/g))
      if (!existsSync(join(ROOT, dirname(page), link!))) lost.push(`${page}: ${link}`);
  }
  t.strictSame(lost, []);
  t.ok(pages().length > 10);
});
