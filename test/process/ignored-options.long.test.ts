/** A real node warns of the options that its cluster's configuration overrides. */
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';

t.test('a restart or a join warns of each ignored option, and names the command', async (t) => {
  const cluster = await RealCluster.empty(t);
  const original = ['--zone', 'east', '--weight', '2', '--replicas', '2'];
  let node = await cluster.add({ name: 'n1', options: [...original, '--founder-wait', '0'] });
  const { address } = node;
  const warnings = async () => {
    await node.end('SIGTERM');
    return node.program.said;
  };
  const restart = async (...options: string[]) => {
    node = await cluster.add({ name: 'n1', address, options });
    await node.up();
  };
  await node.up();
  t.strictSame(await warnings(), [], 'a bootstrap applies every option');

  await restart(
    ...'--zone west --weight 3 --replicas 5 --read-quorum 1 --write-quorum 4 --hold-feature-level'.split(' '),
  );
  t.matchStrict(await warnings(), [
    /^kvd: warning: --weight 3 is ignored: .* has 2; .*"kvcli cluster weight n1 3"$/,
    /^kvd: warning: --zone west is ignored: .* has east; .*"kvcli cluster zone n1 west"$/,
    /^kvd: warning: --replicas 5 is ignored: .* has 2; .*"kvcli cluster replicas 5"$/,
    /^kvd: warning: --read-quorum 1 is ignored: .* has majority; .*"kvcli cluster quorum --read 1"$/,
    /^kvd: warning: --write-quorum 4 is ignored: .* has majority; .*"kvcli cluster quorum --write 4"$/,
    /^kvd: warning: --hold-feature-level is ignored: .*cannot be rolled back/,
  ]);

  await restart(...original, '--read-quorum', '2');
  t.strictSame(await warnings(), [], 'options that match the cluster');

  await restart();
  const joiner = await cluster.add({ name: 'n2', join: [address], options: ['--weight', '4'] });
  joiner.start('as before', { QUORAL_REPLICAS: '3' });
  await joiner.serves();
  await joiner.end('SIGTERM');
  t.equal(joiner.program.said.length, 1, 'a weight that is still a target is not ignored');
  t.matchStrict(joiner.program.said, [/^kvd: warning: QUORAL_REPLICAS=3 is ignored: .* has 2;/]);
  t.strictSame(await warnings(), [], 'defaults');
});
