/** `kvcli redis FLUSHALL` waits for as long as its node responds. */
import t, { type Test } from 'tap';
import { ClusterReads } from '../../src/features/listing/cluster-reads.ts';
import { pause } from '../../src/ports/pause.ts';
import { listerOn, numberedKeys } from '../features/listing/ranges/rig.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { interruptible, kvcli } from './virtual-kvcli.ts';

const SLOW_MS = 40_000;

/** Its flushes take {@link SLOW_MS}. */
async function slowCluster(test: Test) {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  await listerOn(cluster).write(numberedKeys('k', 12));
  await (await RespClient.connect(cluster, 'a')).lines('SELECT 3', 'SET other v');
  for (const name of ['scan', 'list', 'scanVersions', 'listVersions'] as const) {
    const read = ClusterReads.prototype[name] as (...args: unknown[]) => unknown;
    const slowRead = async function (this: ClusterReads, ...args: unknown[]) {
      await pause(cluster.clock, SLOW_MS);
      return read.apply(this, args);
    };
    test.teardown(patch(ClusterReads.prototype, { [name]: slowRead }));
  }
  return cluster;
}

for (const [keys, ...args] of [
  ['13', 'redis', 'FLUSHALL'],
  ['12', '--timeout', '500', 'redis', 'flushdb'],
  ['1', '--db', '3', 'redis', 'FLUSHDB', 'ASYNC'],
])
  t.test(`${args.join(' ')} outlasts the timeout, and shows the keys that are left`, async (t) => {
    const cluster = await slowCluster(t);
    const { exitCode, text, notes } = await kvcli(cluster, 'a', ...args);
    t.strictSame([exitCode, text], [0, 'OK\n']);
    t.matchStrict(notes[0], new RegExp(`^FLUSH(ALL|DB): ${keys} keys left, running for `));
    await cluster.run(100);
    t.equal(cluster.network.socketCount('operator'), 0);
  });

t.test('a short flush prints only its reply', async (t) => {
  const { exitCode, text, notes } = await kvcli(
    await Cluster.formed({ nodes: ['a'] }),
    'a',
    'redis',
    'FLUSHALL',
  );
  t.strictSame([exitCode, text, notes], [0, 'OK\n', []]);
});

t.test('a silent node ends the wait', async (t) => {
  const cluster = await slowCluster(t);
  cluster.clock.setTimer(2500, () => cluster.pause('a'));
  const { exitCode, notes } = await kvcli(cluster, 'a', 'redis', 'FLUSHALL');
  t.equal(exitCode, 2);
  t.matchStrict(notes.join('\n'), /has not responded for .*the flush may still be running/);
});

t.test('Ctrl-C says that the flush goes on', async (t) => {
  const cluster = await slowCluster(t);
  const interrupt = new AbortController();
  cluster.clock.setTimer(2500, () => interrupt.abort());
  const { notes } = await interruptible(cluster, interrupt.signal, '-h', 'a:7400', 'redis', 'FLUSHALL');
  t.matchStrict(notes.join('\n'), /the flush may still be running/);
});
