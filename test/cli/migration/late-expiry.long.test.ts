/** An import from a real Redis caps the expiries that a record cannot hold. */
import t from 'tap';
import { testWith } from '../../clients/tools.ts';
import { RealCluster } from '../../support/real-cluster.ts';
import { dump, kvcli, send, sourceWith } from './rig.ts';

await testWith(t, ['redis-server'], 'late expiries are capped, and compare as equal', async (t) => {
  const source = await sourceWith(t, [
    ['SET', 'century', 'v', 'EX', 3_153_600_000],
    ['SADD', 'forever', 'm'],
    ['PEXPIREAT', 'forever', '9000000000000000000'],
  ]);
  const node = (await RealCluster.start(t, 1)).addresses[0]!;
  const run = async (...options: string[]) =>
    (await kvcli(node, ['import', `redis://${source}`, '--json', ...options])).json();
  t.strictSame((await run()).failures, []);
  t.strictSame([...(await dump(node)).expiries.values()], [2 ** 42, 2 ** 42]);
  t.strictSame((await run('--verify')).failures, []);
  await send(source, [['PERSIST', 'century']]);
  t.equal((await run('--verify')).failures.length, 1, 'no expiry is still a difference');
});
