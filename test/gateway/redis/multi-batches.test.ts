/** Pipelined MULTIs share a transaction, and each still behaves as it does alone. */
import t, { type Test } from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { TransactionBatches } from '../../../src/gateway/redis/pipeline/transaction-batches.ts';
import { FLOOR_LEVEL } from '../../../src/membership/config/feature-level.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { show } from '../../clients/resp-reply.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const times = <T>(count: number, item: (i: number) => T) => Array.from({ length: count }, (_, i) => item(i));
const multi = (...lines: string[]) => ['MULTI', ...lines, 'EXEC'];

async function pipeline(client: RespClient, lines: readonly string[]): Promise<string[]> {
  return (await client.pipeline(lines.map((line) => line.split(' ')))).map((reply) => show(reply!));
}

async function formed(t: Test, options: ClusterOptions = {}) {
  const cluster = await Cluster.formed(options);
  cluster.network.pieceBytesMax = 0;
  const [client, other] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  const commits = t.capture(TransactionBatches.prototype, 'commit', TransactionBatches.prototype.commit);
  /** The replies of the EXECs. */
  const run = async (lines: readonly string[], on = client) =>
    (await cluster.until(pipeline(on, lines))).filter((_, i) => lines[i] === 'EXEC');
  const batches = () => commits().map(({ args }) => args[0].length);
  return { cluster, client, other, run, batches };
}

const QUEUED = [
  ...[
    'SET s# v@',
    'GET s#',
    'DEL s# n#',
    'INCR n#',
    'INCR s#',
    'RPUSH l# @',
    'LPOP l#',
    'MGET s# n#',
    'PUBLISH c @',
  ],
  ...["EVAL return(redis.call('INCR',KEYS[1]..'x')) 1 n#", 'RENAME s# s#'],
];
/** These keep an EXEC out of a batch, or discard it. */
const UNUSUAL = [
  'BLPOP l# 0',
  'ECHO @',
  'GET',
  `EVALSHA ${'0'.repeat(40)} 0`,
  'MULTI',
  'WATCH s#',
  'DISCARD',
];
const BETWEEN = ['SET s# w@', 'GET n#', 'WATCH n#', 'WATCH s# l#', 'UNWATCH', 'EXEC'];

t.test('each reply and each count is what it is without a pipeline', async (t) => {
  for (let seed = 1; seed <= 3; seed++)
    await t.test(`seed ${seed}`, async (t) => {
      const { cluster, client, other, batches } = await formed(t, { seed });
      const random = new SeededRandom(seed);
      const pick = (forms: readonly string[]) =>
        forms[random.below(forms.length)]!.replaceAll('#', () => `${random.below(3)}`).replaceAll(
          '@',
          `${random.below(99)}`,
        );
      const lines = times(60, () => [
        ...times(Number(random.below(3) === 0), () => pick(BETWEEN)),
        ...multi(...times(random.below(4), () => pick(random.below(12) === 0 ? UNUSUAL : QUEUED))),
      ]).flat();
      await other.run('SELECT', '1');
      await client.run('SELECT', '2');
      const expected: string[] = [];
      for (const line of lines) expected.push(...(await cluster.until(pipeline(other, [line]))));
      t.strictSame(await cluster.until(pipeline(client, lines)), expected);
      t.ok(batches().some((size) => size > 3));
      const counts = async (on: RespClient) =>
        (await on.run('INFO', 'commandstats', 'errorstats')).match(/\w+:c\w+=\d+|failed_calls=\d+/g)!.sort();
      t.strictSame(await counts(client), await counts(other));
    });
});

t.test('ten MULTIs are one batch, and publish in order', async (t) => {
  const { cluster, other, run, batches } = await formed(t);
  await other.run('SUBSCRIBE', 'c');
  const replies = await run(times(10, (i) => multi('INCR x', `INCR k${i}`, `PUBLISH c ${i}`)).flat());
  t.strictSame([replies, batches()], [times(10, (i) => `[:${i + 1}, :1, :1]`), [10]]);
  await cluster.run(50);
  t.strictSame(
    other.replies.slice(1),
    times(10, (i) => `["message", "c", "${i}"]`),
  );
});

