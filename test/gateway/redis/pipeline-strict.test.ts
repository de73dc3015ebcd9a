/** The default order of a connection's commands, on simulated nodes: their replies and errors, and the switch to that default. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { show } from '../../clients/resp-reply.ts';
import { Cluster } from '../../support/cluster.ts';
import { inLong } from '../../support/long.ts';
import { RespClient } from '../../support/resp-client.ts';

const ABORTED = /^-ABORTED not executed, .* unknown$/;
const UNKNOWN = /; it may have happened$/;

const times = <T>(count: number, item: (i: number) => T) => Array.from({ length: count }, (_, i) => item(i));

async function pipeline(client: RespClient, lines: readonly string[]): Promise<string[]> {
  return (await client.pipeline(lines.map((line) => line.split(' ')))).map((reply) => show(reply!));
}

const COMMANDS = [
  ...['SET s# v@', 'SET s# v@', 'GET s#', 'GET s#', 'DEL s#', 'SET s# v@ NX', 'GETSET s# v@', 'APPEND s# x'],
  ...[
    'INCR n#',
    'INCR s#',
    'EXPIRE n# 1000',
    'PERSIST n#',
    'EXPIRE n# soon',
    'EXISTS n#',
    'MGET s#',
    'TYPE l#',
  ],
  ...['RPUSH l# @@@@ @@@@', 'LPOP l#', 'LRANGE l# 0 -1', 'GET l#', 'HSET h# f# @', 'HGET h# f#', 'DEL l#'],
];
const SEVERAL_KEYS = [
  ...['MSET s# v@ s# w@', 'MSET s#', 'MGET s# s# l#', 'DEL s# n#', 'RENAME s# s#', 'LMOVE l# l# LEFT RIGHT'],
  ...["EVAL return(redis.call('INCR',KEYS[1])) 1 n#", 'PUBLISH c @', 'QUORAL GET s# R 3', 'ECHO @'],
];

t.test('each command of a pipeline gets the reply that it gets alone', async (t) => {
  for (let seed = 1; seed <= inLong(12, 3); seed++) {
    const random = new SeededRandom(seed);
    // With small pages, the lists cannot join a group.
    const cluster = await Cluster.formed({ seed, options: seed % 2 === 0 ? { pageBytes: 16 } : {} });
    const [alone, pipelined] = [
      await RespClient.connect(cluster, 'a'),
      await RespClient.connect(cluster, 'b'),
    ];
    await alone.run('SELECT', '1');
    const forms = seed % 3 === 0 ? [...COMMANDS, ...SEVERAL_KEYS] : COMMANDS;
    const lines = times(300, (i) =>
      forms[random.below(forms.length)]!.replaceAll('#', () => `${random.below(4)}`).replaceAll('@', `${i}`),
    );
    const expected: string[] = [];
    for (const line of lines) expected.push(...(await cluster.until(pipeline(alone, [line]))));
    t.strictSame(await cluster.until(pipeline(pipelined, lines)), expected, `seed ${seed}`);
  }
});

/** The other replicas stall about `leadMs` before a batch would end. @returns the replies of its pipeline, and the lock that this would release. */
async function stalled(line: (i: number) => string, leadMs: number): Promise<string[]> {
  const cluster = await Cluster.formed({ delayMs: [1, 1] });
  cluster.network.pieceBytesMax = 0;
  const client = await RespClient.connect(cluster, 'a');
  await client.lines('SET lock mine');
  let elapsedMs = 0;
  for (let i = 0; i < 3; i++) {
    const startMs = cluster.clock.monotonicMs();
    await cluster.until(pipeline(client, times(6, line)));
    elapsedMs = cluster.clock.monotonicMs() - startMs;
    await cluster.run(50);
  }
  const replying = pipeline(client, [...times(6, line), 'ECHO x', 'DEL lock']);
  await cluster.run(Math.max(0, elapsedMs - leadMs));
  for (const peer of ['b', 'c']) cluster.pause(peer);
  const replies = await cluster.until(replying);
  for (const peer of ['b', 'c']) cluster.resume(peer);
  await cluster.linked();
  return [...replies, await client.run('GET', 'lock')];
}

