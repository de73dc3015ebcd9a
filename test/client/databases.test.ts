/** Databases 1 to 15 in the client library, on real nodes with a virtual clock. */

import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { storedKey } from '../../src/base/databases.ts';
import type { KvBatchError } from '../../src/client/batch.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import type { ScanOptions } from '../../src/client/options/options.ts';
import { resolveTarget } from '../../src/client/options/target.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

async function listed(kv: KvClient, options: ScanOptions = {}): Promise<string[]> {
  const found: string[] = [];
  for await (const { db, keyText } of kv.scan({ pageSize: 2, ...options })) found.push(`${db} ${keyText}`);
  return found.sort();
}

t.test('clients of different databases', async (t) => {
  const cluster = await Cluster.formed();
  const zero = await connected(cluster, 'zero');
  const one = await connected(cluster, 'one', { db: 1 });
  const last = await connected(cluster, 'last', { db: 15 });
  const run = (promise: Promise<unknown>) => outcome(cluster, promise);

  await t.test('each operation uses only its own keys', async (t) => {
    await run(zero.setMany(Object.entries({ a: '0', ab: '0' })));
    await run(one.setMany(Object.entries({ a: '1', b: '1' })));
    t.equal(await run(last.increment('a', 15)), 15);
    t.strictSame(await run(one.getMany(['a', 'ab', 'b'])), ['1', null, '1']);
    t.equal(await run(one.update('a', (text) => `${text}!`)), '1!');
    t.equal(await run(one.delete('ab')), false);
    await run(one.transaction(async (tx) => tx.set('b', `${await tx.get('a')}${await tx.get('ab')}`)));
    t.equal(await run(one.get('b')), '1!null');
    t.strictSame(await run(zero.getMany(['a', 'ab', 'b'])), ['0', '0', null]);
    t.equal(await run(zero.get(storedKey(15, toBytes('a')))), '15');
  });

  await t.test('a scan covers one database, or all on request', async (t) => {
    t.strictSame(await run(listed(zero)), ['0 a', '0 ab']);
    t.strictSame(await run(listed(zero, { prefix: Uint8Array.of(0xfe) })), []);
    t.strictSame(await run(listed(one)), ['1 a', '1 b']);
    t.strictSame(await run(listed(one, { prefix: 'b' })), ['1 b']);
    t.strictSame(await run(listed(one, { allDatabases: true })), ['0 a', '0 ab', '1 a', '1 b', '15 a']);
    t.strictSame(await run(listed(zero, { allDatabases: true, prefix: 'a' })), [
      '0 a',
      '0 ab',
      '1 a',
      '15 a',
    ]);
  });

  await t.test('locks and contended transactions stay in their database', async (t) => {
    t.ok(await run(one.lock('lock', { ttlMs: 60_000 })));
    t.ok(await run(zero.lock('lock', { ttlMs: 60_000 })));
    t.equal(await run(one.lock('lock', { ttlMs: 60_000 })), null);
    const add = () => one.transaction(async (tx) => tx.set('n', String(Number(await tx.get('n')) + 1)));
    await run(Promise.all([add(), add(), add(), add()]));
    t.strictSame([await run(one.get('n')), await run(zero.get('n'))], ['4', null]);
  });

  await t.test('errors name the user key and the database', async (t) => {
    t.matchStrict(await run(one.increment('a')), /\[INCREMENT "a" in database 1\]$/);
    t.matchStrict(await run(one.get('')), /^BAD_REQUEST: a key in databases 1 to 15 must be 1 to 8183 bytes/);
    t.matchStrict(await run(one.set('k'.repeat(8184), '')), /^TOO_LARGE: .* 1 to 8183 bytes long, got 8184/);
    await run(one.set('k'.repeat(8183), 'fits'));
    t.equal(await run(one.get('k'.repeat(8183))), 'fits');
    t.matchStrict(await run(one.get('a', { db: 2 } as object)), /^BAD_REQUEST: db is an option of connect/);
    const failed = one
      .setMany([['late', '']], { w: 7 })
      .catch((error: KvBatchError) => error.failures[0]!.key);
    t.strictSame([...((await run(failed)) as Uint8Array)], [...toBytes('late')]);
  });
});

t.test('the path of a URL is the database, unless the option names one', async (t) => {
  t.matchStrict(resolveTarget('quoral://u:p/2@a,b:1/3'), {
    addresses: ['a:7400', 'b:1'],
    options: { db: 3 },
  });
  t.equal(resolveTarget('quoral://a/3', { db: 0 }).options.db, 0);
  t.throws(() => resolveTarget('quoral://a/16'), /the database must be from 0 to 15/);
  t.throws(() => resolveTarget(['quoral://a/1', 'quoral://b/2']), /the same database/);
});

t.test('a node that would misread a request is refused, with the remedy', async (t) => {
  const cluster = new ScriptedCluster();
  cluster.features = ['databases', 'command-steps', 'waiting'];
  await t.rejects(cluster.connect({ db: 1 }), { message: /runs Quoral 0.6.0 or earlier: upgrade it/ });
  t.strictSame(cluster.received, []);
});
