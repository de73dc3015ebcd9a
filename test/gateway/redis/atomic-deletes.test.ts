/** DEL and UNLINK of several keys: a transaction by default, and single deletes where that is refused. */
import t from 'tap';
import { TRANSACTIONS_LEVEL } from '../../../src/membership/config/feature-level.js';
import { Space } from '../../../src/storage/space.js';
import { show } from '../../clients/resp-reply.js';
import { Cluster, type ClusterOptions } from '../../support/cluster.js';
import { longTest } from '../../support/long-test.js';
import { RespClient } from '../../support/resp-client.js';
import { countersOn } from '../../transactions/rig.js';

const keysOf = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);

async function start(options: ClusterOptions = { nodes: ['a'] }) {
  const cluster = await Cluster.formed(options);
  const client = await RespClient.connect(cluster, 'a');
  const fill = (keys: string[]) => client.run('MSET', ...keys.flatMap((key) => [key, 'v']));
  /** The reply, and how the command ran. */
  const remove = async (keys: string[]) => {
    const before = countersOn(cluster, 'a');
    const reply = await client.run('DEL', ...keys);
    const { commits, splitDeletes } = countersOn(cluster, 'a');
    if (splitDeletes > before.splitDeletes) return `${reply} split`;
    return commits > before.commits ? `${reply} atomic` : reply;
  };
  return { cluster, client, fill, remove };
}

t.test('the mode decides whether DEL is a transaction, and absent keys get no tombstone', async (t) => {
  const { cluster, client, fill, remove } = await start();
  await fill(keysOf(2));
  t.equal(countersOn(cluster, 'a').commits, 0, 'MSET is none');
  t.equal(await remove(['k0', 'k1', 'k0', 'none']), ':2 atomic');
  t.equal(await remove(['none', 'other']), ':0');
  await client.lines('QUORAL MULTIKEY INDEPENDENT', 'MSET k0 1 k1 1');
  t.equal(await remove(keysOf(2)), ':2');
  await client.lines('RESET', 'SELECT 3', 'MSET k0 1 k1 1');
  t.equal(await remove(keysOf(2)), ':2 atomic');
  t.strictSame([cluster.stored('a', 'none'), cluster.stored('a', 'other')], [undefined, undefined]);
});

longTest('an entry that is cached during an invalidation keeps its index', async (t) => {
  const { cluster, client, fill } = await start({ delayMs: [1, 2] });
  const other = await RespClient.connect(cluster, 'b');
  const keys = [...keysOf(70), 'index'];
  for (let delayMs = 0; delayMs < 20; delayMs++) {
    // In every other round the entry is absent, and so is only observed.
    await client.run('DEL', 'k0');
    await fill(keys.slice(delayMs % 2));
    const unlinking = client.ask('UNLINK', ...keys);
    await cluster.run(delayMs);
    const caching = other.pipeline([['MULTI'], ['SET', 'k0', 'new'], ['SET', 'index', 'new'], ['EXEC']]);
    await cluster.until(Promise.all([unlinking, caching]));
    t.matchStrict(await client.run('MGET', 'k0', 'index'), /^\[(.*), \1\]$/);
  }
});

longTest('a DEL may become large, and is split beyond the limits', async (t) => {
  const transactionLimits = { small: { keysMax: 10 }, large: { keysMax: 50, writtenBytesMax: 10_000 } };
  const { client, fill, remove } = await start({ options: { transactionLimits } });
  await fill(keysOf(40));
  t.equal(await remove(keysOf(50)), ':40 atomic');
  await fill(keysOf(60));
  t.equal(await remove(keysOf(70)), ':60 split');
  for (const key of keysOf(2)) await client.run('RPUSH', key, ...Array(500).fill('x'.repeat(1000)));
  t.equal(await remove(keysOf(2)), ':2 atomic', 'the size of a collection does not count');
  await fill(keysOf(2));
  await client.lines('QUORAL LEVEL 1 1');
  t.equal(await remove(keysOf(2)), ':2', 'W is below a majority');
  await client.lines('RESET', 'QUORAL MULTIKEY ATOMIC');
  t.matchStrict(await remove(keysOf(70)), /^-ERR .* --max-transaction-keys$/);
});

longTest('no node counts the deleted keys after the reply', async (t) => {
  const options = { transactionLimits: { small: { keysMax: 300 } } };
  const { cluster, client, fill } = await start({ options, delayMs: [5, 5] });
  const other = await RespClient.connect(cluster, 'b');
  for (const count of [300, 500]) {
    await fill(keysOf(count));
    const counting = client.ask('DEL', ...keysOf(count)).then(() => other.ask('DBSIZE'));
    t.equal(show((await cluster.until(counting))!), ':0');
  }
});

longTest('a DEL works at older feature levels', async (t) => {
  for (const [featureLevelMax, count, way] of [
    [TRANSACTIONS_LEVEL - 1, 2, 'split'],
    [TRANSACTIONS_LEVEL, 2, 'atomic'],
    [7, 11, 'split'],
  ] as const) {
    const options = { featureLevelMax, transactionLimits: { small: { keysMax: 10 } } };
    const { fill, remove } = await start({ nodes: ['a'], options });
    await fill(keysOf(count));
    t.equal(await remove(keysOf(count)), `:${count} ${way}`);
  }
});

longTest('a DEL works on a full node', async (t) => {
  for (const [resource, level, way] of [
    ['memory', 'short', 'atomic'],
    ['disk', 'short', 'split'],
    ['disk', 'exhausted', 'split'],
  ] as const) {
    const { cluster, fill, remove } = await start();
    await fill(keysOf(2));
    const space = cluster.machine('a').node!.space!;
    // The node's own monitors would take the report back.
    space.report = () => {};
    Space.prototype.report.call(space, resource, level);
    await cluster.run(1000);
    t.strictSame([await remove(keysOf(3)), cluster.stored('a', 'k2')], [`:2 ${way}`, undefined]);
  }
});

longTest('a large DEL does not wait for a missing quorum, and deletes the other keys', async (t) => {
  const options = { replicas: 1, transactionLimits: { small: { keysMax: 10 } } };
  const { cluster, client, fill } = await start({ options });
  await fill(keysOf(30));
  cluster.crash('c');
  await cluster.run(20);
  const reply = show((await cluster.until(client.ask('DEL', ...keysOf(30)), 1000))!);
  t.matchStrict(reply, /^-QUORUM_UNAVAILABLE .*\([12]\d of 30 keys done\); it may have happened$/);
});

longTest('a DEL whose commit is in doubt is not repeated', async (t) => {
  const { cluster, fill, remove } = await start({ delayMs: [1, 1] });
  const inDoubt: string[] = [];
  for (let cutMs = 7; cutMs < 14; cutMs += 2) {
    await fill(keysOf(2));
    cluster.machine('b').clock.setTimer(cutMs, () => cluster.isolate('a'));
    const reply = await remove(keysOf(2));
    if (reply.includes('the commit did not complete')) inDoubt.push(reply);
    await cluster.run(20);
    cluster.heal();
    await cluster.linked();
  }
  t.matchStrict(inDoubt[0], /; it may have happened$/);
});
