/** What kvcli says about `cluster abort`, against what the abort then does. Real nodes on a virtual clock. */
import t from 'tap';
import type { Body } from '../../src/wire/body.ts';
import { Cluster } from '../support/cluster.ts';
import { sampleOf } from '../support/long.ts';
import { interruptible, kvcli } from './virtual-kvcli.ts';

const OFFERS_ABORT = /"kvcli cluster abort" (cancels|undoes)/;
const PERMANENT = /removing a dead member cannot be aborted/;

/** A cluster that is paused, so that changes stay pending. Node `e` has weight 0. */
async function paused(nodes: readonly string[], dead?: string): Promise<Cluster> {
  const cluster = await Cluster.formed({ nodes, optionsOf: (name) => (name === 'e' ? { weight: 0 } : {}) });
  await cluster.change('a', 'pause');
  if (dead !== undefined) cluster.crash(dead);
  await cluster.run(9000);
  return cluster;
}

async function weightsAfterResume(cluster: Cluster): Promise<string> {
  await cluster.change('a', 'resume');
  await cluster.run(2000);
  await cluster.settled();
  const members = (await cluster.status('a')).members as Body[];
  return members.map(({ name, weight }) => `${name}${weight}`).join(' ');
}

for (const change of sampleOf(['leave d', 'replace d e', 'weight d 2', 'replicas 4'], 4))
  t.test(`"${change}" offers abort, which cancels it`, async (t) => {
    const cluster = await paused(['a', 'b', 'c', 'd', 'e']);
    t.matchStrict((await kvcli(cluster, 'a', 'cluster', ...change.split(' '))).text, OFFERS_ABORT);
    const { text } = await kvcli(cluster, 'a', 'cluster', 'abort');
    t.notMatch(text, OFFERS_ABORT, 'abort does not offer to undo itself');
    t.notMatch(text, PERMANENT);
    t.equal(await weightsAfterResume(cluster), 'a1 b1 c1 d1 e0');
    t.equal((await cluster.status('a')).replicas, 3);
  });

for (const change of sampleOf(['remove d', 'replace d e --dead'], 2))
  t.test(`"${change}" says that the removal is permanent, and so does abort`, async (t) => {
    const cluster = await paused(['a', 'b', 'c', 'd', 'e'], 'd');
    const { text } = await kvcli(cluster, 'a', 'cluster', ...change.split(' '));
    t.notMatch(text, OFFERS_ABORT);
    t.matchStrict(text, PERMANENT);
    t.matchStrict((await kvcli(cluster, 'a', 'cluster', 'abort')).text, PERMANENT);
    t.equal(await weightsAfterResume(cluster), 'a1 b1 c1 e0');
  });

for (const command of ['remove d --wait', 'moves --wait'])
  t.test(`an interrupted "${command}" does not offer to abort a removal`, async (t) => {
    const cluster = await paused(['a', 'b', 'c', 'd'], 'd');
    if (command.startsWith('moves')) await cluster.change('a', 'remove', { name: 'd' });
    const interrupt = new AbortController();
    cluster.clock.setTimer(5000, () => interrupt.abort());
    const { notes } = await interruptible(
      cluster,
      interrupt.signal,
      '-h',
      'a:7400',
      'cluster',
      ...command.split(' '),
    );
    t.matchStrict(notes, [/^kvcli: interrupted/]);
    t.notMatch(notes[0], OFFERS_ABORT);
  });

t.test('an abort that leaves too few replicas takes the --force that its error suggests', async (t) => {
  const cluster = await paused(['a', 'b', 'd', 'e'], 'd');
  await kvcli(cluster, 'a', 'cluster', 'replace', 'd', 'e', '--dead');
  t.matchStrict((await kvcli(cluster, 'a', 'cluster', 'abort')).notes.join(), /--force/);
  t.equal((await kvcli(cluster, 'a', 'cluster', 'abort', '--force')).exitCode, 0);
});
