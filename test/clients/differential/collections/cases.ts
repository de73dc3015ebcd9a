/**
 * Commands with their options, their edge cases and their errors. A case is one or more commands, separated by `;`. It has
 * its own keys: `@name` starts with the contents in {@link FIXTURES}, or is absent. The keys are compared afterwards.
 */
import { REDIS_7_EXAMPLES } from '../../../support/collection-examples.ts';
import { STREAM_FIXTURES } from './stream-cases.ts';

const MAX = '9223372036854775807';
const MIN = '-9223372036854775808';

export const FIXTURES: Readonly<Record<string, string>> = {
  '@t': 'set @t 10',
  '@h': `hset @h a 1 b 2.5 c text max ${MAX} min ${MIN} \xff\0 \r\n`,
  '@s': 'sadd @s a b c d',
  '@s2': 'sadd @s2 c d e \xff',
  '@n': `sadd @n 10 9 -1 -20 100 0 ${MAX} ${MIN}`,
  '@n2': 'sadd @n2 100 -20 9 -3 11',
  '@z': 'zadd @z 1 a 2 b 2 c 3.5 d -inf low inf high',
  '@z2': 'zadd @z2 10 b 0.1 c -1 e -inf high',
  '@lex': "zadd @lex 0 '' 0 a 0 a\0 0 aa 0 b 0 c 0 \xff",
  '@l': 'rpush @l a b c a b a',
  '@l2': 'rpush @l2 x',
  '@p': 'geoadd @p 13.361389 38.115556 a 15.087269 37.502669 b 12.758489 38.788135 c -170 -80 far',
  ...STREAM_FIXTURES,
};

export const cases = (text: string): string[] => text.trim().split(/ *[,\n] */);

const HASHES = cases(`
  hset @h a 1 new 2 new 3, hset @h a 1 b, hset @t a 1 b, hmset @h a 1 b, hset @x '' '', hsetnx @h a 9, hsetnx @x a 9
  hget @h none, hget @h \xff\0, hmget @h a a none, hstrlen @h c, hstrlen @h none, hexists @h none, hdel @h a a none
  hdel @h a b c max min \xff\0, hincrby @h max 1, hincrby @h min -1, hincrby @h max ${MIN}, hincrby @h b 1, hincrby @h c x
  hincrby @t a x, hincrby @x a x, hincrby @h a +1, hincrby @h a 01, hincrby @h a -0, hincrby @h a 1.0, hincrby @h a ''
  hincrby @h new ${MAX}, hincrby @h new ${MAX}0, hincrbyfloat @h b -2.5, hincrbyfloat @h a 1e3, hincrbyfloat @h c 1
  hincrbyfloat @h a x, hincrbyfloat @t a x, hincrbyfloat @h a nan, hincrbyfloat @h a inf, hincrbyfloat @t a inf
  hincrbyfloat @x a -inf, hincrbyfloat @h a '', hincrbyfloat @h a .5, hincrbyfloat @h a 0x10, hincrbyfloat @h a \t1
  hset @h a inf; hincrbyfloat @h a 1, hset @h a ''; hincrby @h a 1; hincrbyfloat @h a 1
  hrandfield @h 0, hrandfield @h 3, hrandfield @h 99 withvalues, hrandfield @h -9 WITHVALUES, hrandfield @x 1, hrandfield @x -1 withvalues
  hrandfield @h x, hrandfield @t x, hrandfield @h 1 x, hrandfield @t 1 x, hrandfield @h 1 withvalues x, hrandfield @h withvalues
  hrandfield @h ${MIN}, hrandfield @h ${MAX}, hrandfield @h ${MAX} withvalues, hrandfield @h -${MAX} withvalues, hrandfield @x -${MAX}
  hrandfield @h 4611686018427387903 withvalues, hrandfield @h 4611686018427387904 withvalues
  hscan @h 0 match m*, hscan @h 0 MATCH [ab] COUNT 1, hscan @h 7, hscan @h -1, hscan @h '', hscan @h x, hscan @t x, hscan @x x
  hscan @h 18446744073709551615, hscan @h 18446744073709551616, hscan @h 0 count 0, hscan @h 0 count x, hscan @h 0 match
  hscan @h 0 type hash, hscan @x 0 nonsense, hscan @t 0 nonsense, hscan @h 0 match a match b, hscan @h 0 match ''`);

