/** Finds the test files, and derives from their source how each must be run. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { projectRoot } from '../support/project-root.js';

export interface TestFile {
  /** The path below `test/`, without `.test.ts`. */
  readonly name: string;
  /** Only the full form runs it. */
  readonly isFull: boolean;
  /** It depends on `QUORAL_FUZZ_SEED`. */
  readonly isFuzz: boolean;
  /** It uses real processes, sockets or timers, so a lack of CPU time can fail it. */
  readonly isRealTime: boolean;
  /** It shares its process with no other file. Declared by `@ownProcess` in a comment. */
  readonly hasOwnProcess: boolean;
  /** No other real-time test runs beside it. Declared by `@runsAlone` in a comment. */
  readonly runsAlone: boolean;
}

export const COMPILED_TESTS = join(projectRoot(), 'dist/test');
const REAL_TIME_IMPORT =
  /^node:(child_process|net|tls|https?)$|\/os\/(system-clock|tcp-network|node-http)|\/server\/serve|\/cli\/embed|\/bench\//;
const REAL_TIMER = /^import .*\bsetTimeout\b|(?<![.\w])setTimeout\(/m;

export function findTestFiles(): TestFile[] {
  const sources = join(projectRoot(), 'test');
  // The sources decide, because the compiler leaves the output of a renamed file behind.
  const paths = readdirSync(sources, { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => path.endsWith('.test.ts') && !path.includes('fixtures/'));
  return paths.sort().map((path) => {
    const name = path.slice(0, -'.test.ts'.length);
    const source = readFileSync(join(sources, path), 'utf8');
    return {
      name,
      isFull: name.endsWith('.full'),
      isFuzz: /^import \{ (fc|FUZZ_SEED) \}/m.test(source),
      isRealTime: usesRealTime(join(COMPILED_TESTS, `${name}.test.js`)),
      hasOwnProcess: source.includes('@ownProcess'),
      runsAlone: source.includes('@runsAlone'),
    };
  });
}

const realTimeModules = new Map<string, boolean>();

/** Follows the imports among the compiled tests and their support modules. */
function usesRealTime(path: string): boolean {
  const known = realTimeModules.get(path);
  if (known !== undefined) return known;
  realTimeModules.set(path, false);
  if (!path.startsWith(COMPILED_TESTS) || !existsSync(path)) return false;
  const code = readFileSync(path, 'utf8');
  const imports = [...code.matchAll(/(?:^(?:import .*|\}) from |\bimport\()"(.+?)"/gm)].map(
    ([, name]) => name!,
  );
  const result =
    REAL_TIMER.test(code) ||
    imports.some(
      (name) =>
        REAL_TIME_IMPORT.test(name) || (name.startsWith('.') && usesRealTime(join(dirname(path), name))),
    );
  realTimeModules.set(path, result);
  return result;
}
