// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the snippets are source text.
/** Keeps the sources to the rules: first that the rules can fail, then that nothing breaks them. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { checkBudgets } from './runner/budgets.ts';
import { readDurations } from './runner/durations.ts';
import { findTestFiles } from './runner/test-files.ts';
import { checkImportCycles } from './support/import-cycles.ts';
import { projectRoot } from './support/project-root.ts';
import { lineAt, readSource } from './support/source-text.ts';
import { checkCircles, checkDependencies, checkFile, type Finding } from './support/tidy.ts';

const ROOT = projectRoot();

interface SourceFile {
  readonly path: string;
  readonly text: string;
}

function sourcesUnder(...folders: readonly string[]): SourceFile[] {
  return folders.flatMap((folder) => {
    const names = readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' });
    const paths = names
      .map((name) => `${folder}/${name.replaceAll('\\', '/')}`)
      .filter((path) => /\.tsx?$/.test(path));
    return paths.sort().map((path) => ({ path, text: readFileSync(join(ROOT, path), 'utf8') }));
  });
}

const shown = (findings: readonly Finding[]) =>
  findings.map(({ path, line, message }) => `${path}:${line} ${message}`);

/** What is found in a file at `path` with one line, by its message. */
const found = (path: string, line: string) =>
  checkFile(path, `\n${line}\n`).map((finding) => finding.message);

const importOf = (specifier: string) => `import { x } from '${specifier}';`;

t.test('imports from lower layers pass', async (t) => {
  const fine: [path: string, specifier: string][] = [
    ['src/ports/network.ts', '../base/errors.ts'],
    ['src/wire/frame.ts', './outbox.ts'],
    ['src/wire/frame.ts', '../version/version.ts'],
    ['src/wire/frame.ts', '../ports/clock.ts'],
    ['src/storage/engine.ts', '../ring/slot.ts'],
    ['src/node/node.ts', '../gateway/native/session.ts'],
    ['src/node/features.ts', '../features/load/load.ts'],
    ['src/node/status.ts', '../features/feature.ts'],
    ['src/features/backup/backup.ts', '../listing/cluster-reads.ts'],
    ['src/server/main.ts', '../os/tcp-network.ts'],
    ['src/os/system-clock.ts', '../ports/clock.ts'],
    ['src/client/index.ts', '../os/tcp-network.ts'],
    ['src/client/pool.ts', '../membership/cluster-config.ts'],
    ['src/client/deep/pool.ts', '../../wire/body.ts'],
    ['cli/kvcli.ts', '../src/client/index.ts'],
    ['cli/node/run.ts', '../../src/server/main.ts'],
    ['cli/build/pack-client.ts', './paths.ts'],
    ['bench/main.ts', '../src/os/system-clock.ts'],
    ['test/wire/a.test.ts', '../../src/node/node.ts'],
    ['src/os/disk.ts', 'node:fs'],
    ['src/base/crc32.ts', 'node:zlib'],
    ['cli/kvcli.ts', 'node:net'],
    ['src/storage/level/level-reader.ts', 'classic-level'],
  ];
  for (const [path, specifier] of fine)
    t.strictSame(found(path, importOf(specifier)), [], `${path} ← ${specifier}`);
});

