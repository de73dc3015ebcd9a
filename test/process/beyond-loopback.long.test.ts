/** Real `kvd` processes on the wildcard address: they need a password, and `--bootstrap` to start a cluster alone. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { scratchDirectory } from '../support/embedded.ts';
import { inNetworkNamespace } from '../support/network-namespace.ts';
import { type Program, run, startProgram, until } from './program.ts';

/** No other program is in the namespace, so the ports are free. */
const addressOf = (number: number): string => `127.0.0.1:${7400 + number}`;

function start(t: Test, folder: string, number: number, ...more: string[]): Program {
  const own = ['--name', `n${number}`, '--data', join(folder, `n${number}`)];
  const addresses = ['--listen', `0.0.0.0:${7400 + number}`, '--advertise', addressOf(number)];
  return startProgram(t, 'kvd', [...own, ...addresses, ...more]);
}

async function serving(node: Program): Promise<Program> {
  await node.says(/ serves on /);
  return node;
}

async function stop(node: Program): Promise<void> {
  node.kill('SIGTERM');
  await node.ended();
}

async function refusalOf(node: Program): Promise<string> {
  const { code } = await node.ended();
  return `${code} ${node.said.join('\n')}`;
}

inNetworkNamespace(t, import.meta.url, () => {
  t.test('an open node starts only with its flag, and keeps its data through a refusal', async (t) => {
    const folder = scratchDirectory(t);
    const kvcli = async (...args: string[]) =>
      `${(await run(t, 'kvcli', ['-h', addressOf(1), ...args])).stdout}`;
    t.matchStrict(await refusalOf(start(t, folder, 1)), /^1 kvd: n1 cannot start: .* Create two files/);
    const node = await serving(
      start(t, folder, 1, '--allow-no-password', '--bootstrap', '--founder-wait', '0'),
    );
    await kvcli('set', 'k', 'v');
    await stop(node);
    t.matchStrict(
      await refusalOf(start(t, folder, 1)),
      /^1 .* To run this node open, pass --allow-no-password/,
    );
    await serving(start(t, folder, 1, '--auth-optional'));
    t.equal((await kvcli('get', 'k')).trim(), 'v');
  });

  t.test('a first node that loses its disk while its peers stall starts no second cluster', async (t) => {
    const folder = scratchDirectory(t);
    const secret = join(folder, 'secret');
    writeFileSync(secret, 'x'.repeat(32));
    const login = ['--password-file', secret];
    const secured = ['--cluster-secret-file', secret, ...login];
    const kvcli = async (...args: string[]) =>
      `${(await run(t, 'kvcli', ['-h', addressOf(2), ...login, ...args])).stdout}`;
    const [peer, first] = [
      ['--join', addressOf(2)],
      ['--bootstrap', '--founder-wait', '0'],
    ];
    const n2 = await serving(start(t, folder, 2, ...secured, ...first));
    const peers = await Promise.all([3, 4].map((n) => serving(start(t, folder, n, ...secured, ...peer))));
    await kvcli('cluster', 'moves', '--wait');
    await kvcli('set', 'k', 'v');
    t.matchStrict(await kvcli('status'), /the cluster has grown, but --bootstrap/);

    await stop(n2);
    rmSync(join(folder, 'n2'), { recursive: true });
    for (const node of peers) node.kill('SIGSTOP');
    t.matchStrict(
      await refusalOf(start(t, folder, 2, ...secured)),
      /^1 .* no data and no --join.* --bootstrap$/,
    );

    for (const node of peers) node.kill('SIGCONT');
    await serving(start(t, folder, 2, ...secured, '--join', addressOf(3)));
    await t.resolves(until('the value is read', async () => (await kvcli('get', 'k')).trim() === 'v'));
  });
});
