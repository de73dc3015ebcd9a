/** `tx.list` and `tx.count`: what they return, and which changes make their transaction run again. */
import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import type { ListOptions } from '../../src/client/options/list-options.ts';
import type { Transaction } from '../../src/client/recipes/transaction.ts';
import { ClusterReads } from '../../src/features/listing/cluster-reads.ts';
import { pause } from '../../src/ports/pause.ts';
import { RangePasses } from '../../src/transactions/listings/range-passes.ts';
import { TRANSACT } from '../../src/wire/message-type.ts';
import { RANGE_CONDITION } from '../../src/wire/requests/range-condition.ts';
import { PASSWORD, SecuredRig } from '../gateway/redis/secured-rig.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { bytes } from '../transactions/rig.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed({ options: { tombstoneGraceMs: 15_000 } });
const [kv, other] = [await connected(cluster), await connected(cluster, 'other', { db: 3 })];
const see = (promise: Promise<unknown>) => outcome(cluster, promise);
let prefixes = 0;

/** A new prefix with the keys b, d and f. */
async function filled(client: KvClient): Promise<string> {
  const p = `p[${prefixes++}]:`;
  await see(client.setMany({ [`${p}b`]: '1', [`${p}d`]: '2', [`${p}f`]: '3' }));
  return p;
}

async function shown(client: Pick<Transaction, 'list' | 'count'>, prefix: string) {
  const queries: ListOptions[] = [
    {},
    { values: true, anyType: true, pageSize: 1 },
    { reverse: true, limit: 3 },
    { limit: 2 },
    { after: `${prefix}a`, to: `${prefix}f` },
    { from: `${prefix}z`, to: `${prefix}a` },
  ];
  const results: unknown[] = [await client.count({ prefix })];
  for (const query of queries)
    for (const { keyText, db, type, valueText, collection } of await client
      .list({ prefix, ...query })
      .toArray())
      results.push([keyText, db, type, valueText, collection]);
  return results;
}

for (const [db, client] of Object.entries({ 0: kv, 3: other }))
  await t.test(`in database ${db}, a transaction lists what the client lists after its commit`, async (t) => {
    const p = await filled(client);
    const run = async (tx: Transaction) => {
      tx.set(`${p}a`, 'new');
      tx.delete(`${p}b`);
      void tx.hashSet(`${p}c`, { field: '1' });
      void tx.increment(`${p}d`);
      tx.set(`${p}e`, 'expired', { expiresAtMs: 1 });
      tx.set(`${p}g`, 'last');
      tx.set('outside', '1');
      return shown(tx, p);
    };
    const inside = (await see(client.transaction(run, { attempts: 1 }))) as unknown[];
    t.equal(inside[0], 5);
    t.strictSame(inside, await see(shown(client, p)));
  });

type Read = (tx: Transaction, prefix: string) => Promise<unknown>;
const all: Read = (tx, prefix) => tx.count({ prefix });
const firstTwo: Read = (tx, prefix) => tx.list({ prefix, limit: 2 }).toArray();
const last: Read = async (tx, prefix) => {
  for await (const _ of tx.list({ prefix, reverse: true })) break;
};
const set = (name: string) => (client: KvClient, p: string) => client.set(p + name, 'x');

const CHANGES: Record<string, [Read, (client: KvClient, prefix: string) => Promise<unknown>, runs: number]> =
  {
    'an insert': [all, set('z'), 2],
    'an overwrite': [all, set('d'), 2],
    'a delete': [all, (client, p) => client.delete(`${p}d`), 2],
    'an insert into an empty range': [(tx, p) => all(tx, `${p}x`), set('x1'), 2],
    'an insert of a key that the transaction writes': [all, set('own'), 2],
    'a write beside the range': [all, (client, p) => client.set(`${p.slice(0, -1)};`, 'x'), 1],
    'an insert before the limit': [firstTwo, set('c'), 2],
    'a write of the last key that was read': [firstTwo, set('d'), 2],
    'an insert just past the limit': [firstTwo, set('d\0'), 1],
    'an insert before a break': [last, set('g'), 2],
    'an insert past a break': [last, set('e'), 1],
  };

/** How often the callback runs if `change` comes between its first read and its commit. */
function runsWith(client: KvClient, p: string, read: Read, change: () => Promise<unknown>, writes = true) {
  let runs = 0;
  const run = async (tx: Transaction) => {
    await read(tx, p);
    if (++runs === 1) await change();
    if (writes) tx.set(`${p}own`, '1');
    return runs;
  };
  return cluster.until(client.transaction(run, { timeoutMs: 200_000 }), 200_000);
}

for (const [name, [read, change, runs]] of Object.entries(CHANGES))
  await t.test(`${name} ${runs === 1 ? 'is no' : 'is a'} conflict`, async (t) => {
    for (const [client, writes] of [
      [other, true],
      [kv, false],
    ] as const) {
      const p = await filled(client);
      t.equal(await runsWith(client, p, read, () => change(client, p), writes), runs);
    }
  });