t.test('nothing overtakes a command whose outcome is indeterminate', async (t) => {
  const batches = {
    'plain writes': (i: number) => `SET k${i} v`,
    'atomic operations': (i: number) => `INCR k${i}`,
    'several keys': (i: number) => `MSET k${i} 1 other 1`,
  };
  for (const [name, line] of Object.entries(batches)) {
    let outcome: string[] = [];
    for (let leadMs = 2.5; leadMs < 10 && !UNKNOWN.test(outcome[0] ?? ''); leadMs += 2)
      outcome = await stalled(line, leadMs);
    t.matchStrict(outcome, [...times(6, () => UNKNOWN), '"x"', ABORTED, '"mine"'], name);
  }
});

t.test('a write behind a message in a shared transaction is visible only after its delivery', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [1, 1] });
  cluster.network.pieceBytesMax = 0;
  const [writer, reader, subscriber] = [
    await RespClient.connect(cluster, 'a'),
    await RespClient.connect(cluster, 'b'),
    await RespClient.connect(cluster, 'c'),
  ];
  await subscriber.run('SUBSCRIBE', 'news');
  await cluster.run(300);
  cluster.network.setDelayOneWay('a', 'c', [40, 40]);
  subscriber.replies.length = 0;
  const replying = pipeline(writer, ['MSET x 1 y 1', 'PUBLISH news last', 'MSET done 1 z 1']);
  const poll = async (): Promise<string[]> => {
    while (show((await reader.ask('GET', 'done'))!) !== '"1"');
    return [...subscriber.replies];
  };
  t.matchStrict((await cluster.until(poll())).join(), /last/);
  t.strictSame(await cluster.until(replying), ['+OK', ':1', '+OK']);
});

t.test('open connections become strict under load when the feature level rises', async (t) => {
  const cluster = await Cluster.joined({ options: { holdFeatureLevel: true } });
  const release = (name: string): Promise<void> => {
    const machine = cluster.machine(name);
    machine.options = { ...machine.options, holdFeatureLevel: false };
    return cluster.restart(name);
  };
  for (const name of ['a', 'b']) await release(name);
  await cluster.linked();
  const [writer, reader, chooser] = [
    await RespClient.connect(cluster, 'a'),
    await RespClient.connect(cluster, 'b'),
    await RespClient.connect(cluster, 'a'),
  ];
  const modeOf = (client: RespClient) => client.run('QUORAL', 'PIPELINE');
  t.strictSame(
    [await modeOf(writer), await chooser.run('QUORAL', 'PIPELINE', 'fenced')],
    ['"fenced"', '+OK'],
  );

  const keys = times(4, (i) => `n${i}`);
  const counts = new Map(keys.map((key) => [key, 0]));
  const problems: string[] = [];
  let [isRunning, checksOrder, checkedReads] = [true, false, 0];
  const sleep = () => new Promise<void>((resolve) => cluster.clock.setTimer(10, resolve));
  // Each client keeps two pipelines in flight, so its connection is never idle.
  async function write(): Promise<void> {
    while (isRunning) {
      const replies = await pipeline(writer, [...keys.map((key) => `INCR ${key}`), 'SET s v', 'GET s']);
      for (const [i, key] of keys.entries()) {
        counts.set(key, counts.get(key)! + 1);
        if (replies[i] !== `:${counts.get(key)}`) problems.push(`INCR ${key}: ${replies[i]}`);
      }
      if (replies.at(-1) !== '"v"') problems.push(`GET s: ${replies.at(-1)}`);
      await sleep();
    }
  }
  async function read(): Promise<void> {
    while (isRunning) {
      const isChecked = checksOrder;
      const replies = await pipeline(
        reader,
        keys.toReversed().map((key) => `GET ${key}`),
      );
      const values = replies.map((reply) => (reply === '$-1' ? 0 : Number(JSON.parse(reply))));
      if (isChecked) checkedReads++;
      if (isChecked && values.some((value, i) => value < (values[i - 1] ?? 0)))
        problems.push(`read ${values}`);
      await sleep();
    }
  }
  const load = Promise.all([write(), write(), read(), read()]);
  await release('c');
  const isStrict = (name: string) => cluster.machine(name).node!.host!.redis.pipelineMode() === 'strict';
  await cluster.eventually(() => isStrict('a') && isStrict('b'));
  const before = counts.get('n0')!;
  t.ok(before > 0, 'the load began before the rise');
  // The pipelines that were in flight have ended by then.
  await cluster.eventually(() => counts.get('n0')! > before + 2);
  checksOrder = true;
  await cluster.run(500);
  isRunning = false;
  await cluster.until(load);
  t.strictSame(problems, []);
  t.ok(checkedReads > 10);
  t.strictSame([await modeOf(writer), await modeOf(chooser)], ['"strict"', '"fenced"']);
});
