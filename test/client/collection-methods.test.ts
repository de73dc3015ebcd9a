/** Unusual and invalid arguments of the methods on collections, alone and in a transaction. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import type { Methods } from './collection-cases.ts';
import { connected, outcome } from './on-cluster.ts';

type Calls = (c: Methods) => Promise<unknown>;

const cluster = await Cluster.formed({ nodes: ['a'] });
const kv = await connected(cluster);
const see = (promise: Promise<unknown>) => outcome(cluster, promise);
const BINARY = Uint8Array.of(0xff, 0, 13, 10, 0x80);

const MISTAKES: [Calls, RegExp][] = [
  [(c) => c.setAdd('text', 'a'), /^WRONG_TYPE: .*\[SADD "text"/],
  [(c) => c.listLength('infinite'), /^WRONG_TYPE: .*\[LLEN "infinite"/],
  [(c) => c.setUnion(['k', 'text']), /^WRONG_TYPE: /],
  [(c) => c.hashSet('text', 'f', 'v', { ttlMs: 1 }), /^WRONG_TYPE: /],
  [(c) => c.sortedSetIncrement('infinite', 'a', -Infinity), /^BAD_REQUEST: resulting score is not a number/],
  [(c) => c.sortedSetAdd('k', 'a', Number.NaN), /^BAD_REQUEST: a score must be a number, not NaN/],
  [(c) => c.sortedSetAdd('k', 'a', 'NX' as never), /^BAD_REQUEST: a score must be a number/],
  [(c) => c.sortedSetAdd('k', 'a', 1, { if: 'INCR' as never }), /^BAD_REQUEST: if must be one of/],
  [(c) => c.sortedSetDeleteByScore('k', { max: 1 } as never), /^BAD_REQUEST: a bound must be/],
  [(c) => c.sortedSetDeleteByScore('k', { lt: undefined } as never), /^BAD_REQUEST: lt must be a number/],
  [(c) => c.sortedSetDeleteByScore('k', 5 as never), /^BAD_REQUEST: a range of scores/],
  [(c) => c.sortedSetCount('k', { gt: 1, gte: 1 }), /^BAD_REQUEST: specify at most one/],
  [(c) => c.sortedSetRange('k', 0, 1, { limit: 1 } as never), /^BAD_REQUEST: unknown option "limit"/],
  [(c) => c.sortedSetDeleteRange('k', 0, 1, { reverse: true } as never), /^BAD_REQUEST: unknown option/],
  [(c) => c.setSample('k', -1), /^BAD_REQUEST: count must be/],
  [(c) => c.setAdd('k', null as never), /^BAD_REQUEST: expected an array/],
  [(c) => c.setAdd(7 as never, []), /^BAD_REQUEST: a key must be/],
  [(c) => c.setAdd('', 'a'), /^BAD_REQUEST: a key must be/],
  [(c) => c.setUnion('key' as never), /^BAD_REQUEST: expected an array/],
  [(c) => c.listPop('k', null as never), /^BAD_REQUEST: options must be an object/],
  [(c) => c.listPop('k', { end: 'top' as never }), /^BAD_REQUEST: the end of a list/],
  [(c) => c.listSet('k', 0, 'a'), /^BAD_REQUEST: no such key/],
  [(c) => c.hashSet('k', 'f', 'v', { ttl: 1 } as never), /^BAD_REQUEST: .*did you mean ttlMs/],
  [(c) => c.hashSet('k', 'f', 'v', { ttlMs: 0 }), /^BAD_REQUEST: ttlMs must be/],
  [(c) => c.hashSet('k', {}, { ttlMs: 1 }), /^BAD_REQUEST: a write with an expiry needs/],
  [(c) => c.listPush('k', [], { ttlMs: 1 }), /^BAD_REQUEST: a write with an expiry needs/],
  [(c) => c.hashExpire('k', 'f', 5 as never), /^BAD_REQUEST: specify when the fields expire/],
  [(c) => c.hashSetExpiring('k', { f: 1 }, null as never), /^BAD_REQUEST: specify when the fields expire/],
  [(c) => c.hashSetExpiring('k', { f: 1 }, { ttlMs: 1, keepExpiry: true }), /^BAD_REQUEST: .*not both/],
  [(c) => c.hashSetExpiring('k', { f: 1 }, { ttlMs: 1, if: 'NX' as never }), /^BAD_REQUEST: if must be/],
  [(c) => c.hashGetAndExpire('k', 'f', { ttlMs: 1, if: 'GT' } as never), /^BAD_REQUEST: unknown option/],
  [(c) => c.command('SADD'), /^BAD_REQUEST: wrong number of arguments/],
  [(c) => c.command('ZUNION', 3, 'a'), /^BAD_REQUEST: syntax error/],
  [(c) => c.listPush('k', Array(1_000_001).fill('')), /^TOO_LARGE: the command has 1000002 arguments/],
  [(c) => c.listPush('k', new Uint8Array(2 ** 24)), /^TOO_LARGE: /],
];

const WAYS = {
  alone: (calls: Calls) => see(calls(kv)),
  'in a transaction': (calls: Calls) => see(kv.transaction(calls)),
};

for (const [way, run] of Object.entries(WAYS)) {
  const [h, s, z, l] = [`h ${way}`, `s ${way}`, `z ${way}`, `l ${way}`];

  t.test(`${way}: binary elements, extreme scores and reserved names are kept`, async (t) => {
    const fields = JSON.parse('{"__proto__":"x","constructor":"y","then":"z"}');
    const seen = await run(async (c) => {
      await c.hashSet(h, fields);
      await c.setAdd(s, [BINARY, '']);
      await c.sortedSetAdd(z, BINARY, Number.MIN_VALUE);
      await c.sortedSetAdd(z, { ['__proto__']: Number.MAX_VALUE });
      await c.listPush(l, BINARY);
      return {
        hash: Object.entries(await c.hashGetAll(h)),
        set: await c.setMembersBuffers(s),
        lowest: await c.sortedSetPopBuffer(z),
        highest: await c.sortedSetPop(z),
        list: await c.listPopBuffer(l),
      };
    });
    t.strictSame(seen, {
      hash: Object.entries(fields),
      set: [new Uint8Array(0), BINARY],
      lowest: [BINARY, Number.MIN_VALUE],
      highest: ['__proto__', Number.MAX_VALUE],
      list: BINARY,
    });
  });

  longTest(`${way}: a command takes more elements than a function call can`, async (t) => {
    t.equal(await run((c) => c.listPush(l, Array(150_000).fill(BINARY))), 150_000);
  });

  t.test(`${way}: an expiry is set even if no element changes, and kept by other writes`, async (t) => {
    const key = `session ${way}`;
    const minutes = async () => Math.round(Number(await see(kv.ttl(key))) / 60_000);
    t.strictSame([await run((c) => c.hashSet(key, 'a', 1, { ttlMs: 600_000 })), await minutes()], [1, 10]);
    t.strictSame([await run((c) => c.hashSet(key, 'b', 1)), await minutes()], [1, 10]);
    t.equal(await run((c) => c.hashSet(key, { a: 1 }, { ttlMs: 500 })), 0);
    t.equal(await run((c) => c.setAdd(s, '', { ttlMs: 500 })), 0);
    await cluster.run(600);
    t.strictSame(await run(async (c) => [await c.hashGetAll(key), await c.setLength(s)]), [{}, 0]);
  });

  t.test(`${way}: the TTL of a field affects neither the key nor other fields`, async (t) => {
    const key = `online ${way}`;
    const results = await run(async (c) => [
      await c.hashSetExpiring(key, { a: 1, b: 1, c: 1, d: 1 }, { ttlMs: 500 }),
      await c.hashSetExpiring(key, { a: 2 }, { keepExpiry: true, if: 'present' }),
      await c.hashPersist(key, ['b', 'q']),
      await c.hashExpire(key, ['b', 'c'], { ttlMs: 600_000, if: 'XX' }),
      await c.hashGetAndExpire(key, 'd', { ttlMs: 120_000 }),
    ]);
    t.strictSame(results, [true, true, 1, 1, '1']);
    await cluster.run(600);
    const ttls = (await run((c) => c.hashTtlMany(key, [...'abcd']))) as (number | null)[];
    t.strictSame(
      ttls.map((ms) => ms && Math.round(ms / 60_000)),
      [null, Infinity, 10, 2],
    );
    t.equal(await see(kv.ttl(key)), Infinity);
  });

  t.test(`${way}: mistakes fail definitely, and name the cause`, async (t) => {
    await see(Promise.all([kv.set('text', 'v'), kv.sortedSetAdd('infinite', 'a', Infinity)]));
    for (const [call, error] of MISTAKES) t.matchStrict(await run(call), error, String(call));
    t.strictSame([await see(kv.exists('k')), await see(kv.ttl('text'))], [false, Infinity]);
  });
}
