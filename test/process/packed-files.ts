/** Finds the accidents of packing: files that a package must not contain, and files that it needs but lacks. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The manual links to the pages and charts in `test/` and `bench/`, so those ship. */
const DOCUMENT = /\.(md|svg|png)$/;
const DEVELOPMENT_FOLDER = /(^|\/)(test|bench|build|node_modules)\//;
/** Source maps, sources, the build's own state, and earlier tarballs. */
const DEVELOPMENT_FILE = /\.(map|tsx|stamp|tsbuildinfo|tgz)$|(?<!\.d)\.ts$/;
const RELATIVE_IMPORT = /\b(?:from|import)\s*\(?["'](\.\.?\/[^"']+)["']/g;

/** @param home the folder of an unpacked package. */
export function strayFiles(home: string): string[] {
  return readdirSync(home, { recursive: true, encoding: 'utf8' })
    .filter((path) => statSync(join(home, path)).isFile() && !DOCUMENT.test(path))
    .filter((path) => DEVELOPMENT_FOLDER.test(path) || DEVELOPMENT_FILE.test(path));
}

/**
 * Follows the imports from the package's programs and exports. That includes declaration files, and modules that load only on demand.
 *
 * @param otherEntries files that the package loads by path, without an import.
 */
export function missingFiles(home: string, otherEntries: readonly string[] = []): string[] {
  const { bin = {}, exports } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  const needed = new Set([...pathsIn(bin), ...pathsIn(exports), ...otherEntries]);
  // The loop also visits the paths that it adds.
  for (const path of needed) {
    if (!existsSync(join(home, path))) continue;
    for (const [, specifier] of readFileSync(join(home, path), 'utf8').matchAll(RELATIVE_IMPORT)) {
      const target = join(dirname(path), specifier!);
      needed.add(path.endsWith('.d.ts') ? target.replace(/\.ts$/, '.d.ts') : target);
    }
  }
  return [...needed].filter((path) => !existsSync(join(home, path)));
}

function pathsIn(field: string | object): string[] {
  return typeof field === 'string' ? [join(field)] : Object.values(field).flatMap(pathsIn);
}
