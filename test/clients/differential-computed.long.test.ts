/** HyperLogLogs, geospatial searches, SORT and LCS get the same replies from Redis and from Quoral, and leave the same keys. */
import t, { type Test } from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { cases } from './differential/collections/cases.ts';
import { Pair, type Words, wordsOf } from './differential/collections/pair.ts';
import { expand, type Placeholders } from './differential/collections/random-commands.ts';
import { compareCases, dumpOf, SEEDS, startWithTinyPages } from './differential/collections/run.ts';
import { oneIn, pick } from './differential/random-words.ts';
import { show } from './resp-reply.ts';
import { startRedis } from './servers.ts';
import { itemsOf, textOf } from './suite/tables.ts';
import { testWith } from './tools.ts';

// Redis sorts texts by its locale, and Quoral by their bytes.
process.env.LC_ALL = 'C';

const header = (encoding: string) => `HYLL${encoding}${'\0'.repeat(10)}\x80`;
const DAMAGED = [
  'HYLL',
  header('\0'),
  header('\x01'),
  header('\x02'),
  `${header('\x01')}\x7f\xff\x80`,
  `${header('\x01')}\x80`,
];

/** PFCOUNT fills Redis's cached count, so a case deletes a key after counting it. */
const CASES = cases(`
  pfadd @x; pfadd @x; pfadd @x '' a; pfadd @x a, pfadd @t a, pfadd @h, pfcount @t, pfcount @l, pfcount @x, pfcount @x @y, pfcount @x @t
  pfcount @x @s, pfmerge @x, pfmerge @x @y, pfmerge @t, pfmerge @x @z, pfadd @x a b; expire @x 9999; pfadd @x c; pfadd @y d; pfmerge @x @y @x
  pfadd @x a b; pfcount @x @x; pfcount @x; del @x, pfadd @x a; setrange @x 8 \x07\0\0\0\0\0\0\0; pfcount @x; pfcount @x @y; pfadd @x b
  ${DAMAGED.map((value) => `set @x ${value}; pfcount @x; pfcount @y @x; pfmerge @y @x; pfmerge @x; pfadd @x a`).join(', ')}
  lcs @t @x, lcs @x @y idx, lcs @t @h x, lcs @t @t x, lcs @t @t len idx, lcs @t @t minmatchlen, lcs @t @t minmatchlen x, lcs @t @t
  sort @t, sort @h x, sort @e, sort @l, sort @l limit 0 0, sort @l limit 1, sort @l limit x 1, sort @l by, sort @x store @t, sort_ro @l store @x
  sort @l alpha store @l, sort @s by x desc store @h, sort @z by x by * desc, sort @l alpha store @x store @y, sort @lex by * get * get #
  sort @l alpha get store get #, rpush @x '' \t2 0x10 inf inf -inf 1e2 3\0x; sort @x, rpush @x 1e999; sort @x, rpush @x nan; sort @x
  rpush @x 1\t; sort @x, rpush @x t h l; sort @x by x get @* get @*->a get @*-> get @*->none; exists @t @h @l
  geoadd @p nx xx 1 1 a, geoadd @p ch ch ch, geoadd @p 1 1 a 1, geoadd @t 181 0 a, geoadd @p 0 86 a, geoadd @p -inf 0 a, geoadd @p x 0 a
  geoadd @x xx 1 1 a, geoadd @x 180 85.05112878 a -180 -85.05112878 b 0 0 c; geopos @x a b c; geohash @x a b c; geodist @x a c
  geodist @p a b x, geodist @p a b m m, geodist @p a a FT, geodist @x a b, geopos @p, geohash @x, geopos @z2 b c e
  georadius @t x 0 1 m, georadius @x 0 0 x m, georadius @p 0 0 -1 m, georadius @p 0 0 1 x, georadius @p 0 0 inf m asc, georadius @p 0 0 1 m any
  georadius @p 0 0 1 m count 0, georadius @p 0 0 1 m count x, georadius @p 0 0 1 m store, georadius @p 0 0 1 m store @x withhash
  georadius @x 0 0 1 m store @t, georadius @p 14 38 200 km store @p, georadius @p 14 38 200 km storedist @x store @y, georadius_ro @p 0 0 1 m store @x
  georadiusbymember @x a x x, georadiusbymember @x a 1 m store @t, georadiusbymember @p none x m, georadiusbymember @p a 0 m withdist
  georadiusbymember @p a 200 km storedist @x; zcount @x 166.27415 166.27416; del @x, georadius @p 0 0 1 m frommember a
  geosearch @p frommember a fromlonlat 0 0, geosearch @p byradius 1 m bybox 1 1 m, geosearch @p byradius 1 m asc asc, geosearch @p fromlonlat 0 0 asc asc
  geosearch @p frommember a bybox x 1 m, geosearch @p frommember a bybox 1 x m, geosearch @p frommember a bybox 1 -1 m, geosearch @x frommember a byradius 1 m
  geosearch @p frommember a byradius 1 m storedist, geosearchstore @x @p frommember a byradius 1 m withdist
  geosearchstore @x @p frommember a byradius 1 m store @y, geosearchstore @t @p frommember a byradius 1 m storedist
  command getkeys sort @x by store get store store @y, command getkeys sort @x store @y store @w, command getkeys sort_ro @x by y
  command getkeys georadiusbymember @x store 1 m count 1 storedist @y, command getkeys pfmerge @x @y, command getkeys lcs @x @y len`);

