/** Atomic operations in groups, on a virtual cluster: their results and rounds, what ends a prefix, and their promises. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { Cluster } from '../../support/cluster.ts';
import { inLong } from '../../support/long.ts';
import { RespClient } from '../../support/resp-client.ts';
import { sessionAt } from '../../support/watch-recorder.ts';
import { leftovers, runAlone, runGroup, startAll, startAlone, startGroup } from './rig.ts';

const THREE = ['a', 'b', 'c'];
const FIVE = [...THREE, 'd', 'e'];
const FAR_MS = 2 ** 41;
const numbered = <T>(count: number, item: (i: number) => T) =>
  Array.from({ length: count }, (_, i) => item(i));

/** The slots with an outstanding promise, summed over the nodes, once the messages in flight have arrived. */
async function promisesLeft(cluster: Cluster): Promise<number> {
  await cluster.run(20);
  const counts = cluster.names.map(
    (name) => cluster.machine(name).parts!.promises.slotsWithOutstanding().size,
  );
  return counts.reduce((sum, count) => sum + count);
}

const LINES = [
  'GET #',
  'SET # 5',
  `SET # 7 ${FAR_MS}`,
  'DEL #',
  'DEL #',
  'INCR #',
  'INCR #',
  'APPEND # 1',
  'SETNX # 9',
  `PEXPIREAT # ${FAR_MS + 1}`,
  'PEXPIREAT # 1',
  'PEXPIRETIME #',
  'RPUSH # x y',
  'LPOP #',
  'LRANGE # 0 -1',
  'HSET # f v',
  'HGET # f',
];

for (const nodes of [['a'], THREE, FIVE])
  t.test(`on ${nodes.length} nodes, a group gives the results of single requests`, async (t) => {
    const cluster = await Cluster.formed({ nodes });
    const random = new SeededRandom(nodes.length);
    const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
    for (let round = 0; round < inLong(150, 40); round++) {
      const lines = numbered(1 + random.below(12), () => pick(LINES).replace('#', `#${random.below(3)}`));
      const named = (name: string) => lines.map((line) => line.replace('#', name));
      const node = pick(['a', nodes.at(-1)!]);
      const grouped = await runGroup(cluster, node, ...named('grouped'));
      const alone = await runAlone(cluster, node, ...named('alone'));
      if (grouped.join() !== alone.join()) t.strictSame(grouped, alone, `round ${round}: ${lines}`);
      await cluster.run(10);
    }
    t.equal(leftovers(cluster), 0);
    t.equal(await promisesLeft(cluster), 0);
  });

t.test('only a stored base needs a prepare round, and only without the fast path', async (t) => {
  const cluster = await Cluster.formed();
  const prepares = async (node: string, ...lines: string[]): Promise<number> => {
    const before = (await cluster.requests(node)).atomicRounds!;
    t.equal((await runGroup(cluster, node, ...lines)).length, lines.length);
    await cluster.run(10);
    return (await cluster.requests(node)).atomicRounds! - before;
  };
  const counters = numbered(400, (i) => `INCR k${i % 200}`);
  t.equal(await prepares('a', ...counters), 200, 'one for each key');
  t.equal(await prepares('a', ...counters), 0, 'the fast path');
  t.equal(await prepares('b', 'INCR k0'), 1, 'another node');
  t.equal(await prepares('a', 'INCR k0', 'INCR k1'), 1, 'the other node has written one key');
  t.equal(
    await prepares('a', 'SET s 1', 'INCR s', 'DEL s', 'INCR s', 'INCR s', 'LRANGE other 0 -1'),
    0,
    'no stored base',
  );
  t.equal(await prepares('a', 'DEL l', 'RPUSH l x'), 1, 'a DEL reports what is stored');
  await cluster.run(12_000);
  t.equal(await prepares('a', 'INCR k2'), 1, 'the GC watermark could pass the next version of an old chain');
  t.strictSame(await runAlone(cluster, 'c', 'GET k0', 'INCR k1', 'GET s'), ['6', '6', '2']);
});

