/** The library @upstash/redis, which reaches Redis commands over HTTP, against a cluster. */
import { Redis } from '@upstash/redis';
import t from 'tap';
import { formHttpCluster } from '../process/http-cluster.ts';

t.test('@upstash/redis', async (t) => {
  const { cluster, urls } = await formHttpCluster(t);
  const [first, second] = urls.map(
    (url) => new Redis({ url: `${url}/redis`, token: 'any', enableTelemetry: false }),
  ) as [Redis, Redis];

  t.equal(await first.set('session', { user: 7, name: 'é' }, { ex: 3600 }), 'OK');
  t.strictSame(await second.get('session'), { user: 7, name: 'é' });
  const ttl = await second.ttl('session');
  t.ok(ttl > 3000 && ttl <= 3600, `${ttl} s are left`);
  t.equal(await first.get('nothing'), null);
  t.equal(await first.set('session', 'x', { nx: true }), null);
  t.strictSame(await Promise.all([1, 2, 3].map(() => first.incr('visits'))), [1, 2, 3]);
  t.strictSame(await second.mget('visits', 'nothing'), [3, null]);
  const replies = await first.pipeline().set('a', 1).incrby('a', 41).get('a').del('a').exec();
  t.strictSame(replies, ['OK', 42, 42, 1]);
  t.strictSame(await second.multi().set('m', 1).incr('m').get('m').exec(), ['OK', 2, 2]);
  t.strictSame(await first.multi().incr('m').get('visits').exec(), [3, 3]);
  t.equal(await first.del('m'), 1);
  const [, keys] = await second.scan(0, { match: 'vis*', count: 1000 });
  t.strictSame(keys, ['visits']);
  await t.rejects(first.lpush('visits', 1), { message: /WRONGTYPE/ });
  await first.mset({ ok: 'OK', big: '9007199254740992' });
  const base64 = new Redis({
    url: `${urls[1]}/redis`,
    token: 'any',
    enableTelemetry: false,
    responseEncoding: 'base64',
  });
  t.strictSame(await base64.mget('ok'), ['OK']);
  t.equal(await base64.incr('big'), '9007199254740993');

  for (const [prefix, redis] of Object.entries({
    plain: new Redis({
      url: `${urls[0]}/redis`,
      token: 'any',
      enableTelemetry: false,
      responseEncoding: false,
    }),
    base64,
  })) {
    const [h, s, z, l] = [`${prefix}:h`, `${prefix}:s`, `${prefix}:z`, `${prefix}:l`];
    t.equal(await redis.hset(h, { name: 'é', profile: { age: 36 } }), 2);
    t.strictSame(await redis.hgetall(h), { name: 'é', profile: { age: 36 } });
    t.strictSame(await redis.hmget(h, 'name', 'none'), { name: 'é', none: null });
    t.strictSame([await redis.hgetall('nothing'), await redis.hincrbyfloat(h, 'n', 1.5)], [null, 1.5]);
    t.strictSame([await redis.sadd(s, 'a', 'b'), await redis.smismember(s, ['a', 'c'])], [2, [1, 0]]);
    t.strictSame(await redis.sscan(s, 0), ['0', ['a', 'b']]);
    t.equal(await redis.zadd(z, { score: 1.5, member: 'a' }, { score: 2, member: 'b' }), 2);
    t.strictSame(await redis.zrange(z, 0, -1, { withScores: true }), ['a', 1.5, 'b', 2]);
    t.strictSame([await redis.zscore(z, 'a'), await redis.zpopmax(z)], [1.5, ['b', 2]]);
    const listed = await redis.multi().rpush(l, 'x', 'y').lpop(l, 1).lrange(l, 0, -1).type(l).exec();
    t.strictSame(listed, [2, ['x'], ['y'], 'list']);
    t.strictSame([await redis.lmpop(1, [l], 'LEFT'), await redis.lpop(l, 1)], [[l, ['y']], null]);
  }

  await cluster.kill('n3');
  t.equal(await first.incr('visits'), 4, 'a node less makes no difference');
});
