/** The rules of the house that a program can check: layers of imports, banned globals, and habits. See STYLE. */
import { posix } from 'node:path';
import { emptyPatternsIn } from './empty-patterns.ts';
import { importedFile, importsOf } from './source-imports.ts';
import { lineAt, readSource, type SourceText } from './source-text.ts';

export interface Finding {
  readonly path: string;
  readonly line: number;
  readonly message: string;
}

/** A folder may import from lower layers and from itself. */
const LAYERS: Readonly<Record<string, number>> = {
  base: 0,
  ports: 1,
  collections: 1,
  version: 2,
  ring: 2,
  scheduling: 2,
  wire: 2,
  os: 2,
  rdb: 2,
  membership: 3,
  storage: 3,
  ops: 3,
  scripting: 3,
  replication: 4,
  monitoring: 4,
  options: 4,
  links: 5,
  transactions: 5,
  service: 5,
  features: 6,
  gateway: 7,
  node: 8,
  server: 9,
};

/** The folders on one layer that may meet: messages carry versions and records, and the service runs transactions and calls peers. */
const SIBLINGS = new Set(['wire → version', 'service → transactions', 'service → links']);

/** Lower layers that a folder may not import, with the reason. */
const FORBIDDEN: ReadonlyMap<string, string> = new Map([
  ['gateway → replication', 'go through src/service/'],
]);

/** The other features read ranges of keys through it. */
const SHARED_FEATURE = 'listing';
const FEATURE_LIST = 'src/node/features.ts';
/** It names the types of the features' limits. */
const NODE_OPTIONS = 'src/node/options.ts';

const CLIENT_IMPORTS = new Set(['base', 'ports', 'collections', 'version', 'ring', 'wire', 'membership']);

/** The only file below the entries that may reach for the real clock and network. */
const CLIENT_ENTRY = 'src/client/index.ts';

/** Programs beside the library, and what each may import of the others. */
const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  cli: ['cli', 'src'],
  bench: ['bench', 'cli', 'src'],
  test: ['test', 'bench', 'cli', 'src'],
};

/** Node's own modules that do nothing but compute. All others are input and output. */
const PURE_NODE_MODULES = new Set(['node:async_hooks', 'node:buffer', 'node:path', 'node:util', 'node:zlib']);

/** Build scripts are not published, so no program may import them. */
const BUILD_SCRIPTS = 'cli/build/';

/** The web console, which is published only as a bundle for browsers. */
const CONSOLE = 'cli/console/';

/** Unpublished code outside `test/`, which may import development dependencies. */
const UNPUBLISHED = ['bench/', BUILD_SCRIPTS, CONSOLE];

/** Every component of the console is written in it, so no file could shield the others. */
const UI_FRAMEWORK = 'preact';

const SEEDED_FAST_CHECK = 'test/support/fast-check.ts';

interface Banned {
  readonly pattern: RegExp;
  readonly message: string;
}

