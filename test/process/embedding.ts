/** Checks `quoral/server` in a project that has the package installed: its page, its types, and its effect on a process. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { Test } from 'tap';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { projectRoot } from '../support/project-root.ts';

/** Only a program that never exits takes this long. */
const RUN_MS_MAX = 120_000;

const TYPED = `
import { type ClusterOptions, type EmbeddedNode, startCluster, startNode } from 'quoral/server';
const options: ClusterOptions = { nodes: [{ zone: 'a' }], fsync: 'always', maxMemory: '1GiB', data: undefined };
await using cluster = await startCluster(options);
export const nodes: readonly EmbeddedNode[] = cluster.nodes;
// @ts-expect-error
await startNode({ fsync: 'sometimes' });
// @ts-expect-error
await startNode({ replica: 3 });
// @ts-expect-error
await startCluster({ name: 'n1' });
`;

export async function checkEmbedding(t: Test, project: string): Promise<void> {
  const run = (program: string, ...args: string[]) => {
    const { status, stdout, stderr } = spawnSync(program, args, {
      cwd: project,
      encoding: 'utf8',
      timeout: RUN_MS_MAX,
      killSignal: 'SIGKILL',
    });
    return { status, stdout, stderr };
  };
  const files = ['typed.mts'];
  writeFileSync(join(project, 'typed.mts'), TYPED);
  const examples = codeBlocks(readPage('cli/docs/embed.md'), 'ts');
  t.equal(examples.length, 2);
  for (const [i, code] of examples.entries()) {
    const stdout = [...code.matchAll(/console\.log\(.*; \/\/ (.*)$/gm)]
      .map(([, line]) => `${line}\n`)
      .join('');
    files.push(`example${i}.mts`);
    writeFileSync(join(project, `example${i}.mts`), code);
    writeFileSync(join(project, `example${i}.mjs`), code);
    // An example that prints warnings may get some on a loaded machine.
    const { stderr, ...result } = run(process.execPath, `example${i}.mjs`);
    t.strictSame(result, { status: 0, stdout }, `example ${i + 1} runs and exits by itself`, { stderr });
  }

  // Without the types of Node.js, and with the package's own declarations checked.
  const lib = ['ES2022', 'DOM', 'ESNext.Disposable'];
  const compilerOptions = {
    strict: true,
    noEmit: true,
    target: 'ES2022',
    module: 'NodeNext',
    lib,
    types: [],
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  const tsc = join(projectRoot(), 'node_modules/.bin/tsc');
  t.strictSame(run(tsc, '-p', '.'), { status: 0, stdout: '', stderr: '' }, 'a consumer type-checks');

  buildSync({
    entryPoints: [join(import.meta.dirname, 'fixtures/embedding-program.js')],
    outfile: join(project, 'host.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
  });
  t.strictSame(
    run(process.execPath, 'host.mjs'),
    { status: 0, stdout: 'unchanged\n', stderr: '' },
    'the process is as it was, and exits by itself',
  );
}
