/** A load also fences the requests that name no key: counts, listings and flushes. */
import t, { type Test } from 'tap';
import { Fence } from '../../../src/features/eviction/flush/fence.ts';
import { ClusterReads } from '../../../src/features/listing/cluster-reads.ts';
import { Stragglers } from '../../../src/replication/stragglers.ts';
import { show } from '../../clients/resp-reply.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { clientOf, contentOf, interrupted, record, restore } from './rig.ts';

const BLOCKS = [[record('first', '1')], [record('last', '2')]];

type Step = (...args: unknown[]) => Promise<unknown>;

/** The next call of the method waits until `start`, and its result until `finish`. */
function stall(t: Test, owner: object, method: string): { start(): void; finish(): void } {
  const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const steps = owner as Record<string, Step>;
  const step = steps[method]!;
  const calls = t.capture(steps, method, function (this: unknown, ...args: unknown[]) {
    calls.restore();
    return started.promise.then(() => step.apply(this, args)).finally(() => finished.promise);
  });
  return { start: started.resolve, finish: finished.resolve };
}

/** Sends a command whose step stalls until a load has begun, and ends only after that load. */
async function runAcrossLoad(t: Test, line: string, owner: object, method: string) {
  const cluster = await Cluster.formed();
  const [client, redis] = [await clientOf(cluster), await RespClient.connect(cluster, 'c')];
  const step = stall(t, owner, method);
  const reply = redis.ask(...line.split(' '));
  await cluster.run(10);
  await t.rejects(restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1))), /the machine died/);
  step.start();
  await cluster.run(50);
  await restore(cluster, client, BLOCKS);
  step.finish();
  return { reply: show((await cluster.until(reply))!), content: await contentOf(cluster, client) };
}

for (const [line, owner, method] of [
  ['FLUSHDB', Fence, 'hold'],
  ['DBSIZE', Stragglers.prototype, 'askAll'],
  ['SCAN 0', ClusterReads.prototype, 'scan'],
] as const)
  t.test(`${line} fails if it arrives before a load, runs during it, and ends after it`, async (t) => {
    const { reply, content } = await runAcrossLoad(t, line, owner, method);
    t.matchStrict(reply, /^-LOADING /);
    t.strictSame(content, { first: '1', last: '2' });
  });

t.test('KEYS returns no part of a load that has begun and ended during its listing', async (t) => {
  const { reply } = await runAcrossLoad(t, 'KEYS *', ClusterReads.prototype, 'listRecords');
  t.matchStrict(reply, /^-LOADING |first.*last|last.*first/);
});

t.test('a node that has missed the start of a load counts no keys', async (t) => {
  const cluster = await Cluster.formed();
  const [client, redis] = [await clientOf(cluster), await RespClient.connect(cluster, 'c')];
  for (const peer of ['a', 'b']) cluster.cut(peer, 'c');
  await t.rejects(restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1))), /the machine died/);
  t.matchStrict(await redis.run('DBSIZE'), /^-QUORUM_UNAVAILABLE /);
  t.matchStrict(await redis.run('INFO', 'keyspace'), /# Keyspace/);
  const reply = redis.ask('DBSIZE');
  cluster.heal();
  t.matchStrict(show((await cluster.until(reply))!), /^-LOADING /);
});
