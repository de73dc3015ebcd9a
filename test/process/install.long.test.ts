/**
 * The package as a user has it: packed, and installed in a folder outside of the checkout. The long form also has npm
 * install it from the tarball, from a git URL and globally, which takes minutes and a package registry.
 */
import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { brokenLinks } from '../docs/pages.ts';
import { IS_LONG } from '../support/long.ts';
import { projectRoot } from '../support/project-root.ts';
import { checkEmbedding } from './embedding.ts';
import { runLibraryPage } from './library-page.ts';
import { missingFiles, strayFiles } from './packed-files.ts';
import { freePorts, HOST } from './ports.ts';
import { startProgram } from './program.ts';

const ROOT = projectRoot();
type Path = `/${string}`;

/** From a git URL, npm installs what the tests need as well, and compiles. */
const INSTALL_MS_MAX = 600_000;

const tarball = pack(makeFolder(t));

t.test('a packed tarball has what it needs and nothing else', async (t) => {
  const folder = makeFolder(t);
  const home = join(folder, 'project', 'node_modules', 'quoral');
  mkdirSync(home, { recursive: true });
  execFileSync('tar', ['xzf', tarball, '-C', home, '--strip-components=1']);
  t.strictSame(strayFiles(home), []);
  t.strictSame(
    missingFiles(home, ['dist/cli/lock-watchdog.js']),
    [],
    'if not, add them to "files" in package.json',
  );
  t.strictSame(brokenLinks(home), [], 'the package contains every page that its pages link to');
  // What npm would fetch is here already.
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  await serves(t, { folder: join(folder, 'project'), bin: join(home, 'dist/cli') as Path, extension: '.js' });
  await t.test('quoral/server', (t) => checkEmbedding(t, join(folder, 'project')));
  await t.test('a stack trace names source files and lines', (t) =>
    crashes(t, join(home, 'dist/cli/kvd.js') as Path),
  );
});

if (IS_LONG) {
  const ways: [name: string, install: (folder: string) => string[]][] = [
    ['a tarball', () => [tarball]],
    ['a git URL', () => [`git+file://${ROOT}`]],
    ['a tarball, globally', (folder) => ['-g', '--prefix', folder, tarball]],
  ];
  for (const [name, install] of ways) {
    t.test(`npm installs it from ${name}`, { timeout: INSTALL_MS_MAX }, async (t) => {
      const folder = makeFolder(t);
      writeFileSync(join(folder, 'package.json'), '{}');
      execFileSync('npm', ['install', '--prefer-offline', '--no-audit', ...install(folder)], {
        cwd: folder,
        stdio: 'pipe',
      });
      const isGlobal = readdirSync(folder).includes('bin');
      const bin = join(folder, isGlobal ? 'bin' : 'node_modules/.bin') as Path;
      await serves(t, { folder: isGlobal ? undefined : folder, bin, extension: '' });
    });
  }
}

/** `kvd` serves clients and the console, `kvcli` answers, and the lines of the library's page run in `folder`. */
async function serves(
  t: Test,
  { folder, bin, extension }: { folder: string | undefined; bin: Path; extension: string },
): Promise<void> {
  const [address, http] = (await freePorts(2)).map((port) => `${HOST}:${port}`) as [string, string];
  const args = ['--name', 'n1', '--listen', address, '--http', http, '--storage', 'memory'];
  const node = startProgram(t, `${bin}/kvd${extension}`, args);
  await node.says(/n1 serves on /);
  const kvcli = (...words: string[]) =>
    execFileSync(process.execPath, [join(bin, `kvcli${extension}`), '-h', address, ...words], {
      encoding: 'utf8',
    });
  kvcli('set', 'greeting', 'hello');
  t.equal(kvcli('get', 'greeting'), 'hello');
  t.matchStrict(
    kvcli('redis', 'EVAL', 'return redis.call("GET", KEYS[1])', '1', 'greeting'),
    /hello/,
    'it finds Lua',
  );
  const page = await (await fetch(`http://${http}/`)).text();
  const files = [...page.matchAll(/(?:href|src)="(.*?)"/g)].map(([, path]) => `http://${http}/${path}`);
  const statuses = await Promise.all(files.map(async (url) => (await fetch(url, { method: 'HEAD' })).status));
  t.strictSame(statuses, [200, 200, 200], 'it serves the console, with its icon, styles and script');
  if (folder === undefined) return;
  t.matchStrict(runLibraryPage(folder, address), /^\[ 'ada', 42 \] 3\nAda\n\[ '1', '2', null \]\n/);
}

/** `kvd` reports an uncaught error at the source line that it came through. */
async function crashes(t: Test, kvd: Path): Promise<void> {
  const [port] = await freePorts(1);
  const args = ['--name', 'n1', '--listen', `${HOST}:${port}`, '--storage', 'memory', '--founder-wait', '0'];
  const env = { NODE_OPTIONS: `--import=${new URL('./fixtures/crash-on-signal.js', import.meta.url)}` };
  const node = startProgram(t, kvd, args, { env });
  await node.says(/n1 serves on /);
  node.kill('SIGUSR2');
  t.equal((await node.ended()).code, 1);
  t.notMatch(node.stderr, /server\.cjs/);
  const [, path = '', line] = /Error: a planted bug\n.*\n.* \((src\/.*\.ts):(\d+)\)/.exec(node.stderr) ?? [];
  t.not(path, '', node.stderr);
  t.matchStrict(readFileSync(join(ROOT, path), 'utf8').split('\n')[Number(line) - 1], /performance\.now\(\)/);
}

function pack(folder: string): string {
  // The tests run from what has been built: it must stay.
  const args = ['pack', '--ignore-scripts', '--silent', '--pack-destination', folder];
  const name = execFileSync('npm', args, { cwd: ROOT, encoding: 'utf8' }).trim();
  return join(folder, name);
}

function makeFolder(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), 'quoral-install-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