const SETS = cases(`
  sadd @s a e e, srem @s a a none, srem @s a b c d, sismember @s none, smismember @s a none a, spop @s 0, spop @s 4, spop @s ${MAX}
  spop @x, spop @x 0, spop @x 2, spop @s -1, spop @s x, spop @t x, spop @t 0, spop @s 1 2, spop @t 1 2, sadd @x a; spop @x
  srandmember @s 0, srandmember @s 2, srandmember @s 9, srandmember @s -9, srandmember @x 2, srandmember @x -2, srandmember @s x
  srandmember @t x, srandmember @t 0, srandmember @s 1 2, srandmember @s ${MIN}, srandmember @s ${MAX}
  sscan @s 0 match [a-c] count 100, sscan @s 0 count -1, smove @s @s2 a, smove @s @s2 c, smove @s @s2 none, smove @s @s a
  smove @s @s none, smove @s @t none, smove @x @t a, sadd @x a; smove @x @s a, sinter @s @s2, sinter @s @s, sinter @s @s2 @x
  sinter @x @t, sunion @s @s2 @x @s, sdiff @s @s2, sdiff @s2 @s @x, sdiff @s @s, sdiff @x @s, sdiff @x @t, sinterstore @s @s @s2
  sinterstore @t @s @x, sinterstore @s @x @t, sunionstore @h @s @s2, sunionstore @s @x, sdiffstore @s @s @s, sdiffstore @s2 @s @s2
  sintercard 2 @s @s2 limit 1, sintercard 2 @s @s2 LIMIT 0, sintercard 1 @s limit 9 limit 2, sintercard 0 @s, sintercard -1 @s
  sintercard x @s, sintercard 2 @s, sintercard ${MAX} @s, sintercard 1 @s @s2, sintercard 1 @s limit, sintercard 1 @t limit -1
  sintercard 1 @s limit x, sintercard 2 @x @t`);

/** The order of a set of integers. The count 9999 takes all members. */
export const INTEGER_SETS = cases(`
  smembers @n, sscan @n 0, sscan @n 0 match *1*, srandmember @n 9999, spop @n 9999, sinter @n @n2, sunion @n @n2, sdiff @n @n2
  sunionstore @x @n @n2; smembers @x, smove @n @n2 9; smembers @n2, sort @n by x, sort @n by x desc, sort_ro @n by x desc limit 1 3
  sort @n by x get #, sort @n by x store @x, sort @n by x desc limit 1 3 store @x, sort @n by none* alpha, sort @n by none* alpha desc`);

