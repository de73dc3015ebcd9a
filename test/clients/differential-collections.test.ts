/**
 * The commands on collections get the same replies from Redis and from Quoral, and leave the same keys, except for what
 * `differential/collections/differences.ts` lists. QUORAL_DIFFERENTIAL_SEED replaces the fixed seeds.
 */
import t, { type Test } from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { REDIS_7_EXAMPLES } from '../support/collection-examples.ts';
import { RealCluster } from '../support/real-cluster.ts';
import {
  ARITY_CASES,
  EXAMPLE_CASES,
  FIXTURES,
  INTEGER_SETS,
  OPTION_CASES,
  TYPE_CASES,
} from './differential/collections/cases.ts';
import { Pair, wordsOf } from './differential/collections/pair.ts';
import {
  ALL_KEYS,
  fillingCommands,
  geoCommands,
  randomCommand,
  randomSmallCommand,
} from './differential/collections/random-commands.ts';
import {
  compareCases,
  dumpOf,
  NODE_OPTIONS,
  nameOf,
  SEEDS,
  startWithTinyPages,
} from './differential/collections/run.ts';
import { pick } from './differential/random-words.ts';
import { RespClient } from './resp-client.ts';
import { type Reply, show } from './resp-reply.ts';
import { startRedis, startServers } from './servers.ts';
import { fieldsOf, itemsOf, PROTOCOLS, type Protocol, textOf } from './suite/tables.ts';
import { testWith } from './tools.ts';

const GROUPS_PER_SEED = 400;
const NAMES = REDIS_7_EXAMPLES.map(({ command }) => command.name);

