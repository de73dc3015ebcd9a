/** `list` and `count`, on real nodes with a virtual clock. */

import t from 'tap';
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import type { KvClient, ListOptions } from '../../src/client/index.ts';
import { ListingSession } from '../../src/features/listing/listing-session.ts';
import { LIST } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { connected, outcome } from './on-cluster.ts';

/** One character per byte, in order. */
const KEYS = ['\0', 'a', 'a\0', 'a/', 'a//b', 'a\xff', 'b', '\xc3\xa9', '\xff', '\xff\xff'];

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const inThree = await connected(cluster, 'three', { db: 3 });
for (const client of [kv, inThree])
  await cluster.until(client.setMany(KEYS.map((key) => [latin1Bytes(key), 'v'] as const)));

async function listed(client: KvClient, options?: ListOptions): Promise<string[]> {
  return (await cluster.until(client.list(options).toArray())).map(({ key }) => latin1(key));
}

t.test('bounds intersect, in both directions, across pages and in any database', async (t) => {
  const cases: [ListOptions, string[]][] = [
    [{}, KEYS],
    [{ prefix: 'a' }, KEYS.slice(1, 6)],
    [{ prefix: 'é' }, ['\xc3\xa9']],
    [{ prefix: Uint8Array.of(0xff) }, KEYS.slice(8)],
    [{ from: 'a/', to: 'b' }, KEYS.slice(3, 6)],
    [{ from: 'b' }, KEYS.slice(6)],
    [{ prefix: 'a', from: '', to: 'a/' }, ['a', 'a\0']],
    [{ from: 'b', to: 'a' }, []],
    [{ to: '' }, []],
  ];
  for (const client of [kv, inThree]) {
    for (const [range, keys] of cases) {
      const forward = await listed(client, { ...range, pageSize: 3 });
      const backward = await listed(client, { ...range, pageSize: 1, reverse: true });
      const count = await cluster.until(client.count(range));
      t.strictSame([forward, backward.reverse(), count], [keys, keys, keys.length], JSON.stringify(range));
    }
    t.strictSame(await listed(client, { after: 'a', limit: 3, pageSize: 2 }), KEYS.slice(2, 5));
    t.strictSame(await listed(client, { after: 'a\0', reverse: true }), ['a', '\0']);
    t.strictSame(await listed(client, { after: 'a', from: 'b' }), KEYS.slice(6));
    t.strictSame(await listed(client, { after: 'b', to: 'a', reverse: true }), ['\0']);
    t.strictSame(await listed(client, { after: 'z'.repeat(8192) }), KEYS.slice(7));
  }
});

t.test('a small listing takes one request, and each iteration starts anew', async (t) => {
  const requests = t.capture(ListingSession.prototype, 'list', ListingSession.prototype.list);
  const listing = kv.list({ limit: 2 });
  for (const each of [listing, listing, kv.list({ prefix: 'a/' })])
    t.strictSame([(await cluster.until(each.toArray())).length, requests().length], [2, 1]);
});

t.test('entries have their database, version, expiry, type and, on request, value', async (t) => {
  const client = await connected(cluster, 'four', { db: 4 });
  const expiresAtMs = Math.floor(cluster.clock.wallMs()) + 3_600_000;
  const version = await cluster.until(client.set('a', '', { expiresAtMs }));
  await cluster.until(client.command('hset', 'b', 'name', 'Ada'));
  const read = async (options: ListOptions) => cluster.until(client.list(options).toArray());
  const [a, b] = await read({ values: true, anyType: true });
  t.strictSame(
    [a!.db, a!.keyText, a!.valueText, a!.version, a!.expiresAtMs],
    [4, 'a', '', version, expiresAtMs],
  );
  t.equal(JSON.stringify(b!.contents), '{"type":"hash","value":{"name":"Ada"}}');
  t.equal(b!.expiresAtMs, null);
  t.strictSame(
    (await read({})).map(({ type, value }) => [type, value]),
    [
      ['string', undefined],
      ['hash', undefined],
    ],
  );
  await t.rejects(read({ values: true }), { code: 'WRONG_TYPE', message: /list with { anyType: true }/ });
});

t.test('invalid options are rejected', async (t) => {
  const cases: [unknown, RegExp][] = [
    ['user:', /options must be an object/],
    [null, /options must be an object/],
    [{ limit: 0 }, /limit must be/],
    [{ reverse: 1 }, /reverse must be/],
    [{ from: 7 }, /must be a string or a Uint8Array/],
    [{ to: 'x'.repeat(8193) }, /^TOO_LARGE/],
    [{ start: 'a' }, /did you mean from/],
    [{ allDatabases: true }, /unknown option/],
  ];
  for (const [options, error] of cases)
    t.matchStrict(await outcome(cluster, kv.list(options as never).toArray()), error);
  await t.rejects(kv.count({ after: 'a' } as never), /unknown option "after"/);
  await t.rejects(kv.scan({ limit: 1 } as never).next(), /unknown option "limit"/);
});

t.test('a node rejects a malformed LIST', async (t) => {
  const client = cluster.client('a');
  for (const fields of [
    { limit: 0 },
    { limit: 10_001 },
    { returns: 'all' },
    { to: 'text' },
    { reverse: 1 },
    { cursor: new Uint8Array(9000) },
  ])
    t.equal(
      brief(await cluster.until(client.call(LIST, { limit: 1, returns: 'keys', ...fields }))),
      'BAD_REQUEST!',
    );
});

t.test('the signal ends a listing between pages, and a count', async (t) => {
  const controller = new AbortController();
  const { signal } = controller;
  const iterate = async () => {
    for await (const _ of kv.list({ signal, pageSize: 1 })) controller.abort();
  };
  t.matchStrict(await outcome(cluster, iterate()), /^ABORTED/);
  t.matchStrict(await outcome(cluster, kv.count({ signal })), /^ABORTED/);
});

t.test('a listing continues while each node fails in turn', async (t) => {
  const entries = kv.list({ pageSize: 1 })[Symbol.asyncIterator]();
  const next = async () => latin1((await cluster.until(entries.next())).value.key);
  const seen = [await next()];
  for (const name of cluster.names) {
    cluster.crash(name);
    seen.push(await next(), await next(), await next());
    await cluster.restart(name);
    await cluster.settled();
  }
  t.strictSame(seen, KEYS);
});