t.test('what an operation cannot do in a group ends the prefix, and leaves no promise', async (t) => {
  const cluster = await Cluster.formed({ nodes: FIVE });
  const element = 'x'.repeat(5000);
  const soonMs = Math.round(cluster.clock.wallMs()) + 200;
  await runAlone(
    cluster,
    'b',
    `RPUSH paged ${numbered(20, () => element).join(' ')}`,
    `SET large ${'x'.repeat(70_000)}`,
    'HSET due f v g w',
    `HPEXPIREAT due ${soonMs} FIELDS 1 f`,
  );
  await cluster.run(200);
  const cases = [
    'RPUSH paged x',
    'LRANGE paged 0 0',
    `PEXPIREAT large ${FAR_MS}`,
    `RPUSH grows ${numbered(20, () => element).join(' ')}`,
    `APPEND long ${'x'.repeat(70_000)}`,
    'HSET due h v',
    'HGET due f',
  ];
  for (const node of FIVE)
    for (const line of cases) {
      const results = await runGroup(
        cluster,
        node,
        'SET k 1',
        'INCR n',
        line,
        'INCR n',
        'INCR other',
        'SET k 2',
      );
      t.equal(results.length, 2, `${line.slice(0, 20)} through ${node}`);
      await cluster.run(10);
    }
  t.strictSame(await runGroup(cluster, 'a', 'SET past 1 1', 'INCR past'), ['OK'], 'its own expired write');
  t.strictSame(await runAlone(cluster, 'b', 'GET k', 'GET n', 'GET other', 'GET grows'), [
    '1',
    String(FIVE.length * cases.length),
    'nil',
    'nil',
  ]);
  t.equal(await promisesLeft(cluster), 0);
});

t.test('an expired base is absent, and a group that is full ends early', async (t) => {
  const cluster = await Cluster.formed();
  await runAlone(cluster, 'b', `SET due 5 ${Math.round(cluster.clock.wallMs()) + 50}`);
  await cluster.run(60);
  t.strictSame(await runGroup(cluster, 'a', 'INCR due', 'PEXPIRETIME due'), ['1', '0']);
  const { length } = await runGroup(cluster, 'a', ...numbered(300, () => `APPEND log ${'x'.repeat(50)}`));
  t.ok(length > 100 && length < 300, `${length} taken`);
  t.strictSame(await runAlone(cluster, 'c', 'APPEND log x'), [String(50 * length + 1)]);
});

t.test('a prefix that ends between two operations on a key stores only the first', async (t) => {
  const cluster = await Cluster.formed();
  const holding = startGroup(sessionAt(cluster, 'c'), ['SET held 1']);
  await cluster.run(0.05);
  cluster.pause('c');
  await cluster.run(10);
  const lines = ['INCR n', 'SETNX n 9', 'SET held 2', 'INCR n', 'INCR other'];
  t.strictSame(await runGroup(cluster, 'a', ...lines), ['1', 'false']);
  cluster.resume('c');
  await cluster.until(holding);
  await cluster.run(1000);
  t.equal(await promisesLeft(cluster), 0);
  t.strictSame(await runAlone(cluster, 'a', 'INCR n'), ['2']);
});

t.test('an operation that changes nothing sees a write that came after its base', async (t) => {
  const cluster = await Cluster.formed();
  await runGroup(cluster, 'a', 'INCR k');
  await cluster.run(10);
  cluster.network.setDelayOneWay('b', 'a', [100, 100]);
  await runAlone(cluster, 'b', 'DEL k');
  const results = await cluster.until(startAll(sessionAt(cluster, 'a'), ['SETNX k 5', 'SET other 1']));
  t.strictSame(results, ['true', 'OK']);
});

for (const nodes of [THREE, FIVE])
  t.test(`groups and single requests on ${nodes.length} nodes share counters without a loss`, async (t) => {
    const cluster = await Cluster.formed({ nodes });
    const seen: number[][] = [[], [], []];
    const clients = numbered(8, async (client) => {
      const session = sessionAt(cluster, nodes[client % 3]!);
      for (let round = 0; round < inLong(20, 6); round++) {
        const keys = numbered(client < 6 ? 12 : 1, () => cluster.random.below(seen.length));
        const lines = keys.map((key) => `INCR k${key}`);
        const results = client < 6 ? await startAll(session, lines) : [await startAlone(session, lines[0]!)];
        for (const [i, key] of keys.entries()) seen[key]!.push(Number(results[i]));
      }
    });
    await cluster.until(Promise.all(clients));
    for (const values of seen)
      t.strictSame(
        values.toSorted((a, b) => a - b),
        numbered(values.length, (i) => i + 1),
      );
    t.equal(await promisesLeft(cluster), 0);
    t.equal(leftovers(cluster), 0);
  });