t.test('imports from higher layers, siblings or outside are reported', async (t) => {
  const wrong: [path: string, specifier: string, message: RegExp][] = [
    ['src/base/bytes.ts', '../ports/clock.ts', /layer 0.*layer 1/],
    ['src/wire/frame.ts', '../membership/cluster-config.ts', /layer 2.*layer 3/],
    ['src/replication/replica.ts', '../node/node.ts', /layer 4.*layer 8/],
    ['src/gateway/session.ts', '../node/node.ts', /layer 7.*layer 8/],
    ['src/gateway/session.ts', '../replication/coordinator.ts', /go through src\/service/],
    ['src/replication/replica.ts', '../features/notify/notify.ts', /layer 4.*layer 6/],
    ['src/service/session.ts', '../features/load/load.ts', /layer 5.*layer 6/],
    ['src/features/backup/backup.ts', '../notify/notify.ts', /another feature/],
    ['src/features/listing/listing.ts', '../backup/backup.ts', /another feature/],
    ['src/node/status.ts', '../features/load/load.ts', /entry point/],
    ['src/node/features.ts', '../features/load/top.ts', /entry point/],
    ['src/version/record.ts', '../wire/frame.ts', /sibling/],
    ['src/wire/frame.ts', '../ring/hash.ts', /sibling/],
    ['src/ring/hash.ts', '../version/version.ts', /sibling/],
    ['src/membership/x.ts', '../storage/keyspace.ts', /sibling/],
    ['src/node/node.ts', '../os/tcp-network.ts', /take a port/],
    ['src/wire/frame.ts', '../os/system-clock.ts', /take a port/],
    ['src/os/x.ts', '../wire/frame.ts', /sibling/],
    ['src/client/pool.ts', '../os/tcp-network.ts', /client/],
    ['src/client/index.ts', '../replication/coordinator.ts', /client/],
    ['src/client/pool.ts', '../storage/keyspace.ts', /client/],
    ['src/server/main.ts', '../client/index.ts', /client/],
    ['src/wire/frame.ts', '../../test/support/wire.ts', /src\/ may not import test/],
    ['src/wire/frame.ts', '../../cli/kvcli.ts', /src\/ may not import cli/],
    ['src/misc/x.ts', '../base/bytes.ts', /without a layer/],
    ['src/wire/x.ts', '../misc/bytes.ts', /without a layer/],
    ['cli/kvcli.ts', '../bench/main.ts', /cli\/ may not import bench/],
    ['cli/kvcli.ts', '../test/support/wire.ts', /cli\/ may not import test/],
    ['cli/build/x.ts', '../../test/support/wire.ts', /cli\/ may not import test/],
    ['cli/kvcli.ts', './build/paths.ts', /not published/],
    ['bench/main.ts', '../test/support/wire.ts', /bench\/ may not import test/],
    ['test/wire/a.test.ts', 'fast-check', /fresh seeds/],
    ['src/node/node.ts', 'node:fs', /input and output/],
    ['src/wire/x.ts', 'node:net', /input and output/],
    ['src/server/x.ts', 'node:child_process', /input and output/],
    ['src/ring/x.ts', 'node:crypto', /input and output/],
  ];
  for (const [path, specifier, message] of wrong) {
    const messages = found(path, importOf(specifier));
    t.equal(messages.length, 1, `${path} ← ${specifier}`);
    t.matchStrict(messages[0], message);
  }
});

t.test('every form of import counts', async (t) => {
  const forms = [
    `import '../node/node.ts';`,
    `import type { X } from "../node/node.ts";`,
    `import { type X, y } from '../node/node.ts';`,
    `import * as x from '../node/node.ts';`,
    `export * from '../node/node.ts';`,
    `export { x } from '../node/node.ts';`,
    `const x = await import('../node/node.ts');`,
    `let x: import('../node/node.ts').X;`,
    `import {\n  x,\n} from '../node/node.ts';`,
    `import{x}from'../node/node.ts';`,
  ];
  for (const form of forms) t.matchStrict(found('src/base/x.ts', form), [/layer 0.*layer 8/], form);
  const none = [
    `// import { x } from '../node/node.ts';`,
    `/* import '../node/node.ts'; */`,
    `const text = "import { x } from '../node/node.ts'";`,
    `const text = \`import '../node/node.ts'\`;`,
    `const bytes = Buffer.from('../node/node.ts');`,
  ];
  for (const form of none) t.strictSame(found('src/base/x.ts', form), [], form);
});

t.test('globals that only src/os/ may use are found elsewhere', async (t) => {
  const banned = [
    'const a = Date.now();',
    'const a = new Date();',
    'const a = new Date( );',
    'const a = new Date;',
    'const a = Date();',
    'const a = Math.random();',
    'const a = crypto.randomUUID();',
    'const a = performance.now();',
    'setTimeout(f, 1);',
    'const later = setTimeout;',
    'globalThis.setInterval(f, 1);',
    'setImmediate(f);',
    'queueMicrotask(f);',
    'process.nextTick(f);',
    'const a = process.env.HOME;',
    'console.log(1);',
    'const a = `now: ${Date.now()}`;',
  ];
  for (const line of banned) {
    t.equal(found('src/wire/x.ts', line).length, 1, line);
    t.strictSame(found('src/os/x.ts', line), [], `${line} in os`);
    t.strictSame(found('cli/x.ts', line), [], `${line} in cli`);
    t.strictSame(found('test/x.ts', line), [], `${line} in test`);
  }
  t.strictSame(found('src/server/x.ts', `process.on('SIGTERM', f);`), [], 'server knows signals');
  t.equal(found('src/server/x.ts', 'console.log(1);').length, 1);
  t.equal(found('src/server/x.ts', 'setTimeout(f, 1);').length, 1);
});

