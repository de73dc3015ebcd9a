/** The largest input of each Redis command and HTTP route under the scaled limits, derived from its entry and its example. */
import { EXAMPLES } from '../gateway/http/every-route.ts';
import * as every from '../gateway/redis/every-command.ts';
import { times, VALUE, type Words } from './rig.ts';

const ELEMENTS = 2000;
const REPEATS = 200;
const PATTERN = `*${'a?'.repeat(20)}b*`;
const members = times(ELEMENTS, (i) => String(i).padStart(56, 'a'));
const FILL_STREAM = `for i = 1, ${ELEMENTS / 4} do redis.call('xadd', KEYS[1], '1-*', ARGV[1], ARGV[1]) end
  redis.call('xgroup', 'create', KEYS[1], 'g', 0)
  redis.call('xreadgroup', 'group', 'g', 'c', 'count', ${REPEATS}, 'streams', KEYS[1], '>')`;

/** The value that the keys `k` and `other` hold before a command of each group; by default a string. */
export const SEEDS: Readonly<Record<string, (key: string) => Words>> = {
  string: (key) => ['set', key, VALUE],
  text: (key) => ['set', key, 'ab'.repeat(ELEMENTS / 2)],
  hash: (key) => ['hset', key, ...members.flatMap((member) => [member, '1'])],
  set: (key) => ['sadd', key, ...members],
  'sorted-set': (key) => ['zadd', key, ...members.flatMap((member) => ['1', member])],
  geo: (key) => [
    'geoadd',
    key,
    ...['a', ...members].flatMap((member, i) => [`${i / ELEMENTS}`, '0', member]),
  ],
  hyperloglog: (key) => ['pfadd', key, ...members],
  list: (key) => ['rpush', key, ...members],
  stream: (key) => ['eval', FILL_STREAM, '1', key, members[0]!],
};

/** Arguments whose meaning, not their size, decides the cost. `V` is the largest value. */
const COSTLIEST = `
  getrange k 0 -1, substr k 0 -1, bitpos zeros 1, setrange new ${VALUE.length} x, setbit new ${8 * VALUE.length} 1, bitop xor new k other
  set k V get, setnx new V, setex k 9 V, psetex k 9000 V, getset k V, quoral set k V W 1, echo V, ping V
  publish c V, spublish c V, keys ${PATTERN}, scan 0 match ${PATTERN} count 1000, pubsub channels ${PATTERN}
  eval return(string.rep('x',${VALUE.length})) 0, eval_ro return(redis.call('get',KEYS[1])) 1 k, command docs, command info
  function list withcode, delex k ifeq V, delifeq k V
  hrandfield k -${ELEMENTS} withvalues, srandmember k -${ELEMENTS}, zrandmember k -${ELEMENTS} withscores
  hscan k 0 match ${PATTERN} count ${ELEMENTS}, sscan k 0 match ${PATTERN} count ${ELEMENTS}, zscan k 0 match ${PATTERN} count ${ELEMENTS}
  spop k 1000, lpop k 1000, rpop k 1000, zpopmin k 1000, zpopmax k 1000, zmpop 2 other k min count 1000, lmpop 2 other k left count 1000
  xinfo stream k full count 0, xpending k g - + 1000, xautoclaim k g d 0 0 count 1000
  zrangestore other k 0 -1, zremrangebyrank k 0 -2, mget k other k, sinterstore new k other
  pfcount k other, pfmerge new k other, georadius k 0 0 200 km asc withcoord, georadiusbymember k a 200 km storedist new
  sort seed:list alpha desc store new, sort_ro seed:list alpha get #, lcs seed:text seed:text idx
  bitfield_ro k${' get i64 0'.repeat(REPEATS)}`
  .trim()
  .split(/\s*\n\s*|, /);

/** They end the node or the connections of the test, and have no input that can grow. */
export const NOT_RUN = ['shutdown', 'client|kill', 'quit'];

const examples = [
  every.BEFORE_LOGIN,
  every.HARMLESS,
  every.SUBSCRIBING,
  every.WRITES,
  every.ADMINISTRATIVE,
].flat();

/** @throws if the command has no example. */
export function largestCommand(name: string): Words {
  const costliest = COSTLIEST.find((line) => every.nameOf(line) === name);
  if (costliest !== undefined) return costliest.split(' ').map((word) => (word === 'V' ? VALUE : word));
  const words = examples.find((line) => every.nameOf(line) === name)?.split(' ');
  if (words === undefined) throw new Error(`${name} has no example`);
  if (words.includes('fields')) {
    const at = words.indexOf('fields');
    const fields = members.slice(0, REPEATS).flatMap((member) => [member, ...words.slice(at + 3)]);
    return [...words.slice(0, at + 1), String(REPEATS), ...fields];
  }
  const { arguments: args, keys } = every.BY_NAME.get(name)!;
  const last = args?.at(-1);
  if (last?.multiple !== true || keys?.countAt !== undefined || words.length <= name.split('|').length)
    return words;
  const width = last.type === 'oneof' ? words.length - 2 : (last.arguments?.length ?? 1);
  const repeated = words.slice(-width);
  // Distinct keys and elements, where the syntax allows it.
  const vary = (word: string, i: number) => (/^[a-z]$|^other$|^new$/.test(word) ? `${word}${i}` : word);
  return [...words, ...times(REPEATS, (i) => repeated.map((word) => vary(word, i))).flat()];
}

const commands = (count: number) =>
  JSON.stringify([...times(count, () => ['GET', 's']), ...times(REPEATS, () => ['PING'])]);

const LARGEST_REQUESTS: readonly (readonly [line: RegExp, target: string | undefined, body?: string])[] = [
  [/^PUT \/v1\/kv/, undefined, VALUE],
  [/^GET \/v1\/kv\/a%2Fb/, '/v1/kv/seed:hash'],
  [/^GET \/v1\/kv\//, '/v1/kv/s'],
  [/^GET \/v1\/kv\?/, '/v1/kv?values&prefix=s'],
  [/^GET \/v1\/watch/, '/v1/watch?key=seed:hash'],
  [/batch$/, undefined, '{"op":"get","key":"s"}\n'.repeat(16)],
  [/txn$/, undefined, '{"operations":[{"op":"get","key":"seed:hash"},{"op":"increment","key":"n"}]}'],
  [/ \/put$/, undefined, JSON.stringify({ key: 's', value: VALUE })],
  [/ \/PUT$/, undefined, JSON.stringify({ Key: 's', Value: VALUE })],
  [/ \/redis$/, undefined, '["HGETALL","seed:hash"]'],
  [/ \/redis\/append/, '/redis/getset/s', VALUE],
  [/pipeline$/, undefined, commands(16)],
  [/multi-exec$/, undefined, commands(3)],
];

/** The key `s` holds the largest value. */
export const LARGEST_ROUTES = EXAMPLES.map(({ line, body, isEndless }) => {
  const [, target, largest = body] = LARGEST_REQUESTS.find(([pattern]) => pattern.test(line)) ?? [];
  const bytesMax = isEndless ? (target === undefined ? 1 : VALUE.length / 2) : Number.POSITIVE_INFINITY;
  return {
    line: target === undefined ? line : `${line.split(' ')[0]} ${target}`,
    body: largest ?? '',
    bytesMax,
  };
});
