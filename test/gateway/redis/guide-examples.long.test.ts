/** Runs the `console` examples of the Redis guide with redis-cli against real nodes, and checks its warnings. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runTool, testWith } from '../../clients/tools.ts';
import { HOST } from '../../process/ports.ts';
import { Cluster } from '../../support/cluster.ts';
import { projectRoot } from '../../support/project-root.ts';
import { RealCluster } from '../../support/real-cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const NODE = '7400';
const GUIDE = readFileSync(join(projectRoot(), 'cli/docs/redis.md'), 'utf8');

/** Runs redis-cli as the guide does, with the guide's ports mapped to the servers that this test has started. */
class Shell {
  readonly ports = new Map<string, string>();
  readonly #t: Test;

  constructor(t: Test) {
    this.#t = t;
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

  /** Runs a block of shell commands (`$`) or of commands typed into one session (`>`), and compares the output. */
  async check(t: Test, lines: readonly string[]): Promise<void> {
    const typed = (prompt: string) =>
      lines.filter((line) => line.startsWith(prompt)).map((line) => line.slice(2));
    const output = typed('> ').length > 0 ? [await this.session(NODE, ...typed('> '))] : [];
    for (const line of typed('$ ')) {
      const [, port, args] = /^redis-cli -p (\d+) (.*)$/.exec(line)!;
      output.push(await this.cli(port!, args!.split(' ')));
    }
    t.equal(output.join('\n'), lines.filter((line) => !/^[$>] /.test(line)).join('\n'), lines[0]!);
  }
}

function examplesIn(text: string): string[][] {
  return [...text.matchAll(/```console\n([\s\S]*?)\n *```/g)].map(([, block]) =>
    block!.split('\n').map((line) => line.trim()),
  );
}

async function startShell(t: Test): Promise<Shell> {
  const shell = new Shell(t);
  const { addresses } = await RealCluster.start(t, 3);
  for (const [i, address] of addresses.entries())
    shell.ports.set(`${Number(NODE) + i}`, address.split(':')[1]!);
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

testWith(t, ['redis-cli'], 'with real servers', async (t) => {
  const shell = await startShell(t);

  await t.test('the usage examples print what the guide shows', async (t) => {
    const examples = examplesIn(GUIDE);
    t.ok(examples.length >= 3);
    for (const example of examples) await shell.check(t, example);
  });
});