t.test('what only looks like a banned global is fine', async (t) => {
  const fine = [
    'const a = new Date(timeMs).toISOString();',
    'clock.setTimeout(f);',
    'this.#process.kill();',
    'const a = "Date.now() and console.log";',
    '// Math.random() would not repeat.',
    '/** Called by setTimeout. */',
    'const a = `console.log`;',
    'const a = /process.nextTick/;',
    'const options = { setTimeout: f };',
    'const updated = toDate(x);',
  ];
  for (const line of fine) t.strictSame(found('src/wire/x.ts', line), [], line);
});

t.test('banned constructs are reported', async (t) => {
  const bad: [line: string, message: RegExp][] = [
    ['export default class {}', /default export/],
    ['export { x as default };', /default export/],
    ['let a: any;', /any/],
    ['const a = b as any;', /any/],
    ['function f(a: any[]): Promise<any> {}', /any/],
    ['type A = Record<string, any>;', /any/],
    ['enum Colour { Red }', /enum/],
    ['export const enum Colour { Red }', /enum/],
    [`// ${'TO'}${'DO'}: later`, /unfinished: TO/],
    [`/* ${'FIX'}${'ME'} */`, /unfinished: FIX/],
  ];
  for (const [line, message] of bad) {
    for (const path of ['src/wire/x.ts', 'cli/x.ts', 'bench/x.ts', 'test/x.test.ts']) {
      t.matchStrict(found(path, line)[0], message, `${path}: ${line}`);
    }
  }
  const fine = [
    '// Whether any of them has any.',
    'const a = await Promise.any(list);',
    'const many = company;',
    `const a = 'the type any';`,
    'const enumerable = 1;',
    'const a = { any: 1 };',
    'const a = x.any;',
    'import t from "tap";',
  ];
  for (const line of fine)
    t.strictSame(
      found('src/wire/x.ts', line).filter((message) => !/tap/.test(message)),
      [],
      line,
    );
});

t.test("decisions on an error's text are reported", async (t) => {
  const bad = [
    `error.message.includes('--force');`,
    'message?.endsWith(ADVICE);',
    `messageOf(error).startsWith('a');`,
    '/a/.test(outcome.error.message);',
    `error.message === 'a';`,
    'text !== GAVE_UP.message;',
    'switch (error.message) {}',
  ];
  for (const line of bad) {
    const counts = ['src/wire/x.ts', 'cli/x.ts', 'test/x.ts'].map((path) => found(path, line).length);
    t.strictSame(counts, [1, 1, 0], line);
  }
  const fine = [
    `typeof body.message === 'string';`,
    `message === undefined || message === '';`,
    'kind === message.kind;',
  ];
  for (const line of fine) t.strictSame(found('src/wire/x.ts', line), [], line);
});

t.test('tests that are left out', async (t) => {
  const bad = [
    `t.skip('later', async () => {});`,
    `t.todo('later');`,
    `test.only('this', f);`,
    `t.test('x', { skip: true }, f);`,
    `t.test('x', { todo: 'later' }, f);`,
    `t.test('x', { only: true }, f);`,
  ];
  for (const line of bad) {
    t.equal(found('test/x.test.ts', line).length, 1, line);
    t.strictSame(found('test/support/x.ts', line), [], 'only in tests');
  }
  for (const line of [
    `t.test('skip: none', f);`,
    'reader.skip(4);',
    '// t.skip would be bad',
    `f({ versionOnly: true });`,
  ]) {
    t.strictSame(found('test/x.test.ts', line), [], line);
  }
});

