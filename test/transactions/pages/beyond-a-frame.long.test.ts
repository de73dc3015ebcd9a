/** A collection that fits in neither a frame nor a transaction record. */
import t from 'tap';
import { SCAN } from '../../../src/wire/message-type.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { first, numbers, pagedCluster } from './rig.ts';

const { cluster, a, b, newKey, library, trafficOf } = await pagedCluster(2048);
const [http, client, key] = [new HttpRig(cluster), library(), await newKey()];
for (const i of numbers(18))
  await b.run('HSET', key, ...numbers(100).flatMap((j) => [`${i}.${j}`, 'v'.repeat(10_000)]));

t.test('whole reads report its size, and load nothing', async (t) => {
  const options = { values: true, anyType: true } as const;
  const omitted = { keyText: key, type: 'hash', isTooLarge: true, collection: undefined };
  const sent = await trafficOf(async () => {
    await t.rejects(client.getAny(key), { code: 'TOO_LARGE' });
    await t.rejects(first(client.scan({ values: true })), { code: 'WRONG_TYPE' });
    t.matchStrict(await first(client.scan(options)), omitted);
    t.matchStrict(await first(client.list(options)), omitted);
    t.matchStrict(await first(client.watch(key)), omitted);
    t.matchStrict(await cluster.client('a').call(SCAN, options), { code: 'TOO_LARGE' }, 'an older client');
    t.equal(await a.ask('OBJECT', 'ENCODING', key), '"hashtable"');
    t.equal(await a.ask('MGET', key), '[$-1]');
  });
  t.ok(sent < 200_000, `${sent} bytes`);
});

t.test('so does HTTP', async (t) => {
  const omitted = /"type":"hash","isTooLarge":true/;
  t.matchStrict((await http.ask(`GET /v1/kv/${key}`)).text, /TOO_LARGE/);
  t.matchStrict((await http.ask(`GET /get?key=${key}`)).text, /holds a hash, not a string/);
  for (const path of ['kv', 'keys'])
    t.matchStrict((await http.ask(`GET /v1/${path}?values=true`)).text, omitted);
  const firstEvent = async () => {
    const { body } = await http.gateway('a').onRequest({
      method: 'GET',
      target: `/v1/watch?key=${key}`,
      headers: { host: '127.0.0.1:8400' },
      remote: '127.0.0.1:50000',
      client: new TestHttpClient(),
      readBody: async () => new Uint8Array(0),
    });
    for await (const chunk of body) if (String(chunk).includes('data:')) return String(chunk);
    return '';
  };
  t.matchStrict(await cluster.until(firstEvent()), omitted);
});

t.test('a transaction pays only for the pages that it touches', async (t) => {
  const source = `redis.call('SET', KEYS[2], 1) return redis.call('HSET', KEYS[1], 'new', 1)`;
  const sent = await trafficOf(async () => t.equal(await a.ask('EVAL', source, '2', key, 'other'), ':1'));
  t.ok(sent < 200_000, `${sent} bytes`);
});

t.test('it can be renamed, and read whole once it has shrunk', async (t) => {
  t.equal(await a.run('RENAME', key, 'renamed'), '+OK');
  await b.run('HDEL', 'renamed', ...numbers(7).flatMap((i) => numbers(100).map((j) => `${i}.${j}`)));
  t.equal((await cluster.until(client.getAny('renamed')))?.collection?.size, 1101);
});