const SORTED_SETS = cases(`
  zadd @z nx 9 a 9 new, zadd @z xx 9 a 9 new, zadd @z xx ch 9 a 2 b 9 new, zadd @z gt ch 0 a 9 b 1 new, zadd @z LT CH 0 a 9 b 1 new
  zadd @x xx 1 a, zadd @x xx incr 1 a, zadd @z incr 2 a, zadd @z nx incr 2 a, zadd @z gt incr -1 a, zadd @z gt incr 0 a, zadd @z lt incr -1 new
  zadd @z incr -inf high, zadd @z nx incr -inf high, zadd @z ch 5 n 6 n 6 n, zadd @z nx xx 1 a, zadd @z gt lt 1 a, zadd @z nx gt 1 a
  zadd @z nx xx gt lt incr 1 a 2 b, zadd @z incr 1 a 2 b, zadd @z 1 a 2, zadd @z nx xx, zadd @z nx nx 1 n, zadd @z 1 n x m, zadd @t x a
  zadd @z 1 a nx 2, zadd @z nan a, zadd @z '' a, zadd @z \t1 a, zadd @z 1\t a, zadd @z 1e999 a, zadd @z 1e-999 a, zadd @z 0e999 a
  zadd @x 5e-324 a 1.7976931348623157e308 b 0.1 c 1e17 d 1e16 e 123456789012345678 f 1e-5 g .5 h 5. i +3 j 0x1F k -0x1f l -0 m
  zadd @x Infinity a -INF b +inf c, zadd @z infin a, zadd @z 1e a, zadd @z . a, zadd @z 0x a, zadd @z 0x${'f'.repeat(300)} a, zadd @z 1\0 a
  zincrby @z 0.1 a; zincrby @z 0.2 a, zincrby @z inf low, zincrby @z x a, zincrby @t x a, zincrby @z nx a, zincrby @x 1e308 a; zincrby @x 1e308 a
  zrem @z a a none, zrem @z a b c d low high, zscore @z high, zscore @z none, zmscore @z low none d, zrank @z c, zrank @z none, zrevrank @z c
  zpopmin @z 0, zpopmin @z 1, zpopmin @z 3, zpopmax @z 4, zpopmax @z ${MAX}, zpopmin @x 2, zpopmin @z -1, zpopmin @z x, zpopmin @t x
  zpopmin @t 0, zpopmax @z 1 2, zmpop 2 @x @z max count 2, zmpop 2 @z @t MIN COUNT 99, zmpop 2 @t @z min, zmpop 1 @x min, zmpop 0 @z min
  zmpop x @z min, zmpop 2 @z min, zmpop ${MAX} @z min, zmpop 1 @z left, zmpop 1 @z min count 0, zmpop 1 @z min count x, zmpop 1 @t min count
  zmpop 1 @z min count 1 count 2, zrandmember @z 0, zrandmember @z 2 withscores, zrandmember @z -9 withscores, zrandmember @z 99
  zrandmember @x 1 withscores, zrandmember @z 1 x, zrandmember @t x, zrandmember @z ${MIN}, zrandmember @z ${MAX} withscores
  zscan @z 0 match *h count 100, zscan @z2 0`);

