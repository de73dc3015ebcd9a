/** `npm run pack:client`: the library alone, in a project of its own, from JavaScript and from strict TypeScript. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { projectRoot } from '../support/project-root.ts';
import { runLibraryPage } from './library-page.ts';
import { missingFiles, strayFiles } from './packed-files.ts';
import { freePorts, HOST } from './ports.ts';
import { startProgram } from './program.ts';
import { writeRecipes } from './recipes-page.ts';
import { checkTicketShop } from './ticket-shop.ts';

const DIST = join(projectRoot(), 'dist');
const MODULES = join(projectRoot(), 'node_modules');

t.test('the library works as a separate package', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'quoral-client-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const name = execFileSync(process.execPath, [join(DIST, 'cli/build/pack-client.js')], {
    encoding: 'utf8',
  }).trim();
  const home = join(folder, 'node_modules', 'quoral-client');
  mkdirSync(home, { recursive: true });
  execFileSync('tar', ['xzf', join(DIST, name), '-C', home, '--strip-components=1']);
  t.strictSame(strayFiles(home), []);
  t.strictSame(missingFiles(home), []);
  const readme = readFileSync(join(home, 'README.md'), 'utf8');
  t.strictSame(readme.match(/\]\((?!https?:|#).*|'quoral'/g), null, 'the README stands alone');
  const { dependencies } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  const external = Object.keys(dependencies);
  t.strictSame(external, ['@msgpack/msgpack', 'xxhash-wasm']);
  mkdirSync(join(folder, 'node_modules', '@msgpack'));
  // What npm would fetch is here already; nothing else can be found.
  for (const each of external) symlinkSync(join(MODULES, each), join(folder, 'node_modules', each));

  const [port] = await freePorts(1);
  const address = `${HOST}:${port}`;
  const node = startProgram(t, 'kvd', ['--name', 'n1', '--listen', address, '--storage', 'memory']);
  await node.says(/n1 serves on /);
  t.matchStrict(
    runLibraryPage(folder, address, 'quoral-client'),
    /^\[ 'ada', 42 \] 3\nAda\n\[ '1', '2', null \]\n/,
  );

  mkdirSync(join(folder, 'node_modules', '@types'));
  for (const each of ['@types/node', 'undici-types'])
    symlinkSync(join(MODULES, each), join(folder, 'node_modules', each));
  const compilerOptions = {
    strict: true,
    skipLibCheck: false,
    noEmit: true,
    target: 'ES2022',
    module: 'NodeNext',
    types: ['node'],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['try.mts'] }));
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
  const compiled = spawnSync(join(MODULES, '.bin/tsc'), ['-p', folder], {
    encoding: 'utf8',
  });
  t.equal(compiled.stdout + compiled.stderr, '');
  t.strictSame([compiled.status, compiled.signal], [0, null]);

  // Without the types of Node.js, only the library itself declares `Symbol.asyncDispose`.
  const compile = (file: string, options: object) => {
    const config = { compilerOptions: { ...compilerOptions, types: [], ...options }, files: [file] };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
    return spawnSync(join(MODULES, '.bin/tsc'), ['-p', folder], { encoding: 'utf8' }).stdout;
  };
  writeFileSync(join(folder, 'plain.ts'), `export { connect } from 'quoral-client';`);
  t.equal(compile('plain.ts', { lib: ['ES2022', 'DOM'] }), '');
  writeFileSync(
    join(folder, 'using.ts'),
    `import { connect } from 'quoral-client';
    await using kv = await connect('${address}');
    {
      await using lock = await kv.lock('using', { ttlMs: 600_000 });
      console.log(lock !== null);
    }
    console.log(await kv.exists('using'));
    await kv.set('seconds', 'v', { expiresAtMs: 1_900_000_000 });`,
  );
  t.equal(compile('using.ts', { lib: ['ES2022', 'DOM', 'ESNext.Disposable'], noEmit: false }), '');
  // On recent versions of Node.js, tap adds --no-warnings to this variable.
  const env = { ...process.env, NODE_OPTIONS: '' };
  const ran = spawnSync(process.execPath, ['using.js'], {
    cwd: folder,
    env,
    encoding: 'utf8',
    timeout: 60_000,
  });
  t.strictSame([ran.status, ran.stdout], [0, 'true\nfalse\n']);
  t.matchStrict(ran.stderr, /QuoralWarning: expiresAtMs is 1900000000/);

  writeRecipes(folder, 'quoral-client');
  t.equal(
    compile('recipes.ts', {
      types: ['node'],
      lib: ['ES2022', 'ESNext.Disposable'],
      skipLibCheck: true,
      noEmit: false,
    }),
    '',
  );
  const recipes = spawnSync(process.execPath, ['recipes.js', address], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 60_000,
  });
  t.strictSame([recipes.status, recipes.stdout, recipes.stderr], [0, 'done\n', '']);

  await t.test(
    'the ticket shop has strict types, and never oversells through the kill of a node',
    async (t) => {
      const shop = join(folder, 'ticket-shop.mts');
      copyFileSync(join(projectRoot(), 'cli/docs/ticket-shop.mts'), shop);
      t.ok(readFileSync(shop, 'utf8').split('\n').length <= 150);
      const strictest = {
        noUncheckedIndexedAccess: true,
        exactOptionalPropertyTypes: true,
        skipLibCheck: true,
      };
      t.equal(compile('ticket-shop.mts', { ...strictest, types: ['node'], lib: ['ESNext'] }), '');
      await checkTicketShop(t, shop as `/${string}`);
    },
  );
});
