/** Real nodes and `kvcli` with host names whose lookups are slow. */
import { cp } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { RealCluster, type RealNode } from '../support/real-cluster.ts';
import { freePorts, HOST } from './ports.ts';
import { startProgram } from './program.ts';

/** Longer than every dial timeout. */
const SLOW_MS = 4000;
const NEVER_MS = 3_600_000;

function slowDns(delaysMs: Record<string, number> = {}): Record<string, string> {
  const preload = new URL('./fixtures/slow-dns.js', import.meta.url);
  return {
    NODE_OPTIONS: `--import=${preload}`,
    SLOW_DNS: JSON.stringify(delaysMs),
    QUORAL_FOUNDER_WAIT: '0',
  };
}

/** Starts nodes that advertise `<name>.invalid`. The first one bootstraps the cluster. */
async function namedCluster(t: Test, names: string[], env = slowDns()): Promise<RealCluster> {
  const cluster = await RealCluster.empty(t);
  const ports = await freePorts(names.length);
  for (const [i, name] of names.entries()) {
    const join = i === 0 ? [] : [`${names[0]}.invalid:${ports[0]}`];
    const options = ['--advertise', `${name}.invalid:${ports[i]}`];
    const node = await cluster.add({ name, address: `${HOST}:${ports[i]}`, join, options });
    node.start('as before', env);
    await node.serves();
  }
  await cluster.see(names, names);
  return cluster;
}

const portOf = (node: RealNode): string => node.address.split(':')[1]!;

t.test('nodes join and link although every lookup outlasts the dial timeout', async (t) => {
  const env = slowDns({ 'a.invalid': SLOW_MS, 'b.invalid': SLOW_MS });
  const cluster = await namedCluster(t, ['a', 'b'], env);
  await cluster.kill('b');
  await cluster.see(['a'], ['a']);
  cluster.node('b').start('none', env);
  await t.resolves(cluster.see(['a', 'b'], ['a', 'b']), 'also after a restart');
});

t.test("a dead member's slow name does not keep the others apart", async (t) => {
  const cluster = await namedCluster(t, ['a', 'b', 'c']);
  await cluster.agree();
  await cluster.kill('a', 'b', 'c');
  const env = slowDns({ 'c.invalid': NEVER_MS });
  for (const name of ['a', 'b']) cluster.node(name).start('none', env);
  await cluster.see(['a', 'b'], ['a', 'b']);
  // Break the link only after retries for the dead member could have taken both lookup threads.
  await delay(2 * SLOW_MS);
  cluster.node('b').signal('SIGSTOP');
  await cluster.node('a').program.says(/"peer":"b","problem":"heartbeat timed out/);
  cluster.node('b').signal('SIGCONT');
  await t.resolves(cluster.see(['a', 'b'], ['a', 'b']));
});

t.test('a copy of a running node is refused although the lookup of that node is slow', async (t) => {
  const cluster = await namedCluster(t, ['a']);
  const original = cluster.node('a');
  const copy = await cluster.make({ name: 'a', data: `${original.data}-copy` });
  await original.end('SIGTERM');
  await cp(original.data, copy.data, { recursive: true });
  original.start('none', slowDns());
  await original.serves();
  copy.start('none', slowDns({ 'a.invalid': SLOW_MS }));
  await copy.program.says(/already running|serves on/);
  t.matchStrict(copy.program.stderr, /a is already running at a\.invalid/);
});

t.test('kvcli blames the lookup, and waits for it as long as --timeout allows', async (t) => {
  const cluster = await namedCluster(t, ['a']);
  const args = ['-h', `a.invalid:${portOf(cluster.node('a'))}`, 'set', 'k', 'v'];
  const env = slowDns({ 'a.invalid': SLOW_MS });
  const hasty = startProgram(t, 'kvcli', args, { env: slowDns({ 'a.invalid': NEVER_MS }) });
  const patient = startProgram(t, 'kvcli', ['--timeout', '10s', ...args], { env });
  await hasty.ended();
  t.matchStrict(hasty.stderr, /DNS lookup for a\.invalid/);
  t.equal((await patient.ended()).code, 0, patient.stderr);
});