t.test('assertions that coerce, or match anything', async (t) => {
  const bad: [line: string, message: RegExp][] = [
    ['t.same(a, 0);', /use strictSame/],
    ['t.match(a, { b: 0 });', /match coerces/],
    ['t.has(a, { b: 0 });', /has coerces/],
    ['t.not(await exec(a), ABORTED);', /error reply for success/],
    ['t.notMatch(\n  (await a.lines(b)).at(-1), /x/);', /error reply for success/],
    ['t.not(brief(a), "BUSY!");', /error reply for success/],
    ['t.matchStrict(a, []);', /matches anything/],
    ['t.matchStrict(f(a, b), {}, "why");', /matches anything/],
    ['t.matchStrict(a, {\n  b: [{ c: [ ] }],\n});', /matches anything/],
    ['t.hasStrict(a, [1, {}]);', /matches anything/],
    ['await t.rejects(a, {});', /matches anything/],
    ['t.throws(() => f(a, b), { list: [] });', /matches anything/],
  ];
  for (const [line, message] of bad) {
    const messages = found('test/support/x.ts', line);
    t.equal(messages.length, 1, line);
    t.matchStrict(messages[0], message);
  }
  const fine = [
    't.strictSame(a, []);',
    't.notMatch(succeeded(await a.run(b)), /x/);',
    't.matchStrict(f([], {}), { b: { length: 0 } });',
    't.matchStrict(a, /[]{}/, `${[]}`);',
    't.matchStrict(a, { b: f([]), c: "[]" });',
    't.throws(() => f({}));',
    'text.match(/a/);',
  ];
  for (const line of fine) t.strictSame(found('test/x.test.ts', line), [], line);
});

t.test('findings name the line', async (t) => {
  const text = `/*\n${' * any words\n'.repeat(3)} */\nconst a = \`\n\${1}\n\`;\nlet b: any;\n`;
  t.matchStrict(checkFile('src/wire/x.ts', text), [{ path: 'src/wire/x.ts', line: 9 }]);
  t.equal(lineAt('a\nb\nc', 4), 3);
});

t.test('dependencies', async (t) => {
  const file = (path: string, ...specifiers: string[]) => ({
    path,
    text: specifiers.map(importOf).join('\n'),
  });
  const manifest = {
    dependencies: { commander: '1', '@msgpack/msgpack': '1' },
    devDependencies: { tap: '1' },
  };
  const check = (...files: SourceFile[]) => checkDependencies(files, manifest);
  const one = file('cli/a.ts', 'commander', 'node:fs', './b.ts');
  const two = file('src/wire/body.ts', '@msgpack/msgpack/deep', '@msgpack/msgpack');
  t.strictSame(check(one, two), []);
  t.matchStrict(check(one, two, file('cli/b.ts', './x.ts', 'commander')), [
    { path: 'cli/b.ts', line: 2, message: /imported by cli\/a.ts already/ },
  ]);
  t.matchStrict(check(one), [{ path: 'package.json', message: /msgpack is imported by no/ }]);
  t.matchStrict(check(one, two, file('bench/a.ts', 'left-pad')), [{ message: /left-pad is not a runtime/ }]);
  t.matchStrict(check(one, two, file('cli/c.ts', 'tap')), [
    { path: 'cli/c.ts', message: /tap is not a runtime/ },
  ]);
  t.strictSame(check(one, two, file('bench/a.ts', 'tap')), [], 'the benchmark is not published');
  t.strictSame(check(one, two, file('cli/build/a.ts', 'tap')), [], 'build scripts are not published');
  t.equal(check(one, two, file('bench/a.ts', 'tap'), file('bench/b.ts', 'tap')).length, 1);
  const typeOnly = { path: 'cli/c.ts', text: `import type { Command } from 'commander';` };
  t.equal(check(one, two, typeOnly).length, 1);
  const resolving = { path: 'cli/a.ts', text: `read(require.resolve('commander/a.wasm'));` };
  t.strictSame(check(resolving, two), [], 'reading a file of a package is a use');
});

