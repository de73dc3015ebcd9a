/** `cli/docs/errors.md` lists every error code, and `cli/docs/limits.md` states the limits that the code has. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { readPage } from '../docs/pages.ts';
import { projectRoot } from '../support/project-root.ts';

/** The members of a union of string literals. Types do not exist at run time, so this reads the source. */
function membersOf(path: string, type: string): string[] {
  const source = readFileSync(join(projectRoot(), path), 'utf8');
  return new RegExp(`export type ${type} =([^;]+);`).exec(source)![1]!.match(/[A-Z_]+/g)!;
}

t.test('the page has exactly one row for each error code', async (t) => {
  const codes = [
    ...membersOf('src/base/errors.ts', 'ErrorCode'),
    ...membersOf('src/gateway/http/problem.ts', 'HttpCode'),
  ];
  const rows = [...readPage('cli/docs/errors.md').matchAll(/^\| `([A-Z_]+)` \|/gm)].map(([, code]) => code);
  t.strictSame(rows.sort(), codes.sort());
});

t.test('the pages state the current key and value limits', async (t) => {
  for (const name of ['limits.md', 'client.md']) {
    t.ok(readPage(`cli/docs/${name}`).includes(`1 to ${KEY_BYTES_MAX} bytes`), name);
    t.ok(readPage(`cli/docs/${name}`).includes(`${VALUE_BYTES_MAX.toLocaleString('en-US')} bytes`), name);
  }
});
