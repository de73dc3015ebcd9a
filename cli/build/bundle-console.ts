/** Bundles the web console into the gzipped files that a node serves, with the licenses of the libraries in it. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { CONSOLE_FOLDER } from '../console-folder.ts';
import { ROOT } from './paths.ts';

const SOURCE = join(ROOT, 'cli/console');
/** Replaces Node's globals. The page shares modules with the programs, and the type check cannot tell which parts it uses. */
const NODE_ONLY = 'NODE_ONLY_GLOBAL';

/** The parts of esbuild's result that are used here. */
interface Bundle {
  readonly outputFiles: readonly { readonly path: string; readonly text: string }[];
  readonly metafile: { readonly inputs: object };
}

/** The options for esbuild. */
export const CONSOLE_BUILD = {
  absWorkingDir: ROOT,
  entryPoints: { app: 'cli/console/main.tsx' },
  outdir: CONSOLE_FOLDER,
  bundle: true,
  format: 'esm',
  // The first versions with `light-dark()`.
  target: ['chrome123', 'firefox120', 'safari17.5'] as string[],
  minify: true,
  define: { Buffer: NODE_ONLY, process: NODE_ONLY },
  banner: { js: '/*! Third-party licenses: licenses.txt, beside this file. */' },
  write: false,
  metafile: true,
  logLevel: 'warning',
} as const;

export function writeConsole({ outputFiles, metafile }: Bundle): void {
  if (outputFiles.some(({ text }) => text.includes(NODE_ONLY)))
    throw new Error('the console uses Buffer or process, which browsers lack: check what it imports');
  if (outputFiles.some(({ text }) => /\.(toBase64|fromBase64|getOrInsert\w*)\(/.test(text)))
    throw new Error(
      'the console uses a method of ES2026, which its oldest browsers lack: check what it imports',
    );
  mkdirSync(CONSOLE_FOLDER, { recursive: true });
  for (const { path, text } of outputFiles) write(basename(path), text);
  for (const name of ['index.html', 'icon.svg']) write(name, readFileSync(join(SOURCE, name)));
  write('licenses.txt', licensesOf(metafile));
}

/** Leaves an unchanged file alone, because a running node may be reading it. */
function write(name: string, content: Uint8Array | string): void {
  const [path, gzipped] = [join(CONSOLE_FOLDER, `${name}.gz`), gzipSync(content, { level: 9 })];
  if (!existsSync(path) || !gzipped.equals(readFileSync(path))) writeFileSync(path, gzipped);
}

function licensesOf({ inputs }: Bundle['metafile']): string {
  const folders = Object.keys(inputs).flatMap(
    (path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [],
  );
  const notices = [...new Set(folders)].sort().map((relative) => {
    const folder = join(ROOT, relative);
    const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const file = readdirSync(folder).find((each) => /^licen[sc]e/i.test(each));
    if (file === undefined) throw new Error(`${name} has no license file, so the console may not include it`);
    return `${name} ${version}\n\n${readFileSync(join(folder, file), 'utf8').trim()}\n`;
  });
  return ['The Quoral console includes these libraries.\n', ...notices].join(`\n${'-'.repeat(80)}\n\n`);
}
