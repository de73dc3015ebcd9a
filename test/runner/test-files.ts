/** Finds the test files, and derives from their source how each must be run. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { projectRoot } from '../support/project-root.ts';

export interface TestFile {
  /** The path below `test/`, without `.test.ts`. */
  readonly name: string;
  /** Only the full form runs it. */
  readonly isFull: boolean;
  /** It depends on `QUORAL_FUZZ_SEED`. */
  readonly isFuzz: boolean;
  /** It uses real processes, sockets or timers, so a lack of CPU time can fail it. */
  readonly isRealTime: boolean;
  /** It shares its process with no other file. Declared by `@ownProcess` in a comment, or implied by a hook on the root test. */
  readonly hasOwnProcess: boolean;
  /** No other real-time test runs beside it. Declared by `@runsAlone` in a comment. */
  readonly runsAlone: boolean;
}

export const COMPILED_TESTS = join(projectRoot(), 'dist/test');
const SOURCES = join(projectRoot(), 'test');
const VALUE_IMPORT = /(?:^(?:import|export) (?!type )(?:[\w\s,{}*]+ from )?|\bawait import\()'(.+?)'/gm;
/** Imports end in `.ts`, so such a literal names a file of the build. */
const BUILT_FILE = /\.c?js['`]|\bdist\//;
const REAL_TIME_IMPORT =
  /^node:(child_process|net|tls|https?)$|\/os\/(system-clock|tcp-network|node-http)|\/server\/serve|\/cli\/embed|\/bench\//;
const REAL_TIMER = /^import .*\bsetTimeout\b|(?<![.\w])setTimeout\(/m;
/** tap cannot remove such a hook, so it would also run for each test of the later files in the process. */
const ROOT_HOOK = /^t\.(before|after)Each\(/m;

export function findTestFiles(): TestFile[] {
  // The sources decide, because the compiler leaves the output of a renamed file behind.
  const paths = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => path.endsWith('.test.ts') && !path.includes('fixtures/'));
  return paths.sort().map((path) => {
    const name = path.slice(0, -'.test.ts'.length);
    const source = readFileSync(join(SOURCES, path), 'utf8');
    return {
      name,
      isFull: name.endsWith('.full'),
      isFuzz: /^import \{ (fc|FUZZ_SEED) \}/m.test(source),
      isRealTime: usesRealTime(join(SOURCES, path)),
      hasOwnProcess: source.includes('@ownProcess') || ROOT_HOOK.test(source),
      runsAlone: source.includes('@runsAlone'),
    };
  });
}

const usesRealTime = inAnyModule(
  (code, imports) => REAL_TIMER.test(code) || imports.some((name) => REAL_TIME_IMPORT.test(name)),
);
const namesBuiltFile = inAnyModule((code) => BUILT_FILE.test(code));

/** Whether the test with this source file may start programs, which exist only in a build. */
export function needsBuild(path: string): boolean {
  return usesRealTime(path) || namesBuiltFile(path);
}

/** @returns whether a file meets the condition, or any support module that it imports. */
function inAnyModule(
  meets: (code: string, imports: readonly string[]) => boolean,
): (path: string) => boolean {
  const known = new Map<string, boolean>();
  return function check(path): boolean {
    if (known.has(path) || !path.startsWith(SOURCES) || !existsSync(path)) return known.get(path) === true;
    known.set(path, false);
    const code = readFileSync(path, 'utf8');
    const imports = Array.from(code.matchAll(VALUE_IMPORT), ([, name]) => name!);
    const isMet =
      meets(code, imports) ||
      imports.some((name) => name.startsWith('.') && check(join(dirname(path), name)));
    known.set(path, isMet);
    return isMet;
  };
}
