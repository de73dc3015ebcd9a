/** Three real nodes, of which the one that serves the watchers is killed with kill −9. */
import t from 'tap';
import { connect } from '../../src/client/index.ts';
import { Follower } from '../client/watch-rig.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { startProgram, until } from './program.ts';

t.test('the library and kvcli continue their watches on another node', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const writer = await cluster.client(PATIENT);
  await writer.setMany(['same', 'changed', 'deleted'].map((name) => [`w:${name}`, '1'] as const));
  // Both watch through the only node to which they are connected.
  const address = cluster.addresses[0]!;
  const kv = await connect(address);
  t.teardown(() => kv.close());
  const follower = new Follower(kv.watch({ prefix: 'w:' }));
  const kvcli = startProgram(t, 'kvcli', ['-h', address, 'watch', 'w:changed']);
  await until('the first listing', () => follower.events.length === 3);
  await kvcli.says(/^string\tw:changed\t1$/m);
  follower.news();

  await cluster.kill('n1');
  await Promise.all([writer.set('w:changed', '2'), writer.delete('w:deleted')]);
  await until('the changes', () => follower.events.length >= 5);
  await kvcli.says(/\t2$/m);
  kvcli.kill('SIGINT');
  t.equal((await kvcli.ended()).code, 0);
  t.equal(kvcli.stdout.toString(), 'string\tw:changed\t1\nstring\tw:changed\t2\n');
  t.strictSame(follower.news().sort(), ['w:changed=2', 'w:deleted=null']);
});
