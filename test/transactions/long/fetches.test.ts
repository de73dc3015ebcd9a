/** How often a long run waits for pages. On a node that is no replica, each wait is a round trip. */
import t from 'tap';
import { PageFetcher } from '../../../src/replication/pages/fetcher.ts';
import { PAGE_CACHE_BYTES } from '../../../src/transactions/long/blocking-pages.ts';
import { Store } from '../../collections/long-commands.ts';
import { requestRig, times } from '../../pages/request-rig.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient } from '../../support/resp-client.ts';

const [SIZE, FEW] = [4000, 100];
/** The most levels of pages that a tree of that size has here. */
const LEVELS = 5;
/** What the worker asks for at once, with the page that it waits for. */
const FETCH_BYTES_MAX = 512 * 1024 + 4096;

/** Unrelated to the order of the argument. */
const scatter = (i: number) => Math.imul(i, 0x9e3779b1) >>> 12;
const name = (i: number) => `name:${String(i).padStart(9, '0')}`;
const id = (i: number) => `${i + 1}-1`;
/** Words for `count` of `size` elements, which are far apart and in no order. */
const some = (wordsOf: (i: number) => string, count = FEW, size = SIZE) =>
  times(count, (i) => wordsOf((i * 7919) % size)).join(' ');
const costOf = (store: Store, line: string) => store.costOf([line.split(' ')]);

t.test('a command fetches the pages of its elements together, level by level', async (t) => {
  const store = new Store(256);
  for (const key of ['hash', 'timed']) store.fill(['hset', key], SIZE, (i) => [name(i), 'value']);
  store.fill(['sadd', 'set'], SIZE, (i) => [name(i)]);
  store.fill(['sadd', 'few'], FEW, (i) => [name((i * SIZE) / FEW)]);
  store.fill(['zadd', 'zset'], SIZE, (i) => [`${scatter(i)}`, name(i)]);
  store.fill(['geoadd', 'geo'], SIZE, (i) => [`${(i % 64) / 10}`, `${i / 640}`, name(i)]);
  store.fill(['rpush', 'list'], SIZE, (i) => [name(i)]);
  store.apply([
    ['hpexpire', 'timed', '9000', 'fields', `${SIZE}`, ...times(SIZE, name)],
    ...times(SIZE, (i) => ['xadd', 'stream', id(i), 'field', 'value']),
    'xgroup|create stream group 0'.split(' '),
    'xreadgroup group group first streams stream >'.split(' '),
  ]);
  const names = some(name);
  /** With the number of times that each descends a tree. */
  const lines: [line: string, descents: number][] = [
    [`hmget hash ${names}`, 1],
    [`hset hash ${some((i) => `${name(i)} new`)}`, 1],
    [`hdel hash ${names}`, 1],
    [`hrandfield hash ${FEW}`, 1],
    ['hgetall hash', 1],
    ['hscan hash 0', 1],
    [`hpttl timed fields ${FEW} ${names}`, 2],
    [`hpexpire timed 5000 fields ${FEW} ${names}`, 3],
    [`hdel timed ${names}`, 3],
    [`smismember set ${names}`, 1],
    [`sadd set ${some((i) => `${name(i)}+`)}`, 1],
    [`srem set ${names}`, 1],
    [`spop set ${FEW}`, 1],
    ['sinter few set', 2],
    ['sdiff few set', 2],
    ['sunionstore new few set', 2],
    [`zmscore zset ${names}`, 1],
    [`zadd zset ${some((i) => `${scatter(i + SIZE)} ${name(i)}`)}`, 2],
    [`zrem zset ${names}`, 2],
    [`zpopmin zset ${FEW}`, 2],
    ['zremrangebyrank zset 1000 1300', 2],
    ['zrange zset 0 -1 rev', 1],
    ['zrangestore new zset 0 -1', 2],
    [`geopos geo ${names}`, 1],
    ['geosearch geo fromlonlat 3 3 byradius 200 km', 3],
    ['lrange list 0 -1', 1],
    ['lpos list none', 2],
    ['rpop list 2000', 1],
    ['copy list new', 1],
    ['xrange stream - +', 1],
    [`xdel stream ${some(id)}`, 1],
    [`xack stream group ${some(id)}`, 2],
    [`xclaim stream group second 0 ${some(id)}`, 3],
    ['xautoclaim stream group second 0 0 count 1000', 5],
  ];
  for (const [line, descents] of lines) {
    const { fetches } = costOf(store, line);
    t.ok(fetches.length <= descents * LEVELS, `${line.slice(0, 20)}: ${fetches.length} fetches`);
  }
});

t.test(
  'on a node that is no replica, HMGET takes as few fetches in a long script as in a short one',
  async (t) => {
    const fields = some((i) => `f${i}`, 400).split(' ');
    const fetches = t.capture(PageFetcher.prototype, 'fetchBatch', PageFetcher.prototype.fetchBatch);
    const fetchesWith = async (loopSteps: number): Promise<number> => {
      const { cluster, connect } = await requestRig(['a', 'b'], { replicas: 1, workLimits: { loopSteps } });
      await (await connect('a')).fill('hash', 1);
      const [replica, other] = cluster.storedBytes('a', 'hash') ? ['a', 'b'] : ['b', 'a'];
      await (await connect(replica)).fill('hash', SIZE);
      const client = await RespClient.connect(cluster, other);
      fetches();
      const script = "return #table.concat(redis.call('hmget', KEYS[1], unpack(ARGV)))";
      t.equal(await client.run('EVAL', script, '1', 'hash', ...fields), ':400');
      return fetches().length;
    };
    const [short, long] = [await fetchesWith(4_000_000), await fetchesWith(1)];
    t.ok(short > 0 && long <= short + 1, `${long} fetches against ${short}`);
  },
);

longTest(
  'a command on more pages than the worker keeps fetches them in large, bounded batches',
  async (t) => {
    const store = new Store();
    const size = Math.ceil((2.5 * PAGE_CACHE_BYTES) / 1500);
    const long = (i: number) => name(i).padEnd(1500, '.');
    store.fill(['hset', 'hash'], size, (i) => [name(i), long(i)]);
    store.fill(['rpush', 'list'], size, (i) => [i % 50 === 0 ? 'match' : long(i)]);
    // HMGET names each field twice, so it fetches the evicted leaves again.
    for (const [line, passes] of [
      [`hmget hash ${some(name, 2 * size, size)}`, 2],
      ['hgetall hash', 1],
      ['lrem list 0 match', 1],
    ] as const) {
      const { fetches } = costOf(store, line);
      const bytes = fetches.reduce((sum, each) => sum + each, 0);
      t.ok(fetches.length <= (passes * size) / 100, `${line.slice(0, 20)}: ${fetches.length} fetches`);
      t.ok(bytes <= 1.2 * passes * size * 1500, `${bytes} bytes in all`);
      t.ok(Math.max(...fetches) <= FETCH_BYTES_MAX, 'no fetch is larger than a batch');
    }
  },
);
