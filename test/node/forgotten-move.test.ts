import t from 'tap';
import { latin1 } from '../../src/base/bytes.ts';
import { SlotIntake } from '../../src/replication/moving/slot-intake.ts';
import type { GroupCommitter } from '../../src/storage/commit/group-committer.ts';
import { CLUSTER_KEY } from '../../src/storage/keyspace.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { sampleOf } from '../support/long.ts';

/** Keeps moves between their cutover and their end, until the returned function is called. */
function holdMoves(): () => void {
  const original = Object.getOwnPropertyDescriptor(SlotIntake.prototype, 'votedParts')!;
  Object.defineProperty(SlotIntake.prototype, 'votedParts', { get: () => 0 });
  return () => void Object.defineProperty(SlotIntake.prototype, 'votedParts', original);
}

function crashAfterNextConfig(cluster: Cluster, name: string): void {
  const committer = cluster.machine(name).parts!.committer as GroupCommitter;
  const putDurable = committer.putDurable.bind(committer);
  committer.putDurable = (key, value, done) =>
    putDurable(key, value, latin1(key) === latin1(CLUSTER_KEY) ? () => cluster.crash(name) : done);
}

for (const { name, isRunning, crashes } of sampleOf(
  [
    { name: 'the move has ended', isRunning: false, crashes: false },
    { name: 'the move is still running', isRunning: true, crashes: false },
    { name: 'it crashes on learning of the move', isRunning: false, crashes: true },
  ],
  3,
)) {
  t.test(
    `a node that loses its log back to its join does not vote on the lost writes: ${name}`,
    async (t) => {
      const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
      if (isRunning) t.teardown(holdMoves());
      cluster.add('c');
      await cluster.until(cluster.start('c'));
      const restoreDisk = cluster.disk('c').copy();
      await (isRunning ? cluster.run(3000) : cluster.settled());
      cluster.crash('a');
      await cluster.run(15_000);
      t.equal(brief(await cluster.until(cluster.client('b').set('k', 'v'))), 'done');
      cluster.crash('b');
      cluster.crash('c');
      restoreDisk();
      cluster.disk('c').cutLog();
      await cluster.restart('c');
      // The engine reports the damage only twice.
      for (let i = 0; i < 2; i++) {
        await cluster.stop('c');
        await cluster.restart('c');
      }
      if (crashes) crashAfterNextConfig(cluster, 'c');
      await cluster.restart('a');
      if (crashes) {
        await cluster.eventually(() => !cluster.isRunning('c'));
        await cluster.restart('c');
      }
      await cluster.run(15_000);
      const read = async () => brief(await cluster.until(cluster.client('a').get('k')));
      t.matchStrict(await read(), isRunning ? /^QUORUM_TIMEOUT/ : /^QUORUM_UNAVAILABLE/);

      await cluster.restart('b');
      await cluster.eventually(async () => !cluster.losses.has('c'));
      cluster.crash('b');
      t.matchStrict(await read(), /\bv\b/);
    },
  );
}
