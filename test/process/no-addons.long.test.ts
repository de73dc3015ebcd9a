import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import t from 'tap';
import { writeLevel } from '../support/level-store.ts';
import { projectRoot } from '../support/project-root.ts';

/** Starts the bundled server in a process that cannot load native modules. */
async function startWithoutAddons(options: object): Promise<string> {
  const program = `
    import { startNode } from '${pathToFileURL(join(projectRoot(), 'dist/cli/embed.js'))}';
    try {
      await (await startNode(${JSON.stringify(options)})).close();
      console.log('served');
    } catch (error) {
      console.log(error.code, error.message);
    }
  `;
  const args = ['--no-addons', '--input-type=module', '-e', program];
  return (await promisify(execFile)(process.execPath, args)).stdout.trim();
}

t.test('a node needs no native module', async (t) => {
  const data = join(t.testdir(), 'data');
  t.equal(await startWithoutAddons({ data }), 'served');
  t.equal(await startWithoutAddons({ data }), 'served', 'nor does its restart');
});

t.test('a LevelDB directory is refused with the remedy, and stays as it is', async (t) => {
  const data = join(t.testdir(), 'data');
  await writeLevel(data, []);
  const files = readdirSync(data);
  t.matchStrict(
    await startWithoutAddons({ data }),
    /^STORAGE_FAILED .* holds LevelDB data, .* classic-level, which does not load \(.+\): install Quoral again/,
  );
  t.strictSame(readdirSync(data), files);
});
