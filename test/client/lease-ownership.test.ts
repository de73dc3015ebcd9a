/** What ends the ownership of a leased key, and what other clients see of it. */
import t from 'tap';
import { applyOperation } from '../../src/ops/table.ts';
import { Request } from '../../src/replication/coordinator/request.ts';
import { Snapshot } from '../../src/transactions/snapshot.ts';
import { Transactions } from '../../src/transactions/transactions.ts';
import { TRANSACT } from '../../src/wire/message-type.ts';
import { longTest } from '../support/long-test.ts';
import { RespClient } from '../support/resp-client.ts';
import { endOf, leaseRig, TTL_MS } from './lease-rig.ts';
import { Follower } from './watch-rig.ts';

t.test('a lease neither renews nor deletes a key that another client has written', async (t) => {
  const { cluster, kv, other, see } = await leaseRig();
  const redis = await RespClient.connect(cluster, 'a');
  const writes: Record<string, (key: string, expiresAtMs: number) => Promise<unknown>> = {
    set: (key, expiresAtMs) => see(other.set(key, 'v', { expiresAtMs })),
    keepExpiry: (key) => redis.run('SET', key, 'v', 'KEEPTTL'),
    expire: (key, expiresAtMs) => see(other.expire(key, { expiresAtMs })),
    append: (key) => see(other.append(key, '')),
    script: (key) => redis.run('EVAL', "redis.call('SET', KEYS[1], 'v', 'KEEPTTL')", '1', key),
    renames: (key) => redis.lines('MULTI', `RENAME ${key} away`, `RENAME away ${key}`, 'EXEC'),
  };
  const [renewing, closing] = [await kv.lease({ ttlMs: TTL_MS }), await kv.lease({ ttlMs: TTL_MS })];
  await see(renewing.set('kept', 'v'));
  for (const [name, write] of Object.entries(writes))
    for (const [lease, key] of [
      [renewing, name],
      [closing, `closed:${name}`],
    ] as const) {
      await see(lease.set(key, 'v'));
      await write(key, (await see(other.getEntry(key)))!.expiresAtMs!);
    }
  await see(closing.close());
  for (const name in writes)
    t.equal(await see(other.get(`closed:${name}`)), 'v', `not deleted after ${name}`);
  await cluster.run(TTL_MS);
  for (const name in writes) t.equal(await see(other.get(name)), null, `not renewed after ${name}`);
  t.strictSame([await see(other.get('kept')), endOf(renewing)], ['v', undefined]);
});

t.test('ownership outlasts rewrites, and transactions that do not write the key', async (t) => {
  const { cluster, kv, other, see } = await leaseRig();
  const redis = await RespClient.connect(cluster, 'a');
  const events: Record<string, (key: string) => Promise<unknown>> = {
    async rewrite(key) {
      const catchingUp = Object.getOwnPropertyDescriptor(Request.prototype, 'isCatchingUp')!;
      Object.defineProperty(Request.prototype, 'isCatchingUp', { ...catchingUp, get: () => true });
      await see(other.setIfAbsent(key, 'other'));
      Object.defineProperty(Request.prototype, 'isCatchingUp', catchingUp);
    },
    reader: (key) => redis.lines('MULTI', `GET ${key}`, 'SET x 1', 'EXEC'),
    aborted: (key) => redis.lines('WATCH x', 'SET x 2', 'MULTI', `SET ${key} other`, 'EXEC'),
  };
  const lease = await kv.lease({ ttlMs: TTL_MS });
  for (const [key, event] of Object.entries(events)) {
    const version = await see(lease.set(key, 'v'));
    await event(key);
    await cluster.run(100);
    t.ok(
      cluster.stored('a', key)!.version.time > version.time,
      `${key}: a new record before the first renewal`,
    );
    await cluster.run(2 * TTL_MS);
    t.strictSame(await see(other.getWithVersion(key)), { value: 'v', version }, key);
    t.equal(await see(lease.delete(key)), true);
  }
});