const RANGES = cases(`
  zrange @z 0 -1 withscores, zrange @z -2 99, zrange @z -99 1, zrange @z 3 1, zrange @z 9 99, zrange @z 0 -99, zrange @z ${MIN} ${MAX}
  zrange @z 1 2 rev WITHSCORES, zrange @z 9 1 rev, zrange @z x 1, zrange @t 0 x, zrange @z 0 1 limit 0 1, zrange @z 0 1 limit 1 -1
  zrange @z (1 3.5 byscore withscores, zrange @z +inf (1 byscore rev limit 1 2, zrange @z -inf inf byscore limit -1 2
  zrange @z -inf inf byscore limit 2 -5, zrange @z -inf inf byscore limit 0 0, zrange @z -inf inf byscore limit 99 1
  zrange @z -inf inf byscore limit ${MAX} ${MAX}, zrange @z x 1 byscore limit x 1, zrange @z 0 1 byscore limit 1, zrange @z 0 1 byscore bylex
  zrange @z 0 1 rev rev, zrange @z 0 1 withscores withscores, zrange @lex - + bylex withscores, zrange @lex [b - bylex rev limit 1 2
  zrange @z x y nonsense, zrevrange @z 0 2 withscores, zrevrange @z 0 1 rev, zrevrange @z 0 1 byscore, zrevrange @z 0 1 limit 0 1
  zrangebyscore @z (-inf (inf, zrangebyscore @z -inf -inf, zrangebyscore @z inf inf, zrangebyscore @z 2 2, zrangebyscore @z (2 2
  zrangebyscore @z 3 1, zrangebyscore @z '' 2, zrangebyscore @z ( 2, zrangebyscore @z \t1 1e999, zrangebyscore @z 1\t 2, zrangebyscore @z \t 2
  zrangebyscore @z nan 2, zrangebyscore @z ((1 2, zrangebyscore @t [1 2, zrangebyscore @z 1 9 limit 1 2 withscores, zrangebyscore @z 1 2 rev
  zrevrangebyscore @z 9 (1 withscores limit 1 9, zrevrangebyscore @z 1 9, zcount @z (1 inf, zcount @z 9 1, zcount @t x 1
  zrangebylex @lex [a (b, zrangebylex @lex (a [b, zrangebylex @lex [ [, zrangebylex @lex ( +, zrangebylex @lex + -, zrangebylex @lex - -
  zrangebylex @lex + +, zrangebylex @lex (a (a, zrangebylex @lex [\xff +, zrangebylex @lex a b, zrangebylex @lex -a +, zrangebylex @t '' +
  zrangebylex @lex - + withscores, zrangebylex @lex - + limit 2 2, zrevrangebylex @lex (c [a limit 1 -1, zlexcount @lex (a +, zlexcount @t a +
  zremrangebyrank @z 1 -2, zremrangebyrank @z 0 -1, zremrangebyrank @z 9 9, zremrangebyrank @t x 1, zremrangebyscore @z (1 2
  zremrangebyscore @z -inf inf, zremrangebyscore @t x 1, zremrangebylex @lex (a [b, zremrangebylex @t x +
  zrangestore @z @z 1 2, zrangestore @t @z inf 2 byscore rev limit 1 2, zrangestore @x @lex [a (b bylex, zrangestore @z @x 0 -1
  zrangestore @t @z 9 9, zrangestore @z2 @z 0 1 withscores, zrangestore @z2 @t 0 1, zrangestore @z2 @z 0 1 limit 0 1`);

const ALGEBRA = cases(`
  zunion 2 @z @z2 withscores, zunion 3 @z @s @x weights 2 0.5 1 withscores, zunion 2 @z @z2 aggregate min withscores
  zunion 2 @z @z2 AGGREGATE MAX weights 0 -1 withscores, zunion 2 @z @z withscores, zunion 2 @s @s2 weights inf -inf withscores
  zinter 2 @z @z2 withscores, zinter 2 @z @s weights 2 3 withscores, zinter 2 @z @z2 weights 0 1 withscores, zinter 2 @z @z2 weights 1 0 withscores
  zinter 2 @z @z2 weights 0 -1 aggregate min withscores, zinter 2 @z @z2 weights 0 1 aggregate max withscores, zinter 2 @z @z withscores
  zinter 2 @z @x, zinter 2 @x @t, zdiff 2 @z @z2 withscores, zdiff 2 @s @z2 withscores, zdiff 3 @z2 @s @x, zdiff 2 @z @z, zdiff 2 @x @t
  zdiff 1 @z weights 1, zdiff 1 @z aggregate sum, zunion 0 @z, zinter -1 @z, zdiff 0 @z, zunion x @z, zunion 2 @z, zunion ${MAX} @z
  zunion 2 @z @z2 weights 1, zunion 1 @z weights x, zunion 1 @z weights nan, zunion 1 @z weights 1e999, zunion 1 @z weights 1 2
  zunion 1 @t weights x, zunion 1 @z aggregate, zunion 1 @z aggregate x, zunion 1 @z limit 1, zunion 1 @z weights 2 weights 3 withscores
  zunionstore @z 2 @z @z2, zunionstore @t 2 @s @z weights 2 3 aggregate max, zunionstore @z 1 @x, zunionstore @z 0 @z2, zunionstore @z 2 @z2
  zunionstore @z 1 @z2 withscores, zunionstore @z x @z2, zinterstore @s 2 @s @z, zinterstore @t 2 @z @x, zinterstore @z 0 @z2
  zdiffstore @z2 2 @z @z2, zdiffstore @z 2 @z @z, zdiffstore @z 0 @z2, zdiffstore @z 1 @z2 withscores, zintercard 2 @z @z2 limit 2
  zintercard 2 @z @s limit 0, zintercard 0 @z, zintercard 2 @z, zintercard 1 @z limit -1, zintercard 1 @z limit x, zintercard 1 @z limit
  zintercard 1 @z withscores, zintercard 1 @z weights 1, zintercard 1 @t limit -1`);

