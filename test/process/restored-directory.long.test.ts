/** Real nodes whose data directories have gone back in time, or are damaged, never restart a counter. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { connect, KvError } from '../../src/client/index.ts';
import { PATIENT, RealCluster, type RealNode } from '../support/real-cluster.ts';
import { Program, until } from './program.ts';

const ALWAYS = ['--fsync', 'always'];

/** The sum, or the error's code. */
async function increment(node: RealNode, by = 1): Promise<number | string> {
  const client = await connect(node.address, PATIENT);
  try {
    return await client.increment('counter', by);
  } catch (error) {
    if (error instanceof KvError) return error.code;
    throw error;
  } finally {
    await client.close();
  }
}

/** Stops the node, copies its directory, and starts it again. @returns the copy's path. */
async function copyOf(node: RealNode): Promise<string> {
  await node.end('SIGTERM');
  cpSync(node.data, `${node.data}-copy`, { recursive: true });
  await node.up();
  return `${node.data}-copy`;
}

async function expectRecovery(t: Test, cluster: RealCluster): Promise<void> {
  await until('n1 votes', async () => (await cluster.status('n1')).state === 'serving');
  t.equal(Number(String(await (await cluster.client()).get('counter'))), 1000, 'the counter is whole');
}

/** Only n1 and n2 have the counter, and n3 has heard nothing of it. Only n3 runs afterwards. */
async function withoutWitness(t: Test): Promise<{ cluster: RealCluster; n1: RealNode; copy: string }> {
  const cluster = await RealCluster.start(t, 3, ALWAYS);
  const n1 = cluster.node('n1');
  await cluster.kill('n3');
  const copy = await copyOf(n1);
  await cluster.see(['n1', 'n2'], ['n1', 'n2']);
  t.equal(await increment(n1, 1000), 1000);
  await cluster.kill('n1', 'n2');
  await cluster.restart('n3');
  return { cluster, n1, copy };
}

t.test('the machine exposes a restored directory when no peer can', async (t) => {
  const { cluster, n1, copy } = await withoutWitness(t);
  rmSync(n1.data, { recursive: true });
  cpSync(copy, n1.data, { recursive: true });
  await n1.up();
  t.matchStrict(String(await increment(n1)), /^(QUORUM_|SYNCING)/);
  await cluster.restart('n2');
  await expectRecovery(t, cluster);
});

t.test('--restored exposes a directory that has no witness', async (t) => {
  const { cluster, n1, copy } = await withoutWitness(t);
  const moved = await cluster.add({ name: 'n1', address: n1.address, data: copy, options: ['--restored'] });
  await moved.up();
  t.matchStrict(String(await increment(moved)), /^(QUORUM_|SYNCING)/);
  await cluster.restart('n2');
  await expectRecovery(t, cluster);
});

t.test('a copy from before the others joined does not serve alone', async (t) => {
  const cluster = await RealCluster.start(t, 1);
  const n1 = cluster.node('n1');
  const copy = await copyOf(n1);
  for (const name of ['n2', 'n3']) await (await cluster.add({ name, join: [n1.address] })).up();
  await cluster.agree();
  t.equal(await increment(n1, 1000), 1000);
  await cluster.kill('n1');
  const seeds = cluster.addresses.slice(1);
  const moved = await cluster.add({ name: 'n1', address: n1.address, data: copy, join: seeds });
  await moved.up();
  t.matchStrict(await cluster.status('n1'), { state: 'syncing' });
  await expectRecovery(t, cluster);
});

t.test('a corrupt last copy beside a wiped replica fails until the operator accepts the loss', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const [n1, n2, n3] = cluster.nodes as [RealNode, RealNode, RealNode];
  const client = await cluster.client();
  await client.set('k', 'older', { w: 3 });
  await n3.end('SIGTERM');
  await client.set('k', 'the last copy');
  await Promise.all([n1.end('SIGTERM'), n2.end('SIGTERM')]);
  for (const name of readdirSync(n1.data, { recursive: true }).map(String)) {
    if (!name.endsWith('.data')) continue;
    const bytes = readFileSync(join(n1.data, name));
    const at = bytes.indexOf('the last copy');
    if (at >= 0) writeFileSync(join(n1.data, name), bytes.fill(0, at, at + 1));
  }
  rmSync(n2.data, { recursive: true });
  await cluster.restart('n1', 'n3');
  await n2.up([n1.address]);
  await n1.program.says(/"key":"k".*may be the last copy of a write/);
  await t.rejects(client.get('k'), { code: /^QUORUM_/ });
  const repair = new Program('kvcli', ['-h', n3.address, 'repair', '--key', 'k', '--accept-loss']);
  await repair.says(/rewritten from the newest readable copy/);
  await until('n2 votes', async () => (await cluster.status('n2')).state === 'serving');
  t.equal(String(await client.get('k')), 'older');
});