t.test('the promises of a group with an unknown outcome stay', async (t) => {
  const cluster = await Cluster.formed();
  for (const node of ['b', 'c']) cluster.network.setDelay('a', node, [10, 10]);
  const running = startGroup(sessionAt(cluster, 'a'), ['INCR k', 'GET k', 'SET later 1']);
  const { promises } = cluster.machine('a').parts!;
  // The answers to STAGE are on their way.
  await cluster.run(37);
  for (const node of ['b', 'c']) cluster.network.cutOneWay('a', node);
  t.strictSame(await cluster.until(running), ['unknown', 'failed', 'unknown']);
  t.equal(promises.slotsWithOutstanding().size, 1);
});

t.test('a prepare round without replies gives up early, and does not count as progress', async (t) => {
  const cluster = await Cluster.formed();
  const { admission, roundTrips } = cluster.machine('a').parts!.coordinator;
  await cluster.run(1000);
  for (const node of ['b', 'c']) cluster.pause(node);
  const startMs = cluster.clock.monotonicMs();
  const session = sessionAt(cluster, 'a');
  t.strictSame(await cluster.until(startGroup(session, ['INCR k', 'SET later 1'])), []);
  t.ok(
    cluster.clock.monotonicMs() - startMs < roundTrips.requestTimeoutMs,
    'the command has time to run alone',
  );
  void startAlone(session, 'INCR k');
  await cluster.run(300);
  t.ok(admission.writeLoad.succeededAtMs < startMs, 'no request gets more time because of it');
});

t.test('an operation behind the DEL of an absent key does not hide a two-phase write', async (t) => {
  const cluster = await Cluster.formed();
  cluster.cut('a', 'c');
  await cluster.run(5000);
  cluster.network.setDelay('a', 'b', [1, 1]);
  cluster.network.setDelay('b', 'c', [4, 4]);
  for (let atMs = 4; atMs <= 13; atMs++) {
    const setting = startAlone(sessionAt(cluster, 'c'), `SET k${atMs} 100`);
    await cluster.run(atMs);
    const running = startAll(sessionAt(cluster, 'a'), [`DEL k${atMs}`, `INCR k${atMs}`]);
    const [set, results] = await cluster.until(Promise.all([setting, running]));
    const seen = [set, ...results, ...(await runAlone(cluster, 'b', `GET k${atMs}`))].join(' ');
    // Of the SET's replicas, one may have accepted it, one passed it, and one is cut off.
    t.ok(
      ['OK 1 1 1', 'OK 0 101 101', 'OK 0 1 100', 'unknown 0 1 1'].includes(seen),
      `after ${atMs} ms: ${seen}`,
    );
    await cluster.run(50);
  }
});

t.test('a flush that begins during the prepare round ends the prefix', async (t) => {
  const cluster = await Cluster.formed();
  const running = startGroup(sessionAt(cluster, 'a'), ['SET first 1', 'INCR k']);
  const { flushFences } = cluster.machine('a').parts!.coordinator;
  flushFences.hold({ id: 'flush' }, 1000);
  t.strictSame(await cluster.until(running), ['OK']);
  t.equal(await promisesLeft(cluster), 0);
});

t.test('a caller that caches keys gets a version for each change', async (t) => {
  const cluster = await Cluster.formed();
  const session = sessionAt(cluster, 'a');
  const seen: string[] = [];
  const versions = new Set<string>();
  const note = (what: string, version: unknown): void => {
    seen.push(what);
    versions.add(JSON.stringify(version));
  };
  session.observer = {
    wantsReads: true,
    wantsOwnVersions: true,
    isNoLoop: false,
    onRead: (key, version) => note(`read ${key}`, version),
    onWrite: ({ key, effect, version }) => note(`${effect} ${key}`, version),
    onTransaction() {},
  };
  t.strictSame(await cluster.until(startGroup(session, ['INCR k', 'GET k', 'INCR k'])), ['1', '1']);
  t.strictSame([seen.toSorted(), versions.size], [['changed k', 'read k'], 1]);
});

t.test('the events of operations and of plain writes keep their order', async (t) => {
  const cluster = await Cluster.formed();
  const client = await RespClient.connect(cluster, 'b');
  await client.lines('CONFIG SET notify-keyspace-events EA');
  await cluster.run(1000);
  await client.lines('PSUBSCRIBE __keyevent@0__:*');
  await cluster.run(100);
  await runGroup(
    cluster,
    'a',
    'INCR x',
    'SET y 1',
    'SETNX y 2',
    'RPUSH y 1',
    `PEXPIREAT y ${FAR_MS}`,
    'DEL x',
  );
  await cluster.run(100);
  const events = client.replies.flatMap((reply) => /@0__:(\w+)\W+[xy]/.exec(reply)?.[1] ?? []);
  t.strictSame(events, ['incrby', 'set', 'expire', 'del']);
});
