/**
 * `npm run build [-- TARGET...]`: builds the named targets, or all, unless their sources are unchanged.
 * No target checks types, which takes several times as long: `npm run lint` does.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { DIST, ROOT } from './paths.js';
import { runIfChanged } from './stamp.js';

interface Target {
  readonly folders: readonly string[];
  /** For the shell. npm puts the tools on its path. */
  readonly command: string;
}

const SETTINGS = ['package-lock.json', 'tsconfig.json', 'cli/build'];
const TARGETS: Readonly<Record<string, Target>> = {
  // Only tsc writes the library's declaration files.
  product: {
    folders: ['src', 'cli'],
    command: 'tsc -p cli/build/tsconfig.product.json && node dist/cli/build/bundle-programs.js',
  },
  bench: transpiled('bench'),
  // Tests import the console's modules, which the product has only as a bundle.
  test: transpiled('test', 'cli/console'),
};

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(TARGETS);
for (const name of names) {
  if (!Object.hasOwn(TARGETS, name)) {
    console.error(`unknown build target "${name}": choose from ${Object.keys(TARGETS).join(', ')}`);
    process.exit(2);
  }
  const { folders, command } = TARGETS[name]!;
  const inputs = [...folders, ...SETTINGS].map((path) => join(ROOT, path));
  runIfChanged(join(DIST, `.${name}.stamp`), inputs, () => {
    console.error(`building ${folders.join(' and ')}`);
    const { status } = spawnSync(command, { cwd: ROOT, shell: true, stdio: 'inherit' });
    if (status !== 0) process.exit(status ?? 1);
  });
}

function transpiled(...folders: readonly string[]): Target {
  const sources = folders.map((folder) => `"${folder}/**/*.ts"`).join(' ');
  const options =
    '--outbase=. --outdir=dist --target=node26 --sourcemap --sources-content=false --log-level=warning';
  return { folders, command: `esbuild ${sources} ${options}` };
}