await t.test('an expiry is a conflict, and so is a delete whose tombstone is collected', async (t) => {
  const p = await filled(kv);
  await see(kv.set(`${p}brief`, '1', { ttlMs: 500 }));
  t.equal(await runsWith(kv, p, all, () => pause(cluster.clock, 600)), 2);
  const collect = async () => {
    await kv.delete(`${p}d`);
    while (cluster.names.some((node) => cluster.storedBytes(node, `${p}d`))) await pause(cluster.clock, 1000);
  };
  t.equal(await runsWith(kv, p, all, collect), 2);
});

await t.test('a transaction that locks a listed key and writes nothing is no conflict', async (t) => {
  const p = await filled(kv);
  const lock = () =>
    cluster.client('a').call(TRANSACT, {
      conditions: [{ key: bytes(`${p}b`), if: 'absent' }],
      operations: ['b', 'd'].map((name) => ({ key: bytes(p + name), op: 'delete' })),
    });
  await see(lock());
  t.equal(await runsWith(kv, p, all, lock), 1);
});

await t.test('errors name their cause', async (t) => {
  const p = await filled(kv);
  const changing = async (tx: Transaction) => kv.set(p + (await tx.count({ prefix: p })), '');
  t.matchStrict(await see(kv.transaction(changing, { attempts: 1 })), /^CONFLICT: .* last on "p\[\d+\]:\*"/);
  await see(kv.setAdd(`${p}set`, ['a']));
  t.matchStrict(
    await see(kv.transaction((tx) => tx.list({ prefix: p, values: true }).toArray())),
    /^WRONG_TYPE/,
  );
  t.matchStrict(await see(kv.transaction((tx) => tx.list({ limit: 0 }).toArray())), /^BAD_REQUEST: limit/);
  const ended = await cluster.until(kv.transaction((tx) => tx));
  t.matchStrict(await see(ended.count()), /^BAD_REQUEST: the transaction has ended/);
  const [from, to] = [Uint8Array.of(0), Uint8Array.of(2)];
  const across = cluster
    .client('a')
    .call(TRANSACT, { conditions: [{ range: { from, to }, listed: bytes('') }] });
  t.matchStrict(await cluster.until(across), { code: 'BAD_REQUEST', message: /one database/ });
  const noIndex = () => Promise.reject(definite('QUORUM_UNAVAILABLE', 'the key index is incomplete'));
  t.teardown(patch(ClusterReads.prototype, { listRecords: noIndex }));
  t.matchStrict(await see(kv.transaction((tx) => all(tx, p))), /^QUORUM_UNAVAILABLE: the key index/);
});

await t.test('a listing and its commit need access to the whole range', async (t) => {
  const rig = await SecuredRig.formed();
  await rig.user('shop', '~shop:* +@all');
  const shop = await connected(rig.cluster, 'shop', { username: 'shop', password: 'secret-of-shop' });
  const admin = await connected(rig.cluster, 'admin', { password: PASSWORD });
  const seen = (run: (tx: Transaction) => Promise<unknown>) => outcome(rig.cluster, shop.transaction(run));
  t.equal(await seen((tx) => all(tx, 'shop:')), 0);
  t.matchStrict(await seen((tx) => all(tx, 'sho')), /^PERMISSION_DENIED/);
  const revoked = async (tx: Transaction) => {
    await all(tx, 'shop:');
    await rig.admin.ask('ACL', 'SETUSER', 'shop', 'resetkeys', '~shop:own');
    tx.set('shop:own', '1');
  };
  t.matchStrict(await seen(revoked), /^PERMISSION_DENIED/);
  t.equal(await outcome(rig.cluster, admin.count()), 0);
});

await t.test('a transaction runs again if its node gives up on validating a range', async (t) => {
  let runs = 0;
  const { second } = RangePasses.prototype;
  t.teardown(
    patch(RangePasses.prototype, {
      async second(...args) {
        return (await second.apply(this, args)) && runs > 1;
      },
    }),
  );
  const run = async (tx: Transaction) => {
    runs++;
    tx.set('unsettled', String(await tx.count({ prefix: 'unsettled:' })));
  };
  t.matchStrict(await see(kv.transaction(run, { attempts: 1 })), /^CONFLICT: the listed keys kept changing/);
  runs = 0;
  t.strictSame([await see(kv.transaction(run)), runs], [undefined, 2]);
});

await t.test('a cluster at level 11 refuses the commit, and so does a node of 0.8.0', async (t) => {
  const held = await Cluster.formed({ nodes: ['a'], options: { holdFeatureLevel: true } });
  const client = await connected(held);
  const run = async (tx: Transaction) => tx.set('count', String(await tx.count()));
  t.matchStrict(await outcome(held, client.transaction(run)), /^BAD_REQUEST: .* need feature level 12/);
  t.equal(await outcome(held, client.get('count')), null);
  // Such a node knows only the `key` of the condition.
  t.teardown(patch(RANGE_CONDITION, { write: () => ({}) }));
  t.matchStrict(await see(kv.transaction(run)), /^BAD_REQUEST: .* need feature level 12/);
  t.equal(await see(kv.get('count')), null);
});
