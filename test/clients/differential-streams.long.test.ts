/** Extends `differential-collections.test.ts`, which sends each command once, by the options and the histories of streams. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { cases } from './differential/collections/cases.ts';
import { Pair } from './differential/collections/pair.ts';
import { randomStreamCommands, STREAM_KEYS } from './differential/collections/random-streams.ts';
import {
  compareCases,
  dumpOf,
  NODE_OPTIONS,
  nameOf,
  SEEDS,
  startWithTinyPages,
} from './differential/collections/run.ts';
import { STREAM_ARGUMENT_CASES, STREAM_CASES } from './differential/collections/stream-cases.ts';
import { pick } from './differential/random-words.ts';
import { startRedis } from './servers.ts';
import { testWith } from './tools.ts';

const GROUPS = 200;
const CASES_PER_DUMP = 300;

await testWith(t, ['redis-server'], 'streams behave as in Redis', async (t) => {
  const servers = await Promise.all([
    startRedis(t),
    RealCluster.start(t, 1, NODE_OPTIONS),
    startWithTinyPages(t),
  ]);
  const [redis, usual, tiny] = servers.map(({ addresses }) => addresses[0]) as [string, string, string];

  await t.test('options and errors, also with tiny pages, in a transaction and in a script', async (t) => {
    for (const [node, protocol, mode] of [
      [usual, 2, 'plain'],
      [tiny, 3, 'multi'],
      [usual, 3, 'script'],
    ] as const)
      await compareCases(t, await Pair.open(t, redis, node, protocol), cases(STREAM_CASES), mode);
  });

  await t.test('ids and numbers in every position', async (t) => {
    for (const left = cases(STREAM_ARGUMENT_CASES); left.length > 0;)
      await compareCases(t, await Pair.open(t, redis, usual, 2), left.splice(0, CASES_PER_DUMP), 'plain');
  });

  for (const seed of SEEDS)
    await t.test(`random commands (QUORAL_DIFFERENTIAL_SEED=${seed})`, async (t) => {
      const random = new SeededRandom(seed);
      const unused = new Set(
        [...COLLECTION_COMMANDS.values()].flatMap(({ name, group }) => (group === 'stream' ? name : [])),
      );
      for (const [node, protocol] of [
        [usual, 3],
        [tiny, 2],
      ] as const) {
        const pair = await Pair.open(t, redis, node, protocol);
        const steps = randomStreamCommands(random, GROUPS).flatMap((commands, i) => {
          for (const words of commands) unused.delete(nameOf(words));
          const own = pair.stepsOf(commands, pick(random, ['plain', 'multi', 'script']));
          return i % 50 === 0 ? [...own, dumpOf(STREAM_KEYS)] : own;
        });
        t.strictSame(
          (await pair.differences(steps)).slice(0, 3),
          [],
          node === tiny ? 'tiny pages' : 'usual pages',
        );
      }
      t.strictSame([...unused], [], 'every command was sent');
    });
});
