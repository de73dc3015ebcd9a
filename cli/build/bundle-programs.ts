/**
 * The last build step: bundles `kvd`, `kvcli` and `quoral/server` into a few files, because loading hundreds of modules slows every start.
 * It also bundles the web console.
 *
 * The server is bundled as one CommonJS file. V8 compiles that as a single function and treats its constants, classes and functions as
 * constant. At the top level of an ES module esbuild turns them into variables, which V8 looks up on every use.
 */
import { chmodSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { CONSOLE_BUILD, writeConsole } from './bundle-console.ts';
import { CLIENT_MODULE, DIST, ROOT } from './paths.ts';
import { writeSourceLines } from './write-source-lines.ts';

/** File name prefix of shared and lazily loaded chunks. */
const PART = 'part-';
const SERVER = 'server.cjs';
const folder = join(DIST, 'cli');

const shared = {
  absWorkingDir: ROOT,
  bundle: true,
  platform: 'node',
  target: 'node26',
  packages: 'external',
  sourcemap: true,
  metafile: true,
  logLevel: 'warning',
} as const satisfies BuildOptions;

/** Loads the server with `require`. An `import` makes Node scan the whole bundle for its exports, which takes a fifth of a node's start. */
const externalServer: Plugin = {
  name: SERVER,
  setup: ({ onLoad }) =>
    onLoad({ filter: /src[\\/]server[\\/]index\.ts$/ }, ({ path }) => {
      const names = readFileSync(path, 'utf8').match(/(?<=^export \{)[^}]+/gm);
      const exports = `export const {${names}} = createRequire(import.meta.url)('./${SERVER}');`;
      return { contents: `import { createRequire } from 'node:module';\n${exports}` };
    }),
};

/** Leaves the imports that match `filter` out of a bundle, which imports `path` instead. */
function external(filter: RegExp, path: string): Plugin {
  return { name: path, setup: ({ onResolve }) => onResolve({ filter }, () => ({ path, external: true })) };
}

/** @returns the file written. */
async function bundleServer(entry: string, name: string): Promise<string> {
  const outfile = join(folder, name);
  const { metafile } = await build({
    ...shared,
    entryPoints: [entry],
    outfile,
    format: 'cjs',
    // CommonJS has no `import.meta`. The server passes it only to `createRequire`, which also takes a path.
    define: { 'import.meta.url': '__filename' },
  });
  for (const [path, { imports }] of Object.entries(metafile.inputs)) {
    // esbuild initializes a dynamically imported module and its imports lazily, so their bindings are no longer constant.
    if (imports.some(({ kind, external }) => kind === 'dynamic-import' && external !== true))
      throw new Error(`${path} has an import(), which would slow down every node: import at its top`);
  }
  // One character above U+00FF, even in a comment, makes V8 hold the whole source with two bytes per character.
  const escaped = (char: string) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  writeFileSync(outfile, readFileSync(outfile, 'utf8').replace(/[\u0080-\uffff]/g, escaped));
  return outfile;
}

/** @returns the files written. */
async function bundlePrograms(): Promise<string[]> {
  const { metafile } = await build({
    ...shared,
    // The modules that `kvd.js` and `kvcli.js` load, after checking the Node version, and the watchdog of `kvcli lock`.
    entryPoints: ['cli/kvd-process.ts', 'cli/kvcli-process.ts', 'cli/lock-watchdog.ts'],
    outdir: folder,
    chunkNames: `${PART}[hash]`,
    splitting: true,
    format: 'esm',
    plugins: [externalServer],
  });
  const written = new Set(Object.keys(metafile.outputs).map((path) => join(ROOT, path)));
  for (const name of readdirSync(folder))
    if (name.startsWith(PART) && !written.has(join(folder, name))) rmSync(join(folder, name));
  for (const program of ['kvd.js', 'kvcli.js']) chmodSync(join(folder, program), 0o755);
  return [...written].filter((path) => !path.endsWith('.map'));
}

async function bundleEmbedding(): Promise<void> {
  await build({
    ...shared,
    entryPoints: ['cli/embed.ts'],
    outdir: folder,
    format: 'esm',
    // Its errors must be instances of the `KvError` that the client library exports.
    plugins: [externalServer, external(/\/base\/errors\.ts$/, '../src/base/errors.js')],
  });
}

const [server, worker, programs] = await Promise.all([
  bundleServer('src/server/index.ts', SERVER),
  bundleServer('src/server/worker-entry.ts', 'worker.cjs'),
  bundlePrograms(),
  bundleEmbedding(),
  build({
    ...shared,
    entryPoints: ['src/client/index.ts'],
    outfile: CLIENT_MODULE,
    format: 'esm',
    sourcemap: false,
  }),
  build(CONSOLE_BUILD).then(writeConsole),
]);
writeSourceLines(folder, [server, worker, ...programs]);