const EXTRAS = '?withdist ?withhash ?withcoord';
const SEARCHES = cases(`
  geosearch places fromlonlat lon lat byradius far km|mi|ft ?asc|desc ${EXTRAS}, geosearch places frommember id bybox far far km ?desc ?count_n
  georadius places lon lat far km count n any ?asc ${EXTRAS}, georadiusbymember places id far km count 3 store found, zrange found 0 -1
  geosearch places fromlonlat lon lat bybox far far km, geodist places id id mi|ft, geohash places *id`);
const SORTS = cases(`
  sort list|set|zset ?by_w:*|h:*->field ?desc ?limit_i_i ?get_# ?get_w:*|h:*->field ?store_found, lrange found 0 -1, sort_ro list|set|zset alpha ?desc ?limit_n_i
  sort list|set|zset by nosort ?desc ?limit_i_i ?get_h:*->field, sort list by w:* alpha ?desc get w:*`);

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

await testWith(t, ['redis-server'], 'computed results are those of Redis', async (t) => {
  const [redis, node] = await Promise.all([startRedis(t), startWithTinyPages(t)]);
  const open = (t: Test, protocol: 2 | 3 = 3) =>
    Pair.open(t, redis.addresses[0]!, node.addresses[0]!, protocol);
  const compare = async (t: Test, pair: Pair, commands: readonly Words[]) =>
    t.strictSame((await pair.differences(pair.stepsOf(commands, 'plain'))).slice(0, 3), []);
  const random = new SeededRandom(SEEDS[0]!);
  const fraction = () => random.u32() / 2 ** 32;
  /** Many are near 0 or near the edge of the map. */
  const degrees = (max: number) => () =>
    String(max * pick(random, [1, -1]) * pick(random, [fraction(), fraction() / 1000, 1 - fraction() / 100]));
  const placeholders: Placeholders = {
    id: () => String(random.below(400)),
    lon: degrees(180),
    lat: degrees(85),
    far: () => String(30_000 ** fraction()),
    bytes: () => String.fromCharCode(...times(random.below(26), () => random.below(256))),
    text: () => times(random.below(150), () => pick(random, ['a', 'b', 'c', '\xff'])).join(''),
  };
  const made = (template: string, repeatsMax = 3) => expand(random, template, repeatsMax, placeholders);

  await t.test('options and errors', async (t) => {
    await compareCases(t, await open(t, 2), CASES, 'plain');
    await compareCases(t, await open(t), CASES, 'multi');
    await compareCases(
      t,
      await open(t),
      CASES.filter((text) => !text.startsWith('command')),
      'script',
    );
  });

  await t.test('arities, flags and categories', async (t) => {
    const pair = await open(t);
    const [theirs, ours] = await Promise.all(
      [pair.redis, pair.quoral].map(async (client) => {
        const geo = itemsOf(await client.command('ACL', 'CAT', 'geo'))
          .map(textOf)
          .sort();
        const infos = await client.command(
          ...wordsOf('command info pfadd pfcount pfmerge lcs sort sort_ro'),
          ...geo,
        );
        return itemsOf(infos).map((info) => itemsOf(info).slice(0, 7).map(show).join(' '));
      }),
    );
    t.strictSame(ours, theirs);
  });

  await t.test('HyperLogLogs have the same bytes and counts, from sparse to dense', async (t) => {
    const rounds = times(150, (i) => [
      made('pfadd one|two *bytes', i < 130 ? 80 : 3000),
      ...cases('pfmerge both one two, pfcount one none, pfcount one two').map(wordsOf),
      dumpOf(['one', 'two', 'both']).words,
      ...(oneIn(random, 4) ? cases('pfcount both, del both').map(wordsOf) : []),
    ]);
    await compare(t, await open(t), rounds.flat());
  });

  await t.test('random searches', async (t) => {
    const places = ['geoadd', 'places', ...times(400, (i) => made(`lon lat ${i}`)).flat()];
    await compare(t, await open(t), [places, ...times(1200, () => made(pick(random, SEARCHES)))]);
  });

  await t.test('random sorts', async (t) => {
    const filling = times(30, (i) =>
      cases(`rpush list ${i}|7, sadd set ${i}, zadd zset f ${i}, set w:${i}|w:x f, hset h:${i} field|g i`),
    );
    const sorts = times(200, () => pick(random, SORTS));
    await compare(
      t,
      await open(t),
      [...filling.flat(), ...sorts].map((template) => made(template)),
    );
  });

  await t.test('random subsequences', async (t) => {
    const round = cases(
      'mset one text two text|text|bytes, lcs one two ?len, lcs two one idx ?minmatchlen_i ?withmatchlen',
    );
    await compare(t, await open(t), times(100, () => round.map((template) => made(template))).flat());
  });
});