longTest('ownership outlasts slot moves and the crash of a node', async (t) => {
  const { cluster, kv, other, see } = await leaseRig();
  const lease = await kv.lease({ ttlMs: TTL_MS });
  const keys = [...'abcdefgh'];
  const versions = await see(Promise.all(keys.map((key) => lease.set(key, 'v'))));
  cluster.add('d');
  await see(cluster.start('d'));
  await cluster.settled();
  t.ok(keys.some((key) => cluster.stored('d', key) !== undefined));
  cluster.crash('a');
  await cluster.run(2 * TTL_MS);
  t.strictSame(
    await see(Promise.all(keys.map(async (key) => (await other.getEntry(key))?.version))),
    versions,
  );
  t.equal(endOf(lease), undefined);
});

t.test('ownership outlasts a renewal that takes effect without a reply', async (t) => {
  const { cluster, kv, other, see, withholdReplies } = await leaseRig({}, { retries: 0, timeoutMs: 200 });
  const lease = await kv.lease({ ttlMs: TTL_MS });
  const version = await see(lease.set('k', 'v'));
  withholdReplies();
  await cluster.run(TTL_MS / 2);
  t.ok((await see(other.ttl('k')))! > TTL_MS * 0.7, 'renewed');
  cluster.heal();
  await cluster.run(2 * TTL_MS);
  t.strictSame([await see(other.getWithVersion('k')), endOf(lease)], [{ value: 'v', version }, undefined]);
});

t.test('a renewal that arrives late does not shorten the expiry', async (t) => {
  const found = { value: Buffer.from('v'), expiryMs: 900, version: { time: 5, node: 2 } };
  t.strictSame(applyOperation({ op: 'renew', if: [5, 2], expiry: 800 }, found, 0), {
    result: { done: true, exists: true },
  });
});

t.test('other clients see one plain key, and no change when it is renewed', async (t) => {
  const { cluster, kv, other, see, cutOff } = await leaseRig();
  const redis = await RespClient.connect(cluster, 'a');
  const version = await see((await kv.lease({ ttlMs: TTL_MS })).set('k', 'v'));
  const followers = [new Follower(other.watch('k')), new Follower(other.watch({ prefix: '' }))];
  await redis.run('WATCH', 'k');
  await cluster.run(TTL_MS);
  const read = t.capture(Transactions.prototype, 'read', Transactions.prototype.read);
  await cluster.run(TTL_MS);
  t.ok(read.calls.length > 0 && read.calls.length < 30, `the feeds read ${read.calls.length} times`);
  const replies = await redis.lines('MULTI', 'GET k', 'EXEC', 'KEYS *');
  t.strictSame(replies.slice(2), ['["v"]', '["k"]']);
  t.matchStrict(await see(other.list({ values: true }).toArray()), [{ valueText: 'v', version }]);
  cutOff();
  await cluster.run(TTL_MS + 100);
  for (const follower of followers) t.strictSame(follower.news(), ['k=v', 'k=null']);
});

t.test('a snapshot has the new expiry of a key that was renewed between its passes', async (t) => {
  const { cluster, kv, see } = await leaseRig();
  const redis = await RespClient.connect(cluster, 'a');
  await see((await kv.lease({ ttlMs: 300 })).set('k', 'v'));
  const { pass } = Snapshot.prototype;
  let passes = 0;
  t.capture(Snapshot.prototype, 'pass', async function (this: Snapshot, ...args: Parameters<typeof pass>) {
    const isSame = await pass.apply(this, args);
    if (++passes === 1) await new Promise<void>((resolve) => void cluster.clock.setTimer(350, resolve));
    return isSame;
  });
  t.matchStrict(
    (await redis.lines('MULTI', 'PTTL k', 'EXISTS absent', 'EXEC')).at(-1),
    /^\[:[1-9]\d+, :0\]$/,
  );
  t.ok(passes > 1);
});

t.test('leases are refused inside a transaction', async (t) => {
  const { cluster, see } = await leaseRig({ nodes: ['a'] });
  const step = { key: Buffer.from('k'), value: Buffer.from('v'), ttl: 1000, if: [5, 2] };
  for (const op of ['setLeased', 'renew']) {
    const reply = await see(
      cluster.client('a').call(TRANSACT, { conditions: [], operations: [{ op, ...step }] }),
    );
    t.matchStrict(reply, { code: 'BAD_REQUEST', message: /unknown atomic operation/ });
  }
});
