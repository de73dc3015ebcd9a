/**
 * `npm run pack:client`: packs the client library without the server, as `dist/quoral-client-VERSION.tgz`. The package contains the
 * library as one module, and its declaration files. It depends only on the packages that they import.
 */

import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CLIENT_MODULE, DIST, ROOT } from './paths.ts';

const NAME = 'quoral-client';
const ENTRY = 'src/client/index';
/** Matches at the start of a line only, which excludes examples in comments. */
const IMPORT = /^(?:import|export)\b(?:[^;']*\bfrom)?\s*'([^']+)'/gm;

interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

/** The files and packages reachable from the entry points. */
interface Closure {
  readonly files: Set<string>;
  readonly packages: Set<string>;
}

const folder = join(DIST, NAME);

const { files, packages } = closureOf([`${ENTRY}.js`, `${ENTRY}.d.ts`]);
rmSync(folder, { recursive: true, force: true });
for (const file of files) if (file.endsWith('.d.ts')) cpSync(join(DIST, file), join(folder, file));
cpSync(CLIENT_MODULE, join(folder, `${ENTRY}.js`));
// This page becomes the package's only document, so it must not link to other pages.
const page = readFileSync(join(ROOT, 'cli/docs/client.md'), 'utf8');
writeFileSync(join(folder, 'README.md'), page.replaceAll(`'quoral'`, `'${NAME}'`));
cpSync(join(ROOT, 'LICENSE'), join(folder, 'LICENSE'));
writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest(), null, 2));
execFileSync('npm', ['pack', '--silent', '--pack-destination', DIST], { cwd: folder, stdio: 'inherit' });
rmSync(folder, { recursive: true });

function closureOf(entries: readonly string[]): Closure {
  const closure: Closure = { files: new Set(), packages: new Set() };
  const waiting = [...entries];
  for (let file = waiting.pop(); file !== undefined; file = waiting.pop()) {
    if (closure.files.has(file)) continue;
    closure.files.add(file);
    for (const [, specifier = ''] of readFileSync(join(DIST, file), 'utf8').matchAll(IMPORT)) {
      const target = join(dirname(file), specifier);
      if (specifier.startsWith('.'))
        waiting.push(file.endsWith('.d.ts') ? target.replace(/\.ts$/, '.d.ts') : target);
      else if (!specifier.startsWith('node:')) closure.packages.add(specifier);
    }
  }
  return closure;
}

function manifest(): Record<string, unknown> {
  const whole = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  const { version, keywords, license, type, engines } = whole;
  const entry = { types: `./${ENTRY}.d.ts`, default: `./${ENTRY}.js` };
  return {
    name: NAME,
    version,
    description: 'The client library of Quoral, a quorum-replicated key-value store.',
    keywords,
    license,
    type,
    engines,
    exports: { '.': entry, './package.json': './package.json' },
    files: ['src'],
    dependencies: Object.fromEntries([...packages].sort().map((name) => [name, whole.dependencies[name]])),
  };
}
