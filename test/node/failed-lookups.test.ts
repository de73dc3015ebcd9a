/** A record that a replica has failed to read or write does not pass for a missing one. Virtual nodes with the log engine. */
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { PROMISE_RANGE } from '../../src/storage/keyspace.ts';
import { numberedKeys } from '../features/listing/ranges/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { read, startAll, write } from '../support/copies.ts';
import { brief } from '../support/frame-client.ts';
import { RespClient } from '../support/resp-client.ts';

const MIB = 1024 * 1024;

function hasLogged(cluster: Cluster, start: string): boolean {
  return cluster.log.some((line) => line.startsWith(start));
}

t.test('an APPEND keeps an acknowledged value that is corrupt behind its cached header', async (t) => {
  const cluster = await Cluster.formed({ options: { cacheBytes: 32 * MIB } });
  const value = 'x'.repeat(100_000);
  await cluster.stop('c');
  await write(cluster, 'a', 'key', value);
  // Other large values displace it from memory, and leave only its header in the cache.
  for (const key of numberedKeys('other', 12)) await write(cluster, 'a', key, 'y'.repeat(1_000_000));
  await cluster.stop('b');
  cluster.disk('a').corruptEntry(cluster.engineKey('key'));
  await startAll(cluster, ['c']);
  const redis = await RespClient.connect(cluster, 'c');
  t.equal(cluster.stored('c', 'key'), undefined, 'only b has an intact copy');
  t.matchStrict(await redis.run('APPEND', 'key', '+'), /^-/, 'the APPEND fails');
  t.ok(hasLogged(cluster, 'a error corrupt record found'));
  await startAll(cluster, ['b']);
  await cluster.linked();
  t.equal(await redis.run('STRLEN', 'key'), `:${value.length}`);
});

t.test(
  'an expired key stays absent although a failed batch has lost the proposal of a PERSIST',
  async (t) => {
    const cluster = await Cluster.formed({ delayMs: [1, 1] });
    const runUntil = (condition: () => boolean) =>
      cluster.clock.runUntil(cluster.clock.monotonicMs() + 1000, condition);
    const isPersistent = (name: string) => cluster.stored(name, 'key')?.expiryMs === 0;
    const redis = await RespClient.connect(cluster, 'a');
    // An ended promise still blocks the expiry until it is evicted, one request lifetime later.
    const ttlMs = 2.5 * REQUEST_TIMEOUT_MS_MAX;
    await redis.run('SET', 'key', 'v', 'PX', String(ttlMs));
    await cluster.stop('c');
    void redis.ask('PERSIST', 'key');
    await runUntil(() =>
      cluster.disk('b').has(Buffer.concat([PROMISE_RANGE.from, cluster.engineKey('key')])),
    );
    // The promise is logged, and the proposal has not arrived yet.
    await cluster.run(0.5);
    cluster.disk('b').failure = 'input/output error';
    await runUntil(() => isPersistent('a') && hasLogged(cluster, 'b error storage failed'));
    cluster.disk('b').failure = undefined;
    cluster.crash('a');
    await cluster.eventually(() => hasLogged(cluster, 'b info storage reopened'));
    t.strictSame(cluster.names.filter(isPersistent), ['a'], 'only a has the proposal');
    await startAll(cluster, ['c']);
    await cluster.run(ttlMs);
    t.equal(await read(cluster, 'b', 'key'), 'absent');
    await startAll(cluster, ['a']);
    await cluster.linked();
    // Only a read of all replicas is certain to meet the proposal.
    t.equal(brief(await cluster.until(cluster.client('b').get('key', { quorum: 3 }))), 'absent');
  },
);

t.test('a restart does not replay an index journal that was unreadable during a rebuild', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], options: { tombstoneGraceMs: 4000 } });
  const index = () => cluster.machine('a').node!.status().storage!.orderedKeys;
  const keys = numberedKeys('job', 20);
  const redis = await RespClient.connect(cluster, 'a');
  await redis.lines(...numberedKeys('other', 50).map((key) => `SET ${key} v`));
  await redis.lines(...keys.map((key) => `SET ${key} old`), ...keys.map((key) => `DEL ${key}`));
  // The journal now ends with the removal of these keys.
  await cluster.eventually(() => keys.every((key) => cluster.stored('a', key) === undefined));
  const heal = cluster.disk('a').failReads();
  await redis.run('KEYS', 'job*');
  await cluster.run(300);
  heal();
  await cluster.eventually(() => index().builds > 0 && index().state === 'complete');
  await redis.lines(...keys.map((key) => `SET ${key} new`));
  await cluster.stop('a');
  await startAll(cluster, ['a']);
  t.hasStrict(index(), { state: 'complete', builds: 0 });
  const listed = await (await RespClient.connect(cluster, 'a')).run('KEYS', 'job*');
  t.strictSame(
    keys.filter((key) => !listed.includes(`"${key}"`)),
    [],
  );
});