const LISTS = cases(`
  lpush @l 1 2 3, rpush @l 1 '' 3, lpushx @l 1 2, rpushx @x 1 2, lpop @l 0, lpop @l 2, rpop @l 2, rpop @l ${MAX}, lpop @l2, lpop @x 0, rpop @x 2
  lpop @l -1, lpop @l x, lpop @t x, lpop @t 0, lpop @l 1 2, rpop @t 1 2, lindex @l -1, lindex @l -6, lindex @l -7, lindex @l 6, lindex @l x
  lindex @x x, lindex @t x, lindex @l ${MIN}, lrange @l 1 -2, lrange @l -99 99, lrange @l 4 2, lrange @l 6 9, lrange @l 0 -7, lrange @l ${MIN} ${MAX}
  lrange @t x 1, lrange @x 0 x, lset @l -1 z, lset @l 6 z, lset @l -7 z, lset @l x z, lset @x x z, lset @t x z, linsert @l after a z
  linsert @l BEFORE a z, linsert @l after none z, linsert @l2 after x z, linsert @l x a z, linsert @t x a z, linsert @x x a z
  lrem @l 1 a, lrem @l -2 a, lrem @l 9 b, lrem @l 0 none, lrem @l2 0 x, lrem @t x a, lrem @l -${MAX} a, lrem @l ${MIN} a
  ltrim @l 1 -2, ltrim @l 0 -1, ltrim @l 4 2, ltrim @l 9 99, ltrim @l -99 0, ltrim @t x 1, ltrim @l ${MIN} ${MAX}
  lpos @l a rank 2, lpos @l a rank -1, lpos @l a rank 4, lpos @l a count 0, lpos @l a COUNT 2 RANK -2, lpos @l a count 0 maxlen 4
  lpos @l b rank -1 maxlen 1, lpos @l none count 1, lpos @x a count 0, lpos @l a rank 0, lpos @t a rank 0, lpos @l a rank x, lpos @l a count -1
  lpos @l a count x, lpos @l a maxlen -1, lpos @l a maxlen x, lpos @l a rank, lpos @l a x 1, lpos @l a rank ${MAX} count ${MAX}
  lpos @l a rank -${MAX}, lpos @l a count 1 count 2
  lmove @l @l2 left left, lmove @l @l2 RIGHT right, lmove @l @l left right, lmove @l2 @l2 right left, lmove @l2 @x left left
  lmove @x @t left left, lmove @t @l x left, lmove @l @l2 left x, rpoplpush @l @l, lmpop 2 @x @l right count 2, lmpop 2 @l @t LEFT COUNT 99
  lmpop 2 @t @l left, lmpop 1 @x left, lmpop 0 @l left, lmpop 2 @l left, lmpop 1 @l min, lmpop 1 @l left count 0, lmpop 1 @l left count 1 x`);

const KEYS = cases(`
  hset @x a 1; object encoding @x; hset @x b ${'v'.repeat(65)}; object encoding @x
  sadd @x 1 -2; object encoding @x; sadd @x 01; object encoding @x, zadd @x 1 a; object encoding @x; zadd @x 1 ${'m'.repeat(65)}; object encoding @x
  rename @h @l, rename @t @z, renamenx @s @x, renamenx @s @l, rename @l @l; rpush @l z, copy @z @x; zadd @x 9 a, copy @s @l, copy @s @l replace
  persist @h; hset @h n 1, del @l; sadd @l a, lpop @l2; rpush @l2 y, expire @s -1; scard @s; rpush @s a`);

