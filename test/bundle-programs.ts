/**
 * The end of every build: puts the modules of `kvd` and `kvcli` into a few files. A program of hundreds of modules takes
 * longer to load, each time that somebody asks for one key.
 *
 * All that a node runs is one file of CommonJS, which is one function to V8: there it takes constants, classes and functions for what they
 * are. At the top of an ES module, where esbuild makes them variables, it looks each of them up whenever it is used.
 */
import { chmodSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { projectRoot } from './support/project-root.js';

/** Begins the names of files that several programs share, or that are loaded later. */
const PART = 'part-';
const SERVER = 'server.cjs';
const folder = join(projectRoot(), 'dist/cli');

const shared = {
  absWorkingDir: projectRoot(),
  bundle: true,
  platform: 'node',
  target: 'node20.15',
  packages: 'external',
  sourcemap: true,
  metafile: true,
  logLevel: 'warning',
} as const satisfies BuildOptions;

async function bundleServer(): Promise<void> {
  const outfile = join(folder, SERVER);
  const { metafile } = await build({
    ...shared,
    entryPoints: ['src/server/serve.ts'],
    outfile,
    format: 'cjs',
  });
  for (const [path, { imports }] of Object.entries(metafile.inputs)) {
    // Whatever is imported later is assigned later, with all that it imports: then it is no constant either.
    if (imports.some(({ kind, external }) => kind === 'dynamic-import' && external !== true))
      throw new Error(`${path} has an import(), which would slow down every node: import at its top`);
  }
}

async function bundlePrograms(): Promise<void> {
  const serverApart: Plugin = {
    name: 'server apart',
    setup: ({ onResolve }) =>
      onResolve({ filter: /\/server\/serve\.js$/ }, () => ({ path: `./${SERVER}`, external: true })),
  };
  const { metafile } = await build({
    ...shared,
    // The modules that `kvd.js` and `kvcli.js` load, once they know that this Node can run them.
    entryPoints: ['cli/kvd-process.ts', 'cli/kvcli-process.ts'],
    outdir: folder,
    chunkNames: `${PART}[hash]`,
    splitting: true,
    format: 'esm',
    plugins: [serverApart],
  });
  const written = new Set(Object.keys(metafile.outputs).map((path) => join(projectRoot(), path)));
  for (const name of readdirSync(folder))
    if (name.startsWith(PART) && !written.has(join(folder, name))) rmSync(join(folder, name));
  for (const program of ['kvd.js', 'kvcli.js']) chmodSync(join(folder, program), 0o755);
}

await Promise.all([bundleServer(), bundlePrograms()]);
