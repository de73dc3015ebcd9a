/** Random commands on collections that span several pages. Some have a wrong key or a wrong argument. */
import type { Random } from '../../../../src/ports/random.ts';
import { oneIn, pick } from '../random-words.ts';
import type { Words } from './pair.ts';

const MEMBERS = 500;
const KEYS: Readonly<Record<string, readonly string[]>> = {
  H: ['h1', 'h2'],
  S: ['s1', 's2', 's3'],
  Z: ['z1', 'z2', 'z3'],
  L: ['l1', 'l2'],
};
export const ALL_KEYS = [...Object.values(KEYS).flat(), 'absent', 'lex'];

/** A word of {@link PLACEHOLDERS} stands for a random argument, `a|b` for a choice, `?a_b` for an optional part, and `*a_b` for a repeated one. */
const TEMPLATES = `
  hset H *m_v, hmset H *m_v, hsetnx H m v, hget H m, hmget H *m, hgetall H, hkeys H, hvals H, hlen H, hexists H m, hstrlen H m, hdel H *m
  hincrby H m i, hrandfield H i ?withvalues, hscan H 0 count 9999 ?match_p
  sadd S *m, srem S *m, scard S, sismember S m, smismember S *m, smembers S, srandmember S ?i, sscan S 0 count 9999 ?match_p, smove S S m
  sinter S S ?S, sunion S S ?S, sdiff S S ?S, sinterstore S S S, sunionstore S S S, sdiffstore S S S, sintercard 2 S S ?limit_n
  zadd Z *f_m, zadd Z ?nx|xx ?gt|lt ?ch *f_m, zadd Z ?nx|xx|gt|lt incr f m, zincrby Z f m, zrem Z *m, zcard Z, zscore Z m, zmscore Z *m, zrank Z m
  zrevrank Z m, zpopmin Z ?n, zpopmax Z ?n, zmpop 2 Z Z min|max ?count_n, zrandmember Z i ?withscores, zscan Z 0 count 9999 ?match_p
  zrange Z i i ?rev ?withscores, zrange Z b b byscore ?rev ?limit_n_i ?withscores, zrevrange Z i i ?withscores, zrangebyscore Z b b ?limit_n_i
  zrevrangebyscore Z b b ?withscores ?limit_n_i, zrangestore Z Z i i ?rev, zcount Z b b, zremrangebyrank Z i i, zremrangebyscore Z b b
  zunion 2 Z Z|S ?weights_w_w ?aggregate_min|max|sum withscores, zinter 3 Z Z|S Z ?weights_w_w_w ?aggregate_min|max withscores
  zdiff 3 Z Z|S Z ?withscores, zunionstore Z 2 Z Z|S ?weights_w_w, zinterstore Z 2 Z Z|S ?aggregate_min|max, zdiffstore Z 2 Z Z|S
  zintercard 2 Z Z|S ?limit_n
  lpush L *e, rpush L *e, lpushx L *e, rpushx L *e, lpop L ?n, rpop L ?n, llen L, lindex L i, lrange L i i, lset L i e, linsert L before|after e e
  lpos L e ?rank_i ?count_n ?maxlen_n, lrem L i|0 e, ltrim L n i, lmove L L left|right left|right, rpoplpush L L, lmpop 2 L L left|right ?count_n
  copy H H replace, rename S S, copy Z Z replace, rename L L`;

/** A wrong argument could make their replies differ by design; see `differences.ts`. A timeout of 0 would never end. */
const EXACT_TEMPLATES = `
  hincrbyfloat H f1|f2 0.25|-1.5|3, spop S 0|9999, zadd lex *0_m, zrangebylex lex x x ?limit_n_i, zrevrangebylex lex x x ?limit_n_i
  zlexcount lex x x, zremrangebylex lex x x, zrange lex x x bylex ?rev
  blpop L L 0.001, brpop L 0.001, blmove L L left|right left|right 0.001, brpoplpush L L 0.001, blmpop 0.001 2 L L left|right ?count_n
  bzpopmin Z Z 0.001, bzpopmax Z 0.001, bzmpop 0.001 2 Z Z min|max ?count_n`;

const GEO_TEMPLATES = `
  geoadd geo ?ch *o_o_m, geoadd geo nx|xx ?ch *o_o_m, geodist geo m m ?km, geohash geo *m, geopos geo *m
  geosearch geo fromlonlat o o bybox n 99 mi ?asc, geosearchstore near geo frommember m byradius n km, zrange near 0 -1
  georadius_ro geo o o n km ?withdist, georadiusbymember_ro geo m 99 km ?count_n`;

