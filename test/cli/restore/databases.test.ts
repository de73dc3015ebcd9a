/** Restores of backups with keys in several databases. */
import t from 'tap';
import { toBytes } from '../../../src/base/bytes.ts';
import { storedKey } from '../../../src/base/databases.ts';
import { Cluster } from '../../support/cluster.ts';
import { abandon, clientOf, contentOf, record, restore } from './rig.ts';

const inOne = (key: string) => storedKey(1, toBytes(key));
const BLOCKS = [[record('a', 'zero'), record(inOne('a'), 'one'), record(inOne('b'), 'one')]];

t.test('a prefix covers its own database, and no prefix covers all', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const [zero, one] = [await clientOf(cluster), await clientOf(cluster, { db: 1 })];
  const contents = async () => [await contentOf(cluster, zero), await contentOf(cluster, one)];
  await restore(cluster, zero, BLOCKS, { prefix: inOne('a') });
  await restore(cluster, zero, BLOCKS, { prefix: Uint8Array.of(0xfe) });
  t.strictSame(await contents(), [{}, { a: 'one' }]);
  await t.rejects(restore(cluster, zero, BLOCKS), /the cluster is not empty/);
  await restore(cluster, zero, BLOCKS, { overwrite: true });
  t.strictSame(await contents(), [{ a: 'zero' }, { a: 'one', b: 'one' }]);
});

t.test('a node restores no empty key, which no client could delete', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const one = await clientOf(cluster, { db: 1 });
  await t.rejects(restore(cluster, one, [[record(inOne(''), 'v')]]), /must be 1 to 8183 bytes long, got 0/);
  await cluster.until(abandon(cluster, one));
  t.strictSame(await contentOf(cluster, one), {});
});