export const OPTION_CASES = [
  ...HASHES,
  ...SETS,
  ...INTEGER_SETS,
  ...SORTED_SETS,
  ...RANGES,
  ...ALGEBRA,
  ...LISTS,
  ...KEYS,
];

const OF_GROUP = { hash: '@h', set: '@s', 'sorted-set': '@z', list: '@l', stream: '@g', geo: '@p' };
const ALL_TYPES = ['@t', '@h', '@s', '@z', '@l', '@e0', '@x'];

function withKeys(line: string, key: string, other: string): string {
  const own = /lex/.test(line) && key === '@z' ? '@lex' : key;
  return line.replace(/ k\b/, ` ${own}`).replace(/ other\b/, ` ${other}`);
}

/** Each command on its own type. */
export const EXAMPLE_CASES = REDIS_7_EXAMPLES.map(({ command, line }) =>
  withKeys(line, OF_GROUP[command.group], command.group === 'hash' ? '@x' : `${OF_GROUP[command.group]}2`),
);

/** Each command with too few and too many arguments. */
export const ARITY_CASES = REDIS_7_EXAMPLES.flatMap(({ command: { name, arity } }) =>
  (arity > 0 ? [arity - 2, arity] : [-arity - 2]).map((count) =>
    [...name.split('|'), ...Array(count).fill(1)].join(' '),
  ),
);

const ON_STRINGS_AND_KEYS = cases(`
  get k, set k v, set k v nx, set k v xx keepttl, set k v get, set k v nx get, set k v get ex 0, setnx k v, setex k 9999 v, psetex k 9999999 v
  getset k v, mget k, mget @t k @x, mset k v @x v, msetnx k v @x v, strlen k, getrange k 0 1, getrange k x 1, getrange k -1 -2, substr k 0 1
  incr k, decr k, incrby k 1, incrby k x, decrby k 1, incrbyfloat k 1, incrbyfloat k x, incrbyfloat k inf, append k v, append k '', setrange k 0 v
  setrange k 0 '', setrange k -1 v, getdel k, getex k, getex k persist, getex k ex 9999, getex k ex 0, getex k pxat 1, getex k x
  setbit k 0 1, setbit k 0 2, getbit k 0, getbit k x, bitcount k, bitcount k -1 -2, bitpos k 1, bitpos k 2
  bitfield_ro k, bitfield_ro k get u8 0 overflow sat get i3 #1, bitfield_ro k set u8 0 1, bitfield_ro k get u8, wait x 0, wait 0 x, wait 0 -1
  bitfield k, bitfield k get u8 0, bitfield k set u8 0 1, bitfield k x, bitop and @x @t k, bitop not k @t, bitop or k @x
  del k, del k @t @x, unlink k, exists k, exists k k @t @x, touch k, type k, ttl k, pttl k, expiretime k, pexpiretime k, persist k
  expire k 9999 lt, pexpire k 9999999, expireat k 4000000001 gt; expiretime k, pexpireat k 1, object encoding k, memory usage k
  rename k @x, renamenx k @x, copy k @x, rename @t k, copy @t k, copy @t k replace`);

/** Each command on each type, in each of its key positions; and the commands on strings and keys on each collection. */
export const TYPE_CASES = [
  ...REDIS_7_EXAMPLES.flatMap(({ command, line }) =>
    ALL_TYPES.flatMap((key) => [
      withKeys(line, key, '@y'),
      ...(command.keys === undefined ? [] : [withKeys(line, OF_GROUP[command.group], key)]),
    ]),
  ),
  ...ON_STRINGS_AND_KEYS.flatMap((line) => ALL_TYPES.slice(1, -1).map((key) => withKeys(line, key, ''))),
];
