/**
 * `npm run build [-- TARGET...]`: builds the named targets, or all, unless their sources are unchanged.
 * No target checks types, which takes several times as long: `npm run lint` does.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { DIST, ROOT } from './paths.ts';
import { runIfChanged } from './stamp.ts';

interface Target {
  readonly folders: readonly string[];
  /** For the shell. npm puts the tools on its path. */
  readonly command: string;
}

const SETTINGS = ['package-lock.json', 'tsconfig.json', 'cli/build'];
const TARGETS: Readonly<Record<string, Target>> = {
  product: {
    folders: ['src', 'cli'],
    command: 'tsc -p cli/build/tsconfig.product.json && node dist/cli/build/bundle-programs.js',
  },
  bench: { folders: ['bench'], command: 'tsc -p cli/build/tsconfig.bench.json' },
  // Tests import the console's modules, which the product has only as a bundle.
  test: { folders: ['test', 'cli/console'], command: 'tsc -p cli/build/tsconfig.test.json' },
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