t.test('folders that import each other are found, also by way of others', async (t) => {
  const check = (...files: SourceFile[]) => shown(checkCircles(files));
  const file = (path: string, ...specifiers: string[]) => ({
    path,
    text: specifiers.map(importOf).join('\n'),
  });
  t.strictSame(
    check(
      file('src/node/node.ts', './links/link.ts', './options.ts'),
      file('src/node/links/link.ts', '../options.ts', './frames.ts'),
      file('src/node/links/frames.ts', './link.ts'),
      file('src/node/options.ts', './node.ts'),
    ),
    [],
  );
  t.strictSame(
    check(file('src/node/parts.ts', './links/link.ts'), file('src/node/links/link.ts', '../parts.ts')),
    [
      'src/node/parts.ts:1 src/node/parts.ts and src/node/links import each other',
      'src/node/links/link.ts:1 src/node/links and src/node/parts.ts import each other',
    ],
  );
  const [a, b, c] = ['a/a', 'b/b', 'c/c'].map((name) => `src/${name}.ts`) as [string, string, string];
  t.equal(check(file(a, '../b/b.ts'), file(b, '../c/c.ts'), file(c, '../a/a.ts')).length, 3);
});

t.test('an import closes a cycle unless the compiler erases it', async (t) => {
  const forms: [text: string, cycles: number][] = [
    [`import { x } from './a.ts';`, 1],
    [`import { type X } from './a.ts';`, 1],
    [`import { type X, y } from './a.ts';`, 1],
    [`import type from './a.ts';`, 1],
    [`import * as a from './a.ts';`, 1],
    [`import './a.ts';`, 1],
    [`export * from './a.ts';`, 1],
    [`export { type X } from './a.ts';`, 1],
    [`const { x } = await import('./a.ts');`, 1],
    [`const x = (await import('./a.ts')).x;`, 1],
    [`import('./a.ts').then(f);`, 1],
    [`import type { X } from './a.ts';\nimport { y } from './a.ts';`, 1],
    [`import type { X } from './a.ts';`, 0],
    [`import type {\n  X, // why;\n  Y,\n} from './a.ts';`, 0],
    [`import type X from './a.ts';`, 0],
    [`import type * as a from './a.ts';`, 0],
    [`export type { X } from './a.ts';`, 0],
    [`export type * from './a.ts';`, 0],
    [`let x: import('./a.ts').X;`, 0],
    [`let a: typeof import('./a.ts');`, 0],
    [`// import { x } from './a.ts';`, 0],
    [`import { x } from 'a.js';`, 0],
  ];
  const a = { path: 'src/a.ts', text: importOf('./b.ts') };
  for (const [text, cycles] of forms)
    t.equal(checkImportCycles([a, { path: 'src/b.ts', text }]).length, cycles, text);
});

t.test('import cycles are reported with their files', async (t) => {
  const graphs: [name: string, imports: Record<string, string[]>, expected: string[]][] = [
    ['a diamond', { a: ['./b', './c'], b: ['./d'], c: ['./d'], d: [] }, []],
    ['a file that imports itself', { a: ['./a'] }, ['a.ts:1 import cycle: a.ts → a.ts']],
    [
      'a cycle across folders, below the entry point',
      { main: ['./a'], a: ['./x/b'], 'x/b': ['./c'], 'x/c': ['./missing', '../a'] },
      ['x/c.ts:2 import cycle: a.ts → x/b.ts → x/c.ts → a.ts'],
    ],
    [
      'two separate cycles',
      { a: ['./b'], b: ['./a'], c: ['./d'], d: ['./c'] },
      ['b.ts:1 import cycle: a.ts → b.ts → a.ts', 'd.ts:1 import cycle: c.ts → d.ts → c.ts'],
    ],
  ];
  for (const [name, imports, expected] of graphs) {
    const files = Object.entries(imports).map(([file, targets]) => ({
      path: `${file}.ts`,
      text: targets.map((target) => importOf(`${target}.ts`)).join('\n'),
    }));
    t.strictSame(shown(checkImportCycles(files)), expected, name);
  }
});

t.test('code is distinguished from comments and strings', async (t) => {
  const cases: [raw: string, code: string, bare: string][] = [
    [`a // b\nc`, 'a     \nc', 'a     \nc'],
    [`a /* b */ c`, 'a         c', 'a         c'],
    [`'a' + "b"`, `'a' + "b"`, `' ' + " "`],
    [`'it\\'s' x`, `'it\\'s' x`, `'     ' x`],
    [`'// a' x`, `'// a' x`, `'    ' x`],
    ['`a${b}c`', '`a${b}c`', '` ${b} `'],
    ['`a${`b${c}`}d`', '`a${`b${c}`}d`', '` ${` ${c}`} `'],
    ['`${{ a: 1 }}` x', '`${{ a: 1 }}` x', '`${{ a: 1 }}` x'],
    [`x = /a'/; 'b'`, `x = /a'/; 'b'`, `x = /  /; ' '`],
    [`x = /[/"]/g.test(y)`, `x = /[/"]/g.test(y)`, `x = /    /g.test(y)`],
    [`a / b / c`, `a / b / c`, `a / b / c`],
    [`(a) / b // c`, `(a) / b     `, `(a) / b     `],
    [`return /"/.test(a)`, `return /"/.test(a)`, `return / /.test(a)`],
  ];
  for (const [raw, code, bare] of cases) {
    const source = readSource('x.ts', raw);
    t.equal(source.code, code, raw);
    t.equal(source.bare, bare, raw);
  }
});

