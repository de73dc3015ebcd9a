/** Real nodes on copies of data directories: a duplicate exits, and a fork is a cluster of its own. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { freePorts, HOST } from './ports.ts';
import { until } from './program.ts';

const NAMES = ['n1', 'n2', 'n3'];

t.test('a duplicate exits for good, and copies with --fork-cluster leave the original alone', async (t) => {
  const [production, staging] = [await RealCluster.start(t, 3), await RealCluster.empty(t)];
  const client = await production.client();
  await until('the key is written', () => client.set('key', 'original').then(() => true));
  await Promise.all(production.nodes.map((node) => node.end('SIGTERM')));
  for (const { name, data } of production.nodes)
    await cp(data, join(staging.directory, name), { recursive: true });
  const data = join(production.directory, 'copy');
  const n3 = production.node('n3');
  await cp(n3.data, data, { recursive: true });

  await production.restart('n1', 'n2');
  const copy = await production.add({ name: 'n3', data });
  await copy.up();
  await until('the copy has the configured address', async () => {
    const { members } = await production.status('n1');
    return (members as { address: string }[]).some(({ address }) => address === copy.address);
  });
  n3.start();
  t.strictSame(await n3.program.ended(), { code: 1, signal: null });
  t.matchStrict(n3.program.said.at(-1), /NOT_A_MEMBER: n3 is already running at .*--fork-cluster NAME/);
  await copy.end('SIGTERM');
  n3.start();
  t.strictSame(await n3.program.ended(), { code: 1, signal: null });
  t.matchStrict(n3.program.said.at(-1), /cannot start: NOT_A_MEMBER: an earlier start found n3/);

  // n3 is down, which is when an unforked copy would take its place.
  const before = await production.status('n1');
  const seeds = (await freePorts(3)).map((port) => `${HOST}:${port}`);
  for (const [i, name] of NAMES.entries())
    await staging.add({ name, address: seeds[i]!, join: seeds, options: ['--fork-cluster', 'staging'] });
  await staging.restart(...NAMES);
  await staging.agree();
  const forked = await staging.client();
  await until('the fork has the data', async () => (await forked.get('key')) === 'original');
  await until('the fork takes writes', () => forked.set('key', 'forked').then(() => true));
  t.matchStrict((await staging.status('n3')).clusterId, /^staging-/);
  await until('the original is unchanged', async () => (await client.get('key')) === 'original');
  t.equal((await production.status('n1')).epoch, before.epoch);
});
