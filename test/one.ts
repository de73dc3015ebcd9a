/**
 * `npm run test:one -- FILE`: runs one test from its source. A test that may start programs needs a build, and runs from there.
 * Any further arguments are left to the test.
 */
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { COMPILED_TESTS, needsBuild } from './runner/test-files.ts';
import { projectRoot } from './support/project-root.ts';

const [given = ''] = process.argv.slice(2);
const name = /.*?\btest\/(.+\.test)\.[jt]s$/.exec(resolve(given).replace(projectRoot(), ''))?.[1];
const source = join(projectRoot(), `test/${name}.ts`);
if (!existsSync(source)) {
  console.error('usage: npm run test:one -- test/cli/text.test.ts');
  process.exit(2);
}
const isBuilt = needsBuild(source);
if (isBuilt) execSync('npm run --silent build', { cwd: projectRoot(), stdio: 'inherit' });
// As long as with all the others.
process.env.TAP_TIMEOUT ??= '900';
await import(pathToFileURL(isBuilt ? join(COMPILED_TESTS, `${name}.js`) : source).href);
