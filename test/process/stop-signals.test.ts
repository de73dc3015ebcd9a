/** Stop signals that arrive during startup, or through a parent process. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { freePorts, HOST, isFree } from './ports.ts';
import { until } from './program.ts';

const KVD = join(import.meta.dirname, '../../cli/kvd.js');

t.test('the SIGTERM handler is installed first, because PID 1 ignores unhandled signals', async (t) => {
  // Asks this very process to stop as soon as the slow part of the loading begins.
  const program = `import { registerHooks } from 'node:module';
    registerHooks({
      load(url, context, next) {
        if (url.endsWith('/kvd-process.js')) process.kill(process.pid, 'SIGTERM');
        return next(url, context);
      },
    })`;
  const options = `--import=data:text/javascript,${encodeURIComponent(program)}`;
  const [port] = await freePorts(1);
  const args = [options, KVD, '--name', 'n1', '--storage', 'memory', '--listen', `${HOST}:${port}`];
  const { status, signal, stdout } = spawnSync(process.execPath, args, {
    timeout: 20_000,
    killSignal: 'SIGKILL',
  });
  t.strictSame([status, signal], [143, null]);
  t.equal(stdout.length, 0, 'it has not begun to serve');
});

t.test('a node that npm has started ends with npm, however that ends', async (t) => {
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    const [port] = (await freePorts(1)) as [number];
    const directory = t.testdir({});
    const start = `node ${JSON.stringify(KVD)} --name n1 --storage memory --founder-wait 0 --listen ${HOST}:${port}`;
    await writeFile(join(directory, 'package.json'), JSON.stringify({ scripts: { start } }));
    // A group of its own, of which nothing may be left.
    const npm = spawn('npm', ['start'], { cwd: directory, stdio: 'ignore', detached: true });
    t.teardown(() => {
      try {
        process.kill(-npm.pid!, 'SIGKILL');
      } catch {
        // Nothing is left.
      }
    });
    await until('the node serves', async () => !(await isFree(port)));
    npm.kill(signal);
    await until('the node has ended', () => isFree(port));
    t.pass(signal);
  }
});

t.test('a node stops even if its log is not read', async (t) => {
  // It stalls, and what could be written to it is written.
  const reader = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)'], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  t.teardown(() => reader.kill('SIGKILL'));
  reader.stdin.on('error', () => {});
  reader.stdin.write(Buffer.alloc(4 * 1024 * 1024));
  const [port] = (await freePorts(1)) as [number];
  const args = ['--name', 'n1', '--storage', 'memory', '--founder-wait', '0', '--listen', `${HOST}:${port}`];
  const node = spawn(process.execPath, [KVD, ...args], { stdio: ['ignore', 'pipe', reader.stdin] });
  t.teardown(() => node.kill('SIGKILL'));
  t.matchStrict(String((await once(node.stdout!, 'data'))[0]), /serves/);
  node.kill('SIGTERM');
  await until('the node has ended', () => node.exitCode !== null, 20_000);
  t.equal(node.exitCode, 0);
});
