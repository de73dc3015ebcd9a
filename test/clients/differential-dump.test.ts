/** Random values of every type pass between Redis and a node as payloads, and RESTORE fails alike on both. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type Command, differingKeys, dump, send, startSource } from '../cli/migration/rig.ts';
import { inLong } from '../support/long.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { FUZZ_SEED } from '../support/seeds.ts';
import { Pair } from './differential/collections/pair.ts';
import { testWith } from './tools.ts';

const KEYS_PER_TYPE = inLong(60, 8);
const U64_MAX = 2n ** 64n - 1n;
/** Around the bounds of the encodings of lengths. */
const LENGTHS = [0, 63, 64, 125, 126, 4095, 4096, 16_377, 16_378, 16_379, 16_383, 16_384];
const SCORES = ['inf', '-inf', 0, 0.1, -1e300, 1e21, 2.5e-300, 2 ** 53, 1.7976931348623157e308];

const random = new SeededRandom(FUZZ_SEED);
const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const integer = () => `${BigInt.asIntN(pick([7, 13, 16, 24, 32, 64]), BigInt(random.u32()) ** 3n)}`;
const bytes = (length: number, alphabet = 256) => Buffer.from(times(length, () => random.below(alphabet)));
const short = () => pick([integer, () => bytes(random.below(9)), () => pick(['007', '-0', '+1', '1.0'])])();
const mixed = () => (random.below(20) > 0 ? short() : bytes(pick(LENGTHS), pick([2, 256])));
const score = () => pick([pick(SCORES), random.below(99), (random.next() - 0.5) * 10 ** random.below(30)]);

const BUILDERS: Record<string, (key: string, count: number, word: () => string | Buffer) => Command[]> = {
  string: (key, _count, word) => [['SET', key, word()]],
  bitmap: (key, count) => times(3, () => ['SETBIT', key, random.below(count * 2000), 1]),
  list: (key, count, word) => [['RPUSH', key, ...times(count, word)]],
  set: (key, count, word) => [['SADD', key, ...times(count, word)]],
  zset: (key, count, word) => [['ZADD', key, ...times(count, () => [score(), word()]).flat()]],
  hash: (key, count, word) => [['HSET', key, ...times(2 * count, word)]],
  stream(key, count, word) {
    const stepMs = pick([1n, 70_000n, U64_MAX / BigInt(count)]);
    const ids = times(count, (i) => `${stepMs * BigInt(i + 1)}-${pick([0n, 5n, U64_MAX - 1n])}`);
    const fields = () => pick([['a', word()], ['a', word(), 'a', word()], times(2, word)]);
    const read = (group: string) => ['XREADGROUP', 'GROUP', group, short(), 'COUNT', 1 + random.below(count)];
    const changes: Command[][] = [
      [['XDEL', key, pick(ids)]],
      [['XTRIM', key, 'MAXLEN', pick([0, count >> 1])]],
      [['XGROUP', 'CREATE', key, 'idle', pick(['$', '0', pick(ids)])]],
      [
        ['XGROUP', 'CREATE', key, 'busy', 0],
        ...times(3, () => [...read('busy'), 'STREAMS', key, '>']),
        ['XACK', key, 'busy', pick(ids)],
        ['XCLAIM', key, 'busy', 'thief', 0, pick(ids), 'RETRYCOUNT', 70_000],
      ],
      [['XDEL', key, ids[0]!]],
    ];
    return [
      ...ids.map((id) => ['XADD', key, id, ...fields()]),
      ...changes.filter(() => random.below(2) === 0).flat(),
    ];
  },
};

await testWith(t, ['redis-server'], 'DUMP and RESTORE', async (t) => {
  const [redis, cluster] = await Promise.all([
    startSource(t, '--sanitize-dump-payload', 'yes'),
    RealCluster.start(t, 1, ['--fsync', 'never']),
  ]);
  const node = cluster.addresses[0]!;

  for (const [direction, from, to] of [
    ['from Redis', redis, node],
    ['to Redis', node, redis],
  ] as const)
    await t.test(`random values arrive unchanged ${direction} (seed ${FUZZ_SEED})`, async (t) => {
      await Promise.all([from, to].map((address) => send(address, [['FLUSHALL']])));
      const keys = Object.keys(BUILDERS).flatMap((type) => times(KEYS_PER_TYPE, (i) => `${type}:${i}`));
      const build = (key: string) =>
        BUILDERS[key.split(':')[0]!]!(key, pick([1, 4, 30, 250]), pick([integer, short, mixed]));
      await send(from, keys.flatMap(build));
      const payloads = await send(
        from,
        keys.map((key) => ['DUMP', key]),
      );
      await send(
        to,
        payloads.map((reply, i) => ['RESTORE', keys[i]!, 0, 'bytes' in reply ? reply.bytes : '']),
      );
      const copy = await dump(to, [0]);
      t.strictSame([differingKeys(await dump(from, [0]), copy), copy.contents.size], [[], keys.length]);
    });

  await t.test('options and errors are as in Redis, also in MULTI and in a script', async (t) => {
    const pair = await Pair.open(t, redis, node, 2);
    const [, reply] = await send(redis, [
      ['SET', 'k', 'v'],
      ['DUMP', 'k'],
      ['DEL', 'k'],
    ]);
    const payload = (reply as { bytes: Buffer }).bytes.toString('latin1');
    const commands =
      `del k, dump k, restore k 0 P, restore k 0 P, restore k x bad, restore k 0 bad nonsense, get k
      restore k x P replace, restore k -1 P replace, restore k 0 bad replace, restore k 0 xP replace
      restore k 0 P replace idletime, restore k 0 P replace idletime x, restore k 0 P replace idletime -1
      restore k 0 P replace freq 256, restore k 0 P replace freq 1 idletime 1, restore k 0 P idletime 1 idletime 2 replace
      restore k 4000000000000 P absttl replace freq 255, pexpiretime k, restore k 0 P replace absttl, ttl k
      restore k 1 P absttl, restore k 1 P absttl replace, exists k, restore k 1 P absttl, exists k
      restore k 9000000 P, persist k`
        .split(/\s*[,\n]\s*/)
        .map((line) => line.split(' ').map((word) => word.replace('P', () => payload)));
    for (const mode of ['plain', 'multi', 'script'] as const) {
      t.strictSame(await pair.differences(pair.stepsOf(commands, mode)), [], mode);
    }
  });
});