t.test('the text of JSX is not code', async (t) => {
  const cases: [raw: string, bare: string][] = [
    [`x = <p>it's any</p>; y`, `x = <p>        </p>; y`],
    [`(<a b="'" c={d > 1}>e{f(<i />)}//</a>) / 2`, `(<a b=" " c={d > 1}> {f(<i />)}  </a>) / 2`],
    [`return <>a<b>c</b>'</>;`, `return <> <b> </b> </>;`],
    [`a < b && f<T>(c) > 'd'`, `a < b && f<T>(c) > ' '`],
    [`f = <T,>(a: T) => 'b'`, `f = <T,>(a: T) => ' '`],
  ];
  for (const [raw, bare] of cases) t.equal(readSource('x.tsx', raw).bare, bare, raw);
});

t.test('the console runs in a browser, and never parses text as HTML', async (t) => {
  const path = 'cli/console/x.tsx';
  t.matchStrict(found(path, importOf('node:fs')), [/browser/]);
  t.matchStrict(found(path, 'a.innerHTML = b;'), [/as text/]);
  t.matchStrict(found(path, 'x = <p dangerouslySetInnerHTML={a} />;'), [/as text/]);
  t.matchStrict(found('cli/x.ts', importOf('./console/format.ts')), [/only the page/]);
  const files = (name: string) =>
    ['a', 'b'].map((file) => ({ path: `cli/console/${file}.tsx`, text: importOf(name) }));
  const manifest = { dependencies: {}, devDependencies: { preact: '1', uplot: '1' } };
  t.strictSame(checkDependencies(files('preact/hooks'), manifest), []);
  t.equal(checkDependencies(files('uplot'), manifest).length, 1);
  const cycle = [
    { path: 'a.tsx', text: importOf('./b.tsx') },
    { path: 'b.tsx', text: importOf('./a.tsx') },
  ];
  t.equal(checkImportCycles(cycle).length, 1);
});

t.test('the sources are tidy', async (t) => {
  const files = sourcesUnder('src', 'cli', 'bench', 'test');
  t.ok(files.length > 50, `${files.length} files`);
  t.strictSame(shown(files.flatMap(({ path, text }) => checkFile(path, text))), []);
});

t.test('no folders import each other', async (t) => {
  t.strictSame(shown(checkCircles(sourcesUnder('src'))), []);
});

t.test('no files import each other for values', async (t) => {
  t.strictSame(shown(checkImportCycles(sourcesUnder('src', 'cli', 'bench', 'test'))), []);
});

t.test('no files of the product import each other, even for types', async (t) => {
  const check = (files: readonly SourceFile[]) => shown(checkImportCycles(files, { countsTypes: true }));
  t.strictSame(check(sourcesUnder('src', 'cli')), []);
  t.equal(check([{ path: 'a.ts', text: `import type { A } from './a.ts';` }]).length, 1, 'a planted cycle');
});

t.test('each dependency is imported by exactly one file', async (t) => {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const files = sourcesUnder('src', 'cli', 'bench');
  t.strictSame(shown(checkDependencies(files, manifest)), []);
});

t.test('every test file has a recorded cost, and the suites fit their budgets', async (t) => {
  const workflow = readFileSync(join(ROOT, '.github/workflows/nightly.yml'), 'utf8');
  const parts = /part: \[(.+)\]/.exec(workflow)![1]!.split(', ');
  t.strictSame(
    parts,
    parts.map((_, i) => `${i + 1}/${parts.length}`),
    'the nightly workflow runs every part',
  );
  t.strictSame(checkBudgets(findTestFiles(), readDurations(), parts.length), []);
});
