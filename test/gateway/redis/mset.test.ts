/** MSET is a transaction by default, and writes key by key only where nothing else can succeed. */

import t from 'tap';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { Space } from '../../../src/storage/space/space.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient } from '../../support/resp-client.ts';
import { countersOn } from '../../transactions/rig.ts';

const keysOf = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);

async function start(options: ClusterOptions = {}) {
  const cluster = await Cluster.formed(options);
  const client = await RespClient.connect(cluster, 'a');
  /** The reply, and how the command ran. */
  const mset = async (keys: readonly string[], value = 'v') => {
    const before = countersOn(cluster, 'a');
    const reply = await client.run('MSET', ...keys.flatMap((key) => [key, value]));
    const { commits, splitSets } = countersOn(cluster, 'a');
    if (splitSets > before.splitSets) return `${reply} split`;
    return commits > before.commits ? `${reply} atomic` : reply;
  };
  return { cluster, client, mset };
}

t.test('the mode and W decide whether MSET is a transaction', async (t) => {
  const { client, mset } = await start();
  for (const [line, expected] of [
    ['PING', '+OK atomic'],
    ['QUORAL MULTIKEY INDEPENDENT', '+OK'],
    ['QUORAL LEVEL 2 2', '+OK atomic'],
    ['QUORAL LEVEL 1 1', '+OK'],
    ['QUORAL LEVEL 1 3', '+OK'],
  ] as const) {
    await client.lines('RESET', line);
    t.equal(await mset(keysOf(2)), expected, line);
  }
  t.strictSame(await client.lines('RESET', 'QUORAL MULTIKEY'), ['+RESET', '"atomic"']);
  const old = await start({ nodes: ['a'], options: { redisMultikey: 'atomic-deletes' } });
  t.strictSame(
    [await old.mset(keysOf(2)), await old.client.run('QUORAL', 'MULTIKEY')],
    ['+OK', '"independent"'],
  );
});

t.test('an MSET may become large, and is split beyond the limits unless a key is invalid', async (t) => {
  const transactionLimits = { small: { keysMax: 10 }, large: { keysMax: 50, writtenBytesMax: 10_000 } };
  const { client, mset } = await start({ nodes: ['a'], options: { transactionLimits } });
  t.matchStrict(await mset([...keysOf(60), 'k'.repeat(KEY_BYTES_MAX + 1)]), /^-ERR (?!.*(split|happened)$)/);
  t.equal(await client.run('EXISTS', ...keysOf(60)), ':0');
  t.equal(await mset(keysOf(50)), '+OK atomic');
  t.equal(await mset(keysOf(60), 'many'), '+OK split');
  t.equal(await client.run('MGET', 'k0', 'k59'), '["many", "many"]');
  t.equal(await mset(keysOf(2), 'x'.repeat(6000)), '+OK split');
  t.equal(await client.run('STRLEN', 'k1'), ':6000');
});

longTest('an MSET replaces the largest values with others', async (t) => {
  const { cluster, client, mset } = await start({ nodes: ['a'] });
  cluster.network.pieceBytesMax = 0;
  cluster.disk('a').limitTo(2 ** 34);
  await client.run('SET', 'k0', 'x'.repeat(VALUE_BYTES_MAX));
  t.equal(await mset(keysOf(2), 'y'.repeat(VALUE_BYTES_MAX)), '+OK atomic');
  t.strictSame(await client.lines('STRLEN k0', 'GETRANGE k0 -1 -1'), [`:${VALUE_BYTES_MAX}`, '"y"']);
});

t.test('on a node that is short of memory, an MSET overwrites all its keys or writes none', async (t) => {
  const { cluster, client, mset } = await start({ nodes: ['a'] });
  await mset(keysOf(2));
  const space = cluster.machine('a').node!.space!;
  // The node's own monitors would take the report back.
  space.report = () => {};
  Space.prototype.report.call(space, 'memory', 'short');
  await cluster.run(1000);
  t.equal(await mset(keysOf(2), 'longer'), '+OK atomic');
  t.matchStrict(await mset(keysOf(3), 'new'), /^-OOM (?!.*(split|happened)$)/);
  t.equal(await client.run('MGET', ...keysOf(3)), '["longer", "longer", $-1]');
});

t.test('an MSET with a key that has no quorum writes nothing', async (t) => {
  const { cluster, client, mset } = await start({ options: { replicas: 1 } });
  cluster.crash('c');
  await cluster.run(20);
  t.matchStrict(await mset(keysOf(30)), /^-QUORUM_UNAVAILABLE (?!.*(split|happened)$)/);
  await cluster.until(cluster.start('c'));
  await cluster.eventually(async () => (await client.run('EXISTS', ...keysOf(30))).startsWith(':'));
  t.equal(await client.run('EXISTS', ...keysOf(30)), ':0');
});

t.test('an MSET overwrites a key that is corrupt on most replicas', async (t) => {
  const { cluster, client, mset } = await start();
  await mset(keysOf(3), 'old');
  await cluster.run(3000);
  for (const name of ['b', 'c']) {
    cluster.crash(name);
    cluster.disk(name).corrupt(cluster.engineKey('k1'), 18);
  }
  for (const name of ['b', 'c']) await cluster.until(cluster.start(name));
  await cluster.linked();
  t.matchStrict(await client.run('GET', 'k1'), /^-/);
  t.equal(await mset(keysOf(3), 'new'), '+OK split');
  t.equal(await client.run('MGET', ...keysOf(3)), '["new", "new", "new"]');
});
