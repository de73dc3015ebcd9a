/** DEL and UNLINK of several keys: a transaction by default, and single deletes where that is refused. */

import t from 'tap';
import { heldError } from '../../../src/base/errors.ts';
import { Space } from '../../../src/storage/space/space.ts';
import { HolderWaits } from '../../../src/transactions/contention/holder-waits.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { show } from '../../clients/resp-reply.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { leavePending } from '../../transactions/readers/rig.ts';
import { countersOn } from '../../transactions/rig.ts';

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
  t.equal(await remove(['k0', 'k1', 'k0', 'none']), ':2 atomic');
  t.equal(await remove(['none', 'other']), ':0');
  await client.lines('QUORAL MULTIKEY INDEPENDENT', 'MSET k0 1 k1 1');
  t.equal(await remove(keysOf(2)), ':2');
  await client.lines('RESET', 'SELECT 3', 'MSET k0 1 k1 1');
  t.equal(await remove(keysOf(2)), ':2 atomic');
  t.strictSame([cluster.stored('a', 'none'), cluster.stored('a', 'other')], [undefined, undefined]);
});

t.test('a DEL whose wait for a locked key is cut short deletes nothing', async (t) => {
  const { cluster, client } = await start({ options: { transactionLimits: { small: { keysMax: 2 } } } });
  const waiting = async () => {
    const deleter = await RespClient.connect(cluster, 'b');
    deleter.send(encodeCommand(['DEL', 'held', 'free']));
    await cluster.run(1200);
    return deleter;
  };
  const ways = {
    close: async () => (await waiting()).close(),
    'half-close': async () => (await waiting()).end(),
    async timeout() {
      const undo = patch(HolderWaits.prototype, { behind: () => Promise.reject(heldError()) });
      t.matchStrict((await waiting().finally(undo)).replies, [/has locked the key$/]);
    },
    async shutdown() {
      const deleter = await waiting();
      await cluster.stop('b');
      t.strictSame(deleter.replies, ['-BUSY this node is stopping; try another node']);
    },
  };
  await leavePending(cluster, { held: 'v', k0: 'v', k1: 'v' });
  for (const [way, cutShort] of Object.entries(ways)) {
    await client.run('SET', 'free', 'v');
    await cutShort();
    await cluster.run(200);
    t.equal(await client.run('EXISTS', 'free'), ':1', way);
  }
});

longTest('after a half-close, a refused DEL is split, but not one that has timed out', async (t) => {
  const transactionLimits = { small: { keysMax: 2 }, large: { keysMax: 2 } };
  const { cluster, fill } = await start({ nodes: ['a'], options: { transactionLimits } });
  await fill(keysOf(3));
  await leavePending(cluster, { held: 'v', other: 'v' });
  for (const [keys, reply] of [
    [['held', 'k0'], /^-QUORUM_TIMEOUT/],
    [keysOf(3), /^:3$/],
  ] as const) {
    const deleter = await RespClient.connect(cluster, 'a');
    deleter.send(encodeCommand(['DEL', ...keys]));
    deleter.end();
    await cluster.eventually(() => deleter.isClosed, 20_000);
    t.matchStrict(deleter.replies, [reply]);
  }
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

longTest('a slow DEL replies before its releases, and the counts wait for them', async (t) => {
  const { cluster, client, fill } = await start({ delayMs: [40, 40] });
  const other = await RespClient.connect(cluster, 'b');
  const keys = keysOf(300);
  // After a transaction, the locks would take the fast path, and the DEL would not be slow.
  await client.lines('QUORAL MULTIKEY INDEPENDENT');
  await fill(keys);
  await client.lines('RESET');
  const releases = t.capture(Steps.prototype, 'release', Steps.prototype.release);
  const counting = client.ask('DEL', ...keys).then(() => {
    t.ok(releases().length < keys.length);
    return other.ask('DBSIZE');
  });
  t.equal(show((await cluster.until(counting))!), ':0');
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

longTest('a DEL does not count an absent key whose transaction it cannot resolve', async (t) => {
  const keys = keysOf(8);
  const replies: string[] = [];
  // The transaction's record has three replicas, so one of these losses leaves it without a quorum.
  for (const down of ['ab', 'ac', 'ad', 'ae', 'bc', 'de']) {
    const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
    await leavePending(cluster, Object.fromEntries(keys.map((key) => [key, 'v'])));
    for (const name of down) cluster.crash(name);
    const survivor = cluster.names.find((name) => !down.includes(name))!;
    const clients = [];
    for (const key of keys) {
      clients.push(await RespClient.connect(cluster, survivor));
      clients.at(-1)!.send(encodeCommand(['DEL', key]));
    }
    await cluster.run(12_000);
    replies.splice(0, keys.length, ...clients.map((client) => client.replies[0]!));
    if (!replies.includes(':0')) break;
  }
  for (const reply of replies) t.matchStrict(reply, /^-QUORUM_/);
});

longTest('a DEL whose commit is in doubt is not repeated', async (t) => {
  const { cluster, fill, remove } = await start({ delayMs: [1, 1] });
  const inDoubt: string[] = [];
  for (let cutMs = 7; cutMs < 18; cutMs += 2) {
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
