/** Commands on trees with cold pages: their replies, the pages that they read and write, and their limits. */
import assert from 'node:assert/strict';
import t from 'tap';
import { ENTRY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import {
  fillingCommands,
  geoCommands,
  randomCommand,
} from '../clients/differential/collections/random-commands.ts';
import { COLLECTION_EXAMPLES } from '../support/collection-examples.ts';
import { longTest } from '../support/long-test.ts';
import { CommandRunner } from './command-runner.ts';
import { loading } from './page-shelf.ts';

const MB = 'x'.repeat(2 ** 20);
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

function contentsOf({ values }: CommandRunner): unknown {
  const sections = (type: string) => (type === 'zset' ? [0, 1] : [0]);
  return [...values].map(([key, value]) => [
    key,
    value && sections(value.type).map((i) => loading(() => value.open(i).slice())),
  ]);
}

longTest('a tree replies like a flat collection', async (t) => {
  const onTrees = new Set<string>();
  for (const pageBytes of [16, 40, 200]) {
    const random = new SeededRandom(pageBytes);
    const [flat, paged] = [new CommandRunner(Number.POSITIVE_INFINITY), new CommandRunner(pageBytes)];
    const commands = [
      ...fillingCommands(random),
      ...Array.from({ length: 500 }, () => randomCommand(random)),
      ['hset', 'k', 'a', '1', ...numbers(100)],
      ...geoCommands(new SeededRandom(pageBytes)),
      // The random commands are those of Redis 7.0, which has no field TTLs.
      ...COLLECTION_EXAMPLES.filter(({ args }) => args.includes('fields')).map(({ line }) => line.split(' ')),
    ];
    for (const words of commands.filter(([name]) => COLLECTION_COMMANDS.has(name))) {
      if (words.some((word) => paged.values.get(word)?.isPaged)) onTrees.add(words[0]!);
      assert.equal(paged.run(words), flat.run(words), `seed ${pageBytes}: ${words.join(' ').slice(0, 200)}`);
      if (random.below(3) === 0) paged.flush();
    }
    assert.deepEqual(contentsOf(paged), contentsOf(flat));
  }
  t.strictSame(
    [...COLLECTION_COMMANDS.values()].filter(({ name, group }) => group !== 'stream' && !onTrees.has(name)),
    [],
  );
});

t.test('a command reads and writes few pages, and loads each level in one round', async (t) => {
  const runner = new CommandRunner(256);
  const all = numbers(5000).map((n) => `member${n}`);
  const some = all.filter((_, i) => i % 250 === 7);
  const scored = (members: string[]) => members.flatMap((member, i) => [String((i * 263) % 5000), member]);
  runner.run(['hset', 'h', ...all.flatMap((field) => [field, 'v'])]);
  runner.run(['sadd', 's', ...all]);
  runner.run(['sadd', 'few', ...some]);
  runner.run(['zadd', 'z', ...scored(all)]);
  runner.run(['rpush', 'l', ...all]);
  runner.run(['geoadd', 'g', ...all.flatMap((member, i) => [`${i % 70}`, `${i / 70}`, member])]);
  runner.flush();
  // In units of a path from the root to a leaf.
  const cases: [line: string, rounds: number, read: number, written: number][] = [
    ['hlen h', 0, 0, 0],
    ['hget h member77', 1, 1, 0],
    ['hset h member77 w', 1, 1, 1],
    [`hmget h ${some.join(' ')}`, 1, 20, 0],
    [`hset h ${some.join(' w ')} w`, 1, 20, 20],
    [`hdel h ${some.join(' ')}`, 1, 20, 20],
    ['hgetall h', 1, 200, 0],
    ['hrandfield h 40', 1, 40, 0],
    ['hscan h @ count 30', 2, 2, 0],
    [`sadd s ${some.join(' ')}`, 1, 20, 0],
    [`srem s ${some.join(' ')}`, 1, 20, 20],
    [`smismember s ${some.join(' ')}`, 1, 20, 0],
    ['spop s 40', 1, 40, 40],
    ['sinter s few', 1, 20, 0],
    ['sdiff few s', 1, 20, 0],
    ['sintercard 1 s limit 5', 1, 3, 0],
    ['zrank z member77', 2, 2, 0],
    [`zmscore z ${some.join(' ')}`, 1, 20, 0],
    [`zadd z ${scored(some).join(' ')}`, 2, 60, 60],
    [`zrem z ${some.join(' ')}`, 2, 40, 40],
    ['zrandmember z -40', 1, 40, 0],
    ['zinter 2 z few', 1, 20, 0],
    ['zpopmin z 20', 2, 21, 21],
    ['zremrangebyrank z 0 -101', 2, 5, 12],
    ['geosearch g fromlonlat 30 30 byradius 100 km', 2, 4, 0],
    ['geosearch g fromlonlat 30 30 byradius 9999 km count 3 any', 2, 4, 0],
    ['geosearch g fromlonlat 30 30 byradius 1500 km', 2, 32, 0],
    ['geosearch g fromlonlat 30 30 byradius 9999 km count 3', 2, 4, 0],
    ['lpush l x', 1, 1, 2],
    ['rpop l', 1, 1, 1],
    ['lrange l 2000 2009', 1, 2, 0],
    ['ltrim l 2000 3000', 2, 2, 2],
    ['lpos l member4990 rank -1', 1, 3, 0],
    ['lrem l 1 member5', 1, 3, 1],
    ['linsert l after member5 x', 1, 3, 2],
    ['lrem l 0 none', 4, 200, 0],
  ];
  for (const [line, ...limits] of cases) {
    const words = line.split(' ');
    const key = words.find((word) => runner.values.get(word)?.isPaged)!;
    const [before, shelf] = [runner.values.get(key)!, runner.shelfOf(key)];
    const height = shelf.refsOf(before)[0]!.height + 1;
    assert.match(runner.run(words), /^[:$*+]/);
    const costs = [shelf.voidRuns, shelf.loaded.size, runner.values.get(key)!.store(shelf).freshPages.length];
    t.ok(
      height <= 4 && costs.every((cost, i) => cost <= limits[i]! * height),
      `${line.slice(0, 30)}: ${costs} at height ${height}`,
    );
    runner.values.set(key, before);
    shelf.cool();
  }
});

t.test('a queue keeps its pages full, and deletions merge pages', async (t) => {
  const runner = new CommandRunner(256);
  const fillOf = (key: string) => {
    runner.flush();
    const value = runner.values.get(key)!;
    return (
      value.length /
      256 /
      runner
        .shelfOf(key)
        .refsOf(value)
        .filter(({ height }) => height === 0).length
    );
  };
  for (const [push, pop] of [
    ['lpush', 'rpop'],
    ['rpush', 'lpop'],
  ]) {
    for (let i = 0; i < 30; i++) {
      runner.run([push!, push!, ...numbers(300)]);
      runner.run([pop!, push!, '200']);
      runner.flush();
    }
    t.ok(fillOf(push!) > 0.9, push!);
  }
  runner.run(['sadd', 's', ...numbers(5000)]);
  runner.flush();
  runner.run(['srem', 's', ...numbers(5000).filter((_, i) => i % 10 > 0)]);
  t.ok(fillOf('s') > 0.35);
});

t.test('every type takes an element of the largest size', async (t) => {
  const largest = 'x'.repeat(VALUE_BYTES_MAX);
  for (const words of ['rpush k', 'sadd k', `hset k ${'f'.repeat(8192)}`, 'zadd k 1', 'xadd k 1-1 f'])
    t.matchStrict(new CommandRunner(2048).run([...words.split(' '), largest]), /^(:1|\$3\r\n1-1)\r\n$/);
});

t.test('large elements', async (t) => {
  const runner = new CommandRunner(2048);
  runner.run(['rpush', 'l', ...numbers(34).map(() => MB)]);
  runner.run(['hset', 'h', 'f', MB]);
  runner.flush();
  const [list, shelf] = [runner.values.get('l')!, runner.shelfOf('l')];
  t.matchStrict(runner.run(['lrange', 'l', '0', '-1']), /^TOO_LARGE: the command reads more/);
  t.throws(() => list.encode(), { code: 'TOO_LARGE' });
  t.equal(shelf.loaded.size, 0, 'too much is refused before it is loaded');
  t.equal(runner.run(['lpos', 'l', MB]), ':0\r\n');
  runner.run(['rpush', 'l', 'small']);
  t.ok(runner.values.get('l')!.freshBytes < 2048, 'a neighbor is not rewritten');
  t.matchStrict(
    runner.run(['hmget', 'h', ...numbers(5000).map(() => 'f')]),
    /^TOO_LARGE: the command reads more/,
  );
  for (const key of ['h', 'new'])
    t.matchStrict(runner.run(['hset', key, 'g', 'x'.repeat(ENTRY_BYTES_MAX)]), /^TOO_LARGE: an element/);
  t.equal(runner.strings(['hscan', 'h', '0'])[0], '0');
  runner.run(['hset', 'h', ...numbers(8).flatMap((field) => [field, MB])]);
  const [cursor, ...page] = runner.strings(['hscan', 'h', '0']);
  t.strictSame(
    [cursor![0], page.length],
    ['@', 2],
    'a very large collection is scanned in pages of bounded size',
  );
});

t.test('a textual cursor returns each lasting element once, whatever else changes', async (t) => {
  for (const pageBytes of [32, Number.POSITIVE_INFINITY]) {
    const [runner, random] = [new CommandRunner(pageBytes), new SeededRandom(1)];
    const lasting = ['', '\0', '\xff', ...numbers(200)].sort();
    const any = () => String(random.below(200));
    runner.run(['zadd', 'z', ...lasting.flatMap((member) => [any(), member, any(), `${member}x`])]);
    const seen: string[] = [];
    for (let cursor = '@'; cursor !== '0';) {
      runner.flush();
      const [next, ...page] = runner.strings(['zscan', 'z', cursor, 'count', '7']);
      cursor = next!;
      assert.ok(page.length === 14 || (cursor === '0' && page.length < 14));
      seen.push(...page.filter((member, i) => i % 2 === 0 && !member.endsWith('x')));
      runner.run(['zrem', 'z', `${seen.at(-1)}x`, `${any()}x`, `${any()}x`]);
      runner.run(['zadd', 'z', any(), any(), any(), `${any()}xx`]);
    }
    t.strictSame(seen, lasting);
    t.strictSame(runner.strings(['zscan', 'z', '@____']), ['0'], 'past the end');
    for (const cursor of ['@!', '@A', 'xQQ'])
      t.equal(runner.run(['zscan', 'z', cursor]), 'BAD_REQUEST: invalid cursor');
  }
});