/** On collections that Redis keeps in a compact form: at most 100 short fields, and sets of integers. */
const SMALL_TEMPLATES = `
  hset H *k_k, hset H *k_k, hmset H *k_k, hsetnx H k k, hincrby H k 1, hincrbyfloat H k 1, hdel H *k, hgetall H, hkeys H, hvals H
  hscan H 0 ?count_1 ?match_p, hrandfield H 9999 ?withvalues, copy H H replace, rename H H
  sadd S *d, sadd S *d, srem S *d, smove S S d, smembers S, sscan S 0 ?count_1, srandmember S 9999, sinter S S, sunion S S, sdiff S S
  sunionstore S S S, sort S by nosort ?desc ?limit_n_n, zadd Z *f_k, zrem Z *k, zscan Z 0, zrandmember Z 9999 ?withscores`;

const FILLING = ['hset H *m_v', 'sadd S *m', 'zadd Z *f_m', 'zadd lex *0_m', 'rpush L *e'];
const JUNK = ['junk', '0', '-1', '1.5', 'nx', 'count', 'limit', 'withscores', 'left', '(1', 'nan'];

export type Placeholders = Readonly<Record<string, (random: Random) => string>>;

const PLACEHOLDERS: Placeholders = {
  m: member,
  v: (random) => (oneIn(random, 2) ? String(random.below(100)) : member(random)),
  e: (random) => (oneIn(random, 2) ? 'same' : oneIn(random, 2) ? `e${random.below(20)}` : member(random)),
  i: (random) => String(random.below(2) === 0 ? random.below(7) - 3 : random.below(600) - 300),
  n: (random) => String(random.below(oneIn(random, 3) ? 200 : 5)),
  f: score,
  o: (random) => String(random.below(400_000) / 100_000 - 2),
  w: (random) => pick(random, ['1', '2', '-1', '0.5', '0']),
  b: (random) => pick(random, ['', '(']) + score(random),
  x: (random) => (oneIn(random, 8) ? pick(random, ['-', '+']) : pick(random, ['[', '(']) + member(random)),
  p: (random) => pick(random, ['m1*', '*7', 'm?[0-4]', '*.*', '*']),
};

const [loose, exact] = [TEMPLATES, EXACT_TEMPLATES].map((text) => text.trim().split(/ *[,\n] */)) as [
  string[],
  string[],
];

export function randomCommand(random: Random): Words {
  if (oneIn(random, 6)) return expand(random, pick(random, FILLING), 400);
  if (random.below(loose.length + exact.length) < exact.length) return expand(random, pick(random, exact), 8);
  const words = expand(random, pick(random, loose), oneIn(random, 8) ? 400 : 4);
  // A scan must keep its COUNT.
  if (!oneIn(random, 8) || words.length < 3 || /scan/.test(words[0]!)) return words;
  const at = 2 + random.below(words.length - 2);
  const spoiled = words.with(at, pick(random, JUNK)).concat(oneIn(random, 3) ? [pick(random, JUNK)] : []);
  // In Redis 7.0, ZRANK takes no option.
  return /^z(rev)?rank$/.test(words[0]!) ? spoiled.slice(0, words.length) : spoiled;
}

export function randomSmallCommand(random: Random): Words {
  return expand(random, pick(random, SMALL_TEMPLATES.trim().split(/ *[,\n] */)), 12, {
    k: () => `${pick(random, ['m', ''])}${random.below(50)}`,
    d: () => String((random.below(60) - 30) ** 3),
  });
}

/** Each geospatial command three times, on keys of their own. */
export function geoCommands(random: Random): Words[] {
  return GEO_TEMPLATES.repeat(3)
    .trim()
    .split(/ *[,\n] */)
    .map((template) => expand(random, template, 300));
}

export function fillingCommands(random: Random): Words[] {
  return [...FILLING, ...FILLING, ...FILLING].map((template) => expand(random, template, 800));
}

export function expand(
  random: Random,
  template: string,
  repeatsMax: number,
  more: Placeholders = {},
): string[] {
  return template.split(' ').flatMap((part) => {
    const times = part[0] === '*' ? 1 + random.below(repeatsMax) : part[0] === '?' ? random.below(2) : 1;
    const tokens = part.replace(/^[*?]/, '').split(/_(?!ro$)/);
    return Array.from({ length: times }, () => tokens.map((token) => word(random, token, more))).flat();
  });
}

function word(random: Random, token: string, more: Placeholders): string {
  const choice = pick(random, token.split('|'));
  const keys = KEYS[choice];
  if (keys === undefined) return (more[choice] ?? PLACEHOLDERS[choice])?.(random) ?? choice;
  return oneIn(random, 40) ? 'absent' : pick(random, keys);
}

/** A few are long enough to split a page by its size, or to need a page of their own. */
function member(random: Random): string {
  const n = random.below(MEMBERS);
  if (n % 100 === 99) return `m${n}`.padEnd(n * 20, '.');
  return n % 50 === 0 ? `\xff\0${n}` : `m${n}`;
}

/** Exact in binary, so that the order of additions does not matter. */
function score(random: Random): string {
  return oneIn(random, 30) ? pick(random, ['inf', '-inf']) : String((random.below(200) - 50) / 4);
}
