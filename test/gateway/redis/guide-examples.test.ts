/** Runs the `console` examples of the Redis guide with redis-cli against real nodes, and checks its warnings. */
import { readFileSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runTool, Tool, testWith } from '../../clients/tools.js';
import { freePorts, HOST } from '../../process/ports.js';
import { until } from '../../process/program.js';
import { Cluster } from '../../support/cluster.js';
import { projectRoot } from '../../support/project-root.js';
import { RealCluster } from '../../support/real-cluster.js';
import { RespClient } from '../../support/resp-client.js';

const NODE = '7400';
const REDIS = '6379';
const EXPIRY_MS = '4000000000000';
const [USAGE, MIGRATION] = readFileSync(join(projectRoot(), 'cli/docs/redis.md'), 'utf8').split(
  '## Migrating from Redis',
) as [string, string];

/** Runs redis-cli as the guide does, with the guide's ports mapped to the servers that this test has started. */
class Shell {
  readonly ports = new Map<string, string>();
  readonly directory: string;
  readonly #t: Test;

  constructor(t: Test, directory: string) {
    this.#t = t;
    this.directory = directory;
  }

  async cli(port: string, args: readonly string[], input: string | Uint8Array = ''): Promise<string> {
    const actual = this.ports.get(port);
    if (actual === undefined) throw new Error(`the test has no server for port ${port}`);
    const all = ['-h', HOST, '-p', actual, '--no-raw', ...args];
    const { stdout } = await runTool(this.#t, 'redis-cli', all, { input });
    // redis-cli prints the duration of a command that takes half a second or more.
    return stdout.replace(/^\(\d+\.\d+s\)\n/gm, '').trimEnd();
  }

  /** Sends the commands over one connection. */
  session(port: string, ...commands: readonly string[]): Promise<string> {
    return this.cli(port, [], `${commands.join('\n')}\n`);
  }

  async pipe(file: string): Promise<string> {
    return this.cli(NODE, ['--pipe'], await readFile(join(this.directory, 'appendonlydir', file)));
  }

  /** Runs a block of shell commands (`$`) or of commands typed into one session (`>`), and compares the output. */
  async check(t: Test, lines: readonly string[]): Promise<void> {
    const typed = (prompt: string) =>
      lines.filter((line) => line.startsWith(prompt)).map((line) => line.slice(2));
    const output = typed('> ').length > 0 ? [await this.session(NODE, ...typed('> '))] : [];
    for (const line of typed('$ ')) {
      const [, port, args, file] = /^redis-cli -p (\d+) (.*?)(?: < (\S+))?$/.exec(line)!;
      const input = file === undefined ? '' : await readFile(join(this.directory, file));
      output.push(await this.cli(port!, args!.split(' '), input));
    }
    t.equal(output.join('\n'), lines.filter((line) => !/^[$>] /.test(line)).join('\n'), lines[0]!);
  }

  async rewriteDone(): Promise<void> {
    await until('Redis has rewritten its AOF', async () =>
      /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/.test(
        await this.cli(REDIS, ['INFO', 'persistence']),
      ),
    );
  }
}

function examplesIn(text: string): string[][] {
  return [...text.matchAll(/```console\n([\s\S]*?)\n *```/g)].map(([, block]) =>
    block!.split('\n').map((line) => line.trim()),
  );
}

async function startShell(t: Test): Promise<Shell> {
  const shell = new Shell(t, await mkdtemp(join(tmpdir(), 'quoral-guide-')));
  t.teardown(() => rm(shell.directory, { recursive: true, force: true }));
  const { addresses } = await RealCluster.start(t, 3);
  for (const [i, address] of addresses.entries())
    shell.ports.set(`${Number(NODE) + i}`, address.split(':')[1]!);
  const port = String((await freePorts(1))[0]);
  const args = [
    '--bind',
    HOST,
    '--port',
    port,
    '--dir',
    shell.directory,
    '--save',
    '',
    '--appendfsync',
    'always',
  ];
  await new Tool(t, 'redis-server', args).says(/Ready to accept connections/);
  shell.ports.set(REDIS, port);
  return shell;
}

t.test('DBSIZE counts an expired key until it is read', async (t) => {
  const cluster = await Cluster.formed();
  const client = await RespClient.connect(cluster, cluster.names[0]!);
  await client.lines('SET k v PX 100');
  await cluster.run(200);
  t.strictSame(await client.lines('DBSIZE', 'GET k'), [':1', '$-1']);
  await cluster.run(200);
  t.equal(await client.run('DBSIZE'), ':0');
});

testWith(t, ['redis-cli', 'redis-server'], 'with real servers', async (t) => {
  const shell = await startShell(t);

  await t.test('the usage examples print what the guide shows', async (t) => {
    const examples = examplesIn(USAGE);
    t.ok(examples.length >= 3);
    for (const example of examples) await shell.check(t, example);
  });

  await t.test('the migration recipe imports values and expiry times', async (t) => {
    await shell.session(REDIS, 'SET plain first', `SET expiring value PXAT ${EXPIRY_MS}`);
    const [rewrite, replay] = examplesIn(MIGRATION);
    await shell.check(t, rewrite!);
    await shell.rewriteDone();
    await shell.check(t, replay!);
    t.equal(
      await shell.session(NODE, 'GET plain', 'TTL plain', 'GET expiring', 'PEXPIRETIME expiring'),
      `"first"\n(integer) -1\n"value"\n(integer) ${EXPIRY_MS}`,
    );
  });

  await t.test(
    'importing a second database overwrites keys of the first, and skips other types',
    async (t) => {
      await shell.session(REDIS, 'RPUSH list a', 'SELECT 1', 'SET plain second', 'BGREWRITEAOF');
      await shell.rewriteDone();
      t.matchStrict(await shell.pipe('appendonly.aof.2.base.aof'), /errors: 2,/);
      t.equal(await shell.session(NODE, 'GET plain', 'EXISTS list'), '"second"\n(integer) 0');
    },
  );

  await t.test('replaying a FLUSHDB of a second database deletes every key', async (t) => {
    await shell.session(REDIS, 'SELECT 1', 'FLUSHDB');
    t.matchStrict(await shell.pipe('appendonly.aof.2.incr.aof'), /errors: 1,/);
    t.equal(await shell.session(NODE, 'KEYS *'), '(empty array)');
  });
});