await testWith(t, ['redis-server'], 'collections behave as in Redis', async (t) => {
  // One node gives the same replies as three, for a third of the CPU time.
  const [redis, node] = await Promise.all([startRedis(t), RealCluster.start(t, 1, NODE_OPTIONS)]);
  const open = async (t: Test, protocol: Protocol, address = node.addresses[0]!, areSmall = true) =>
    Object.assign(await Pair.open(t, redis.addresses[0]!, address, protocol), { areSmall });

  await t.test('each command on three nodes', async (t) => {
    t.strictSame(
      EXAMPLE_CASES.map((text) => nameOf(wordsOf(text))),
      NAMES,
    );
    await compareCases(t, await open(t, 3, (await startServers(t)).addresses[0]), EXAMPLE_CASES, 'plain');
  });

  await t.test('each command in a transaction and in a script', async (t) => {
    for (const protocol of PROTOCOLS)
      for (const mode of ['multi', 'script'] as const)
        await compareCases(t, await open(t, protocol), EXAMPLE_CASES, mode);
  });

  await t.test('options and errors', async (t) => {
    const cases = [...EXAMPLE_CASES, ...OPTION_CASES, ...ARITY_CASES];
    for (const protocol of PROTOCOLS) await compareCases(t, await open(t, protocol), cases, 'plain');
  });

  await t.test('absent keys and keys of every type', async (t) => {
    await compareCases(t, await open(t, 2), TYPE_CASES, 'plain');
    const absent = TYPE_CASES.filter((text) => text.includes('@x'));
    await compareCases(t, await open(t, 3), absent, 'multi');
    const onHashes = TYPE_CASES.filter((text) => text.includes('@h'));
    await compareCases(t, await open(t, 3), onHashes, 'script');
  });

  await t.test('the node has taken its size limit from the command line', async (t) => {
    const client = await RespClient.open(t, node.addresses[0]!);
    t.matchStrict(show(await client.command('RPUSH', 'l', Buffer.alloc(2 ** 21))), /the limit is 2097152 /);
  });

  await t.test('SCAN with TYPE', async (t) => {
    const pair = await open(t, 2);
    const scans = ['string', 'hash', 'SET', 'zset', 'list', 'stream'].map(
      (type) => `scan 0 count 9999 type ${type}`,
    );
    const lines = [
      ...Object.values(FIXTURES).flatMap((text) => text.split('; ')),
      ...scans,
      'scan 0 count 9999 match *2 type list',
      'keys *',
    ];
    t.strictSame(await pair.differences(pair.stepsOf(lines.map(wordsOf), 'plain')), []);
  });

  await t.test('COMMAND INFO and GETKEYS', async (t) => {
    const pair = await open(t, 3);
    const [theirs, ours] = await Promise.all([pair.redis, pair.quoral].map(commandInfo));
    // WITHSCORE came after Redis 7.0, and so did blocking pops in scripts.
    t.strictSame(
      ours,
      theirs!.map((info) =>
        info.replace(/^(\W*z(?:rev)?rank\W* :)3/, '$1-3').replace('+noscript, +blocking', '+blocking'),
      ),
    );
    const lines = [
      ...EXAMPLE_CASES,
      'zunionstore d 2 a b weights 1 2',
      'zunion 0 a',
      'lmpop 9 a left',
      'zdiffstore d 9 a',
    ];
    const commands = lines
      .map((line) => wordsOf(`command getkeys ${line}`))
      .filter(({ length }) => length > 3);
    t.strictSame(await pair.differences(pair.stepsOf(commands, 'plain')), []);
  });

  await t.test('random choices have the same properties', async (t) => {
    const pair = await open(t, 2);
    await checkRandomChoices(t, pair.redis);
    await checkRandomChoices(t, pair.quoral);
  });

  await t.test('small collections have the same order', async (t) => {
    for (const mode of ['multi', 'script'] as const)
      await compareCases(t, await open(t, 2), INTEGER_SETS, mode);
    for (const seed of SEEDS) {
      const [random, pair] = [new SeededRandom(seed), await open(t, 2)];
      const steps = Array.from({ length: GROUPS_PER_SEED }, () => {
        const commands = Array.from({ length: 1 + random.below(5) }, () => randomSmallCommand(random));
        return pair.stepsOf(commands, pick(random, ['plain', 'multi', 'script']));
      });
      const differences = await pair.differences([...steps.flat(), dumpOf(ALL_KEYS, true)]);
      t.strictSame(differences.slice(0, 3), [], `QUORAL_DIFFERENTIAL_SEED=${seed}`);
    }
  });

  const tiny = await startWithTinyPages(t);
  const paged = tiny.addresses[0]!;

  await t.test('options, errors and random choices with tiny pages', async (t) => {
    await compareCases(t, await open(t, 3, paged, false), [...EXAMPLE_CASES, ...OPTION_CASES], 'plain');
    await checkRandomChoices(t, (await open(t, 2, paged)).quoral);
    t.matchStrict(JSON.stringify(await tiny.status('n1')), /"pages":\{"written":\d{4}/, 'they were trees');
  });

  for (const seed of SEEDS)
    await t.test(`random commands on large collections (QUORAL_DIFFERENTIAL_SEED=${seed})`, async (t) => {
      const random = new SeededRandom(seed);
      const used = new Set<string>();
      for (const [protocol, address] of [[2], [3], [3, paged]] as const) {
        const pair = await open(t, protocol, address, false);
        const steps = pair.stepsOf(fillingCommands(random), 'plain');
        for (let i = 1; i <= GROUPS_PER_SEED / PROTOCOLS.length; i++) {
          const commands = Array.from({ length: 1 + random.below(5) }, () => randomCommand(random));
          for (const [name] of commands) used.add(name!);
          steps.push(...pair.stepsOf(commands, pick(random, ['plain', 'plain', 'multi', 'multi', 'script'])));
          if (i % 100 === 0) steps.push(dumpOf(ALL_KEYS));
        }
        const geo = geoCommands(new SeededRandom(seed + protocol));
        for (const [name] of geo) used.add(name!);
        steps.push(...pair.stepsOf(geo, 'plain'));
        t.strictSame(
          (await pair.differences(steps)).slice(0, 3),
          [],
          address === paged ? 'tiny pages' : `RESP${protocol}`,
        );
      }
      t.strictSame(
        NAMES.filter((name) => !used.has(name) && !name.startsWith('x')),
        [],
        'every command was sent, except those on streams',
      );
    });
});

/** All but the tips. Of a key specification's flags, only whether the key is written: Quoral has its own access rules. */
async function commandInfo(client: RespClient): Promise<string[]> {
  return itemsOf(await client.command('COMMAND', 'INFO', ...NAMES)).map((info) => {
    const fields = itemsOf(info);
    const specs = itemsOf(fields[8]!)
      .map(fieldsOf)
      .map((spec) => {
        // Redis lets XREADGROUP change a key that the user may only read.
        const isRead = show(spec.get('flags')!).includes('+RO') && textOf(fields[0]!) !== 'xreadgroup';
        return `${isRead} ${show(spec.get('begin_search')!)} ${show(spec.get('find_keys')!)}`;
      });
    return [...fields.slice(0, 7).map(show), ...specs].join(' ');
  });
}

async function checkRandomChoices(t: Test, client: RespClient): Promise<void> {
  const numbers = Array.from({ length: 300 }, (_, i) => String(i));
  const members = numbers.map((n) => `m${n}`);
  const texts = async (...words: readonly (string | number)[]) =>
    itemsOf(await client.command(...words)).map(textOf);
  const isSubset = (chosen: readonly string[]) => chosen.every((member) => members.includes(member));
  await client.command('HSET', 'h', ...numbers.flatMap((n) => [`m${n}`, n]));
  await client.command('SADD', 's', ...members);
  await client.command('ZADD', 'z', ...numbers.flatMap((n) => [n, `m${n}`]));
  for (const [name, key, option] of [
    ['HRANDFIELD', 'h', 'WITHVALUES'],
    ['SRANDMEMBER', 's'],
    ['ZRANDMEMBER', 'z', 'WITHSCORES'],
  ] as const) {
    for (const count of [5, 100, 299, 400]) {
      const chosen = await texts(name, key, count);
      t.ok(
        isSubset(chosen) && chosen.length === Math.min(count, 300) && new Set(chosen).size === chosen.length,
        `${name} ${count}`,
      );
    }
    // With a fair choice, the chance to miss a member is below 10^-26.
    t.strictSame(
      [...new Set(await texts(name, key, -20_000))].sort(),
      [...members].sort(),
      `${name} reaches every member`,
    );
    const singles: Reply[] = [];
    while (singles.length < 12) singles.push(await client.command(name, key));
    t.ok(isSubset(singles.map(textOf)) && new Set(singles.map(textOf)).size > 1, `${name} varies`);
    if (option === undefined) continue;
    const pairs = await texts(name, key, -50, option);
    t.ok(
      pairs.length === 100 && pairs.every((text, i) => i % 2 === 1 || text === `m${pairs[i + 1]}`),
      option,
    );
  }
  const popped = [
    textOf(await client.command('SPOP', 's')),
    ...(await texts('SPOP', 's', 5)),
    ...(await texts('SPOP', 's', 200)),
  ];
  t.equal(popped.length, 206);
  t.strictSame(
    [...popped, ...(await texts('SMEMBERS', 's'))].sort(),
    [...members].sort(),
    'SPOP removes what it returns',
  );
}