t.test('a watch guards only its own EXEC', async (t) => {
  const { client, other, run, batches } = await formed(t);
  const lines = times(3, () => multi('INCR x', 'INCR y')).flat();
  await client.run('WATCH', 'w', 'x');
  t.strictSame([await run(lines), batches()], [['[:1, :1]', '[:2, :2]', '[:3, :3]'], [3]]);
  await client.run('WATCH', 'w');
  await other.run('SET', 'w', '1');
  t.strictSame(
    [await run(lines), batches()],
    [
      ['*-1', '[:4, :4]', '[:5, :5]'],
      [3, 2],
    ],
  );
  t.equal((await run(['WATCH w', 'MSET w 2 z 2', ...lines]))[0], '*-1', "after the client's own write");
});

t.test('a blocked client is served between two EXECs, and not within one', async (t) => {
  const { cluster, other, run } = await formed(t);
  const popped = other.ask('BLPOP', 'list', '0');
  await cluster.run(500);
  const replies = await run([
    ...multi('RPUSH list a', 'LPOP list', 'INCR n'),
    ...multi('INCR n', 'RPUSH list b'),
    ...multi('INCR n', 'LPOP list', 'INCR n'),
  ]);
  t.strictSame(replies, ['[:1, "a", :1]', '[:2, :1]', '[:3, $-1, :4]']);
  t.equal(show((await cluster.until(popped))!), '["list", "b"]');
});

for (const featureLevelMax of [undefined, FLOOR_LEVEL])
  t.test(`contended batches end only between EXECs, up to level ${featureLevelMax ?? 'max'}`, async (t) => {
    const options = { redisPipeline: 'strict', ...(featureLevelMax && { featureLevelMax }) } as const;
    const { cluster, other } = await formed(t, { options });
    // Two of these replies end a batch early.
    await other.run('SET', 'large', 'v'.repeat(70_000));
    const work = async (node: string): Promise<string[]> => {
      const client = await RespClient.open(cluster, node);
      const replies: string[] = [];
      for (let i = 0; i < 6; i++)
        replies.push(
          ...(await pipeline(client, times(3, () => multi('INCR x', 'GET large', 'INCR y')).flat())),
        );
      return replies.filter((reply) => !reply.startsWith('+')).map((reply) => reply.replace(/"v+.*", /, ''));
    };
    const replies = (await cluster.until(Promise.all(cluster.names.map(work)))).flat();
    t.strictSame(replies.sort(), times(54, (i) => `[:${i + 1}, :${i + 1}]`).sort());
    const forwarded = cluster.names.map(
      (name) => cluster.machine(name).node!.host!.service.transactionCounters.forwarded,
    );
    if (featureLevelMax === undefined) t.ok(Math.max(...forwarded) > 0);
  });

t.test('an EXEC behind an indeterminate batch is discarded, and the next MULTI stays open', async (t) => {
  const { cluster, client, run } = await formed(t);
  const { commit } = Steps.prototype;
  let isCommitting = false;
  const undo = patch(Steps.prototype, {
    commit(...args) {
      isCommitting = true;
      cluster.isolate('a');
      return commit.apply(this, args);
    },
  });
  const lines = times(2, () => multi('INCR x', 'INCR y')).flat();
  const first = pipeline(client, lines);
  await cluster.eventually(() => isCommitting).finally(undo);
  t.matchStrict(await run([...multi('INCR z', 'INCR y'), 'MULTI', 'INCR open']), [/^-EXECABORT .*ABORTED/]);
  t.matchStrict(
    [(await first)[3], (await first)[7]],
    times(2, () => /it may have happened$/),
  );
  cluster.heal();
  await cluster.linked();
  t.strictSame(await client.lines('EXEC', 'EXISTS z'), ['[:1]', ':0']);
});
