/** Restores beside a running application: `--missing-only`, `--into`, `--prefix` and `--dry-run`. */
import t from 'tap';
import { DryRun } from '../../../cli/restore/dry-run.ts';
import { toBytes } from '../../../src/base/bytes.ts';
import { storedKey } from '../../../src/base/databases.ts';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { collectionOf } from '../../../src/client/requests/given-collection.ts';
import { Cluster } from '../../support/cluster.ts';
import { blocksFrom, clientOf, contentOf, interrupted, optionsOf, record, restore, watched } from './rig.ts';

const BLOCKS = [
  [record('k1', 'old'), record('k2', 'old'), record('expired', 'old', 1)],
  [record('k3', 'old')],
];
const MISSING = { isMissingOnly: true };

async function oneNode(content: Record<string, string>, options = {}) {
  const cluster = await Cluster.formed({ nodes: ['a'], options });
  const client = await clientOf(cluster);
  await cluster.until(client.setMany(Object.entries(content)));
  return { cluster, client };
}

t.test('--missing-only keeps existing keys of any type, also one that is written meanwhile', async (t) => {
  const { cluster, client } = await oneNode({ k1: 'new', list: 'new' });
  await cluster.until(client.setCollection('set', { type: 'set', value: ['new'] }));
  const list = { ...record('list', ''), value: collectionOf({ type: 'list', value: ['old'] }) };
  const blocks = [...BLOCKS, [list, record('set', 'old'), record(USERS_KEY, 'never read')]];
  const racing = watched(client, ({ block }) => block === 1 && client.set('k3', 'new'));
  const { run } = await restore(cluster, racing, blocks, MISSING);
  t.strictSame([run.stored, run.present, run.expired], [1, 4, 1]);
  t.equal(await cluster.until(client.delete('set')), true);
  t.strictSame(await contentOf(cluster, client), { k1: 'new', k2: 'old', k3: 'new', list: 'new' });
});

t.test('--missing-only never closes the cluster, and resumes only as itself', async (t) => {
  const { cluster, client } = await oneNode({});
  await t.rejects(restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1)), MISSING), /died/);
  await cluster.until(Promise.all([client.delete('k1'), client.set('k3', 'new')]));
  await t.rejects(restore(cluster, client, BLOCKS), {
    message: /with --missing-only is unfinished/,
    advice: /for a directory, with --at 2023-11-14T22:13:20.001Z/,
  });
  await restore(cluster, client, BLOCKS, MISSING);
  t.strictSame(await contentOf(cluster, client), { k2: 'old', k3: 'new' });
});

t.test('--prefix keeps a concurrent write, and a resumed --overwrite still replaces keys', async (t) => {
  const { cluster, client } = await oneNode({ other: 'new' });
  const racing = watched(client, ({ block }) => block === 1 && client.set('k3', 'new'));
  await restore(cluster, racing, BLOCKS, { prefix: toBytes('k') });
  t.equal(await cluster.until(client.get('k3')), 'new');
  await t.rejects(
    restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1)), { overwrite: true }),
    /died/,
  );
  await restore(cluster, client, BLOCKS);
  t.equal(await cluster.until(client.get('k3')), 'old');
});

t.test('--into keeps each key in its database, and needs its prefix to be free in all of them', async (t) => {
  const { cluster, client } = await oneNode({ k1: 'new' });
  const one = await clientOf(cluster, { db: 1 });
  const blocks = [[record('k1', 'zero'), record(storedKey(1, toBytes('k1')), 'one')]];
  const into = (prefix: string) =>
    restore(cluster, client, blocks, { into: toBytes(prefix), databases: [0, 1] });
  await cluster.until(one.set('taken:x', 'new'));
  await t.rejects(into('taken:'), /has keys with the prefix "taken:" in database 1/);
  await into('old:');
  t.strictSame(await contentOf(cluster, client), { k1: 'new', 'old:k1': 'zero' });
  t.strictSame(await contentOf(cluster, one), { 'taken:x': 'new', 'old:k1': 'one' });
});

t.test('--dry-run predicts each mode, and changes nothing', async (t) => {
  const { cluster, client } = await oneNode({ k1: 'new' });
  const linesOf = async (options: Parameters<typeof optionsOf>[2]) => {
    const run = new DryRun(optionsOf(cluster, client, options));
    await cluster.until(run.run(blocksFrom(BLOCKS)));
    return run.lines();
  };
  const [added, expired] = ['would add 2 keys: "k2", "k3"', 'would skip 1 key that expired: "expired"'];
  t.strictSame(await linesOf(MISSING), [
    added,
    'would replace 0 keys',
    'would skip 1 key that the cluster has: "k1"',
    expired,
  ]);
  t.strictSame(await linesOf({ overwrite: true }), [added, 'would replace 1 key: "k1"', expired]);
  await t.rejects(linesOf({}), /the cluster is not empty/);
  t.strictSame(await contentOf(cluster, client), { k1: 'new' });
  t.equal((await cluster.until(client.restoreStep({ step: 'inspect' }))).marker, undefined);
});

t.test('at level 11, whose nodes may ignore the check, only a restore without it runs', async (t) => {
  const { cluster, client } = await oneNode({}, { holdFeatureLevel: true });
  await t.rejects(restore(cluster, client, BLOCKS, MISSING), /--missing-only needs cluster feature level 12/);
  const { begun, run } = await restore(cluster, client, BLOCKS);
  t.strictSame([begun.isUnguarded, begun.isLoading, run.stored], [true, false, 3]);
});