/** What only src/os/ may use; the ports have it for all other folders. */
const BANNED: readonly Banned[] = [
  { pattern: /\bDate\.now\b/g, message: 'Date.now: take the time from a Clock' },
  { pattern: /\bnew Date(?:\(\s*\)|(?!\s*\())(?![\w$])/g, message: 'new Date(): take the time from a Clock' },
  { pattern: /(?<![.\w$])(?<!new )Date\(/g, message: 'Date(): take the time from a Clock' },
  { pattern: /\bMath\.random\b/g, message: 'Math.random: take a Random' },
  { pattern: /(?<![.#\w$])crypto\./g, message: 'crypto: take a Random or a Crypto' },
  { pattern: /(?<![.\w$])performance\./g, message: 'performance: take the time from a Clock' },
  {
    pattern: /(?<![.\w$#])(?:globalThis\.)?(setTimeout|setInterval|setImmediate|queueMicrotask)\b(?!\s*:)/g,
    message: '$1: use the Clock',
  },
  { pattern: /(?<![.\w$#])console\./g, message: 'console: take a Log' },
];

const BANNED_PROCESS: Banned = {
  pattern: /(?<![.\w$#])process\./g,
  message: 'process: only the os and server folders know it',
};

const HTML_SINKS: Banned = {
  pattern: /\b(innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML)\b/g,
  message: '$1: the console renders everything as text',
};

const ERROR_TEXT = String.raw`(?:\b(?:message|errorText)\b|\b(?:messageOf|errorTextOf|sentenceOf)\([\w.#]+\)|\bString\(error\))`;
const RECEIVER = String.raw`(?:[\w#?!]+\.)*`;

/** Searches and comparisons of an error's text. They miss a text in a variable with another name. */
const TEXT_DECISIONS: readonly Banned[] = [
  String.raw`${ERROR_TEXT}[?!]?\.(?:includes|startsWith|endsWith|indexOf|match|search)\(`,
  String.raw`(?:\.(?:test|exec|includes)|\bswitch )\(${RECEIVER}${ERROR_TEXT}\)`,
  `${ERROR_TEXT}(?<!typeof ${RECEIVER}${ERROR_TEXT}) [=!]== (?!undefined|'')`,
  `[=!]== ${RECEIVER}${ERROR_TEXT}(?![.?])`,
].map((pattern) => ({
  pattern: new RegExp(pattern, 'g'),
  message: "a decision on an error's text: use its code, a class, or a reason of src/base/error-reasons.ts",
}));

const TEXT_READERS = new Set([
  'src/base/error-reasons.ts',
  // The text is from Node.js or OpenSSL.
  'src/os/tls/failures.ts',
  'src/scripting/interpreter/machine.ts',
  // In Redis's protocol, the first word is the code.
  'src/gateway/redis/errors.ts',
  'cli/console/api/api-error.ts',
  // They notice a repetition, whatever its wording.
  'src/wire/error-message.ts',
  'cli/backup/node-backup.ts',
  // They choose only what to print.
  'cli/dev/event-filter.ts',
  'cli/output/access-advice.ts',
]);

/** What no file may hold. */
const HABITS: readonly Banned[] = [
  { pattern: /^[ \t]*export\s+default\b/gm, message: 'a default export' },
  { pattern: /\bexport\s*\{[^}]*\bas\s+default\b/g, message: 'a default export' },
  { pattern: /(?<![.\w$'"#])any\b(?!\s*[(:?.=])/g, message: 'the type any' },
  { pattern: /^[ \t]*(?:export\s+)?(?:declare\s+)?(?:const\s+)?enum\s+\w/gm, message: 'an enum' },
];

/** Spelled in parts, so that this file does not hold them. */
const UNFINISHED = new RegExp(`\\b(${['TO' + 'DO', 'FIX' + 'ME', 'XX' + 'X'].join('|')})\\b`, 'g');

const LEFT_OUT: readonly Banned[] = [
  {
    pattern: /\b(?:t|tt|tap|test|child)\.(?:skip|todo|only)\b/g,
    message: 'a test that is left out, or leaves out others',
  },
  {
    pattern: /\b(?:it|describe|suite)\.(?:skip|todo|only)\b/g,
    message: 'a test that is left out, or leaves out others',
  },
  { pattern: /\{[^{}]*\b(?:skip|todo|only)\s*:/g, message: 'a test that is left out, or leaves out others' },
];

/** Assertions of tap that coerce: they equate 0 with '' and false, and null with undefined. */
const LOOSE: readonly Banned[] = [
  { pattern: /\b(?:t|tt|tap|test|child)\.same\b/g, message: 'same coerces types: use strictSame' },
  {
    pattern: /\b(?:t|tt|tap|test|child)\.(match|matchOnly|has)\(/g,
    message: '$1 coerces types: use its Strict form',
  },
];

/** The tests' clients return an error as a text, which differs from the unwanted reply just as a success does. */
const NEGATED_REPLY: Banned = {
  pattern:
    /\b(?:t|tt|tap|test|child)\.(not|notMatch|notSame|strictNotSame)\([\s(]*(?:brief|await (?:[\w.]+\.)?(?:run|lines|ask|exec|evaluate|redis|kvcli))\(/g,
  message: '$1 takes an error reply for success: assert the expected reply, or pass it through succeeded()',
};

/** Everything that is wrong with one file. */
export function checkFile(path: string, text: string): Finding[] {
  const source = readSource(path, text);
  return [
    ...checkImports(source),
    ...checkBanned(source),
    ...checkErrorTexts(source),
    ...search(source, source.bare, HABITS),
    ...search(source, source.raw, [{ pattern: UNFINISHED, message: 'unfinished: $1' }]),
    ...(path.endsWith('.test.ts') ? search(source, source.bare, LEFT_OUT) : []),
    ...(path.startsWith('test/') ? checkAssertions(source) : []),
  ];
}

/** What package.json says that others need to run the package, and only its developers need. */
export interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

/**
 * Every package is imported by one file, which shields the others from it; what is published imports runtime
 * dependencies only, and every one of them is imported.
 */
export function checkDependencies(
  files: readonly { readonly path: string; readonly text: string }[],
  manifest: Manifest,
): Finding[] {
  const runtime = new Set(Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies }));
  const users = new Map<string, Finding[]>([...runtime].map((name) => [name, []]));
  const findings: Finding[] = [];
  for (const { path, text } of files) {
    const source = readSource(path, text);
    const resolved = [...source.code.matchAll(/\brequire\.resolve\('([^']+)'\)/g)].map((match) => ({
      specifier: match[1]!,
      line: lineAt(text, match.index),
    }));
    const packages = [...importsOf(source), ...resolved].filter(({ specifier }) => isPackage(specifier));
    const isPublished = !UNPUBLISHED.some((folder) => path.startsWith(folder));
    for (const { specifier, line } of packages) {
      const name = packageOf(specifier);
      const isDeclared = runtime.has(name) || (!isPublished && name in manifest.devDependencies);
      if (!isDeclared) findings.push({ path, line, message: `${name} is not a runtime dependency` });
      if (name === UI_FRAMEWORK && path.startsWith(CONSOLE)) continue;
      const uses = users.get(name) ?? [];
      if (!uses.some((use) => use.path === path)) users.set(name, [...uses, { path, line, message: '' }]);
    }
  }
  for (const [name, uses] of users) {
    if (uses.length === 0)
      findings.push({ path: 'package.json', line: 1, message: `${name} is imported by no file` });
    const [first, ...others] = uses;
    for (const { path, line } of others) {
      findings.push({ path, line, message: `${name} is imported by ${first!.path} already` });
    }
  }
  return findings;
}

/**
 * A folder and what lies outside it may not both import the other, also by way of third ones. Files of one folder may know each
 * other; beside subfolders each counts for itself, or all of them would be one with what they put together.
 */
export function checkCircles(files: readonly { readonly path: string; readonly text: string }[]): Finding[] {
  const folders = new Set(files.map(({ path }) => posix.dirname(path)));
  const hasSubfolder = (folder: string) => [...folders].some((other) => other.startsWith(`${folder}/`));
  const parents = new Set([...folders].filter(hasSubfolder));
  const roomOf = (path: string) => (parents.has(posix.dirname(path)) ? path : posix.dirname(path));
  const arrows = new Map<string, Map<string, Finding>>();
  for (const { path, text } of files) {
    for (const { specifier, line } of importsOf(readSource(path, text))) {
      if (!specifier.startsWith('.')) continue;
      const target = importedFile(path, specifier);
      if (posix.dirname(target) === posix.dirname(path)) continue;
      const [from, to] = [roomOf(path), roomOf(target)];
      const ends = arrows.get(from) ?? new Map<string, Finding>();
      arrows.set(from, ends);
      if (!ends.has(to)) ends.set(to, { path, line, message: `${from} and ${to} import each other` });
    }
  }
  const reaches = (from: string, to: string, seen = new Set<string>()): boolean => {
    if (from === to) return true;
    if (seen.has(from)) return false;
    seen.add(from);
    return [...(arrows.get(from)?.keys() ?? [])].some((next) => reaches(next, to, seen));
  };
  return [...arrows].flatMap(([from, ends]) =>
    [...ends].filter(([to]) => reaches(to, from)).map(([, finding]) => finding),
  );
}

function checkImports(source: SourceText): Finding[] {
  const findings: Finding[] = [];
  for (const { specifier, line } of importsOf(source)) {
    const message = importProblem(source.path, specifier);
    if (message !== undefined) findings.push({ path: source.path, line, message });
  }
  return findings;
}

function importProblem(path: string, specifier: string): string | undefined {
  if (specifier.startsWith('node:')) return nodeModuleProblem(path, specifier);
  if (specifier === 'fast-check' && path !== SEEDED_FAST_CHECK)
    return `fast-check draws fresh seeds: import ${SEEDED_FAST_CHECK}`;
  if (isPackage(specifier)) return undefined;
  const target = posix.join(posix.dirname(path), specifier);
  if (target.startsWith(BUILD_SCRIPTS) && !path.startsWith(BUILD_SCRIPTS) && !path.startsWith('test/'))
    return `${BUILD_SCRIPTS} is not published: only build scripts and tests may import it`;
  if (target.startsWith(CONSOLE) && !path.startsWith(CONSOLE) && !path.startsWith('test/'))
    return `only the page and its tests may import ${CONSOLE}`;
  const [fromTop, fromFolder] = placeOf(path);
  const [toTop, toFolder] = placeOf(target);
  if (fromTop !== 'src') {
    const isAllowed = PROGRAMS[fromTop]?.includes(toTop) ?? true;
    return isAllowed ? undefined : `${fromTop}/ may not import ${toTop}/`;
  }
  if (toTop !== 'src') return `src/ may not import ${target}`;
  return folderProblem(path, fromFolder, toFolder) ?? featureProblem(path, target);
}

/** The layers keep the store from importing a feature. These rules keep the features apart, and the node to their entry points. */
function featureProblem(path: string, target: string): string | undefined {
  const featureOf = (file: string) => /^src\/features\/([^/]+)\//.exec(file)?.[1];
  const [from, to] = [featureOf(path), featureOf(target)];
  if (to === undefined || from === to) return undefined;
  if (from !== undefined)
    return to === SHARED_FEATURE
      ? undefined
      : `${from} may import another feature only if it is ${SHARED_FEATURE}`;
  if (!path.startsWith('src/node/') || path === NODE_OPTIONS) return undefined;
  const isEntry = path === FEATURE_LIST && target === `src/features/${to}/${to}.ts`;
  return isEntry ? undefined : `src/node/ knows a feature only by its entry point, in ${FEATURE_LIST}`;
}

function folderProblem(path: string, from: string, to: string): string | undefined {
  if (from === to) return undefined;
  if (from === 'client') return clientProblem(path, to);
  const fromLayer = LAYERS[from];
  const toLayer = LAYERS[to];
  if (to === 'client') return `src/${from}/ may not import src/client/`;
  if (fromLayer === undefined || toLayer === undefined)
    return `src/${from}/ → src/${to}/: a folder without a layer`;
  if (to === 'os') return from === 'server' ? undefined : `src/${from}/ may not import src/os/: take a port`;
  const reason = FORBIDDEN.get(`${from} → ${to}`);
  if (reason !== undefined) return `src/${from}/ may not import src/${to}/: ${reason}`;
  if (toLayer > fromLayer)
    return `src/${from}/ (layer ${fromLayer}) may not import src/${to}/ (layer ${toLayer})`;
  if (toLayer < fromLayer || SIBLINGS.has(`${from} → ${to}`)) return undefined;
  return `src/${from}/ may not import src/${to}/, its sibling on layer ${fromLayer}`;
}

function clientProblem(path: string, to: string): string | undefined {
  if (CLIENT_IMPORTS.has(to) || (to === 'os' && path === CLIENT_ENTRY)) return undefined;
  return `src/client/ may not import src/${to}/`;
}

function nodeModuleProblem(path: string, specifier: string): string | undefined {
  if (path.startsWith(CONSOLE)) return `${specifier}: the console runs in a browser`;
  if (!path.startsWith('src/') || path.startsWith('src/os/') || PURE_NODE_MODULES.has(specifier))
    return undefined;
  return `${specifier}: only src/os/ does input and output`;
}

function checkBanned(source: SourceText): Finding[] {
  const { path } = source;
  if (path.startsWith(CONSOLE)) return search(source, source.bare, [HTML_SINKS]);
  if (!path.startsWith('src/') || path.startsWith('src/os/')) return [];
  const rules = path.startsWith('src/server/') ? BANNED : [...BANNED, BANNED_PROCESS];
  return search(source, source.bare, rules);
}

function checkErrorTexts(source: SourceText): Finding[] {
  const isChecked = /^(src|cli)\//.test(source.path) && !TEXT_READERS.has(source.path);
  return isChecked ? search(source, source.bare, TEXT_DECISIONS) : [];
}

function checkAssertions(source: SourceText): Finding[] {
  const { path, bare } = source;
  const message = 'an empty [] or {} in a pattern matches anything: use strictSame, or { length: 0 }';
  const empty = emptyPatternsIn(bare).map((at) => ({ path, line: lineAt(bare, at), message }));
  return [...search(source, bare, [...LOOSE, NEGATED_REPLY]), ...empty];
}

function search(source: SourceText, text: string, rules: readonly Banned[]): Finding[] {
  const findings: Finding[] = [];
  for (const { pattern, message } of rules) {
    for (const match of text.matchAll(pattern)) {
      const at = match.index + match[0].search(/\S/);
      findings.push({
        path: source.path,
        line: lineAt(text, at),
        message: message.replace('$1', match[1] ?? ''),
      });
    }
  }
  return findings;
}

function isPackage(specifier: string): boolean {
  return !specifier.startsWith('.') && !specifier.startsWith('node:');
}

function packageOf(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
}

/** `['src', 'wire']` for a file in src/wire/. */
function placeOf(path: string): [top: string, folder: string] {
  const parts = path.split('/');
  return [parts[0]!, parts.length > 2 ? parts[1]! : ''];
}
