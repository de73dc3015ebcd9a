/** Groups on a virtual cluster: their results, what ends a prefix, and what waits for a hold. */
import t from 'tap';
import { notifyingCluster } from '../../features/notify/events/rig.ts';
import { Cluster } from '../../support/cluster.ts';
import { chooseVictims } from '../../support/evictor.ts';
import { RespClient } from '../../support/resp-client.ts';
import { sessionAt } from '../../support/watch-recorder.ts';
import { leftovers, runAlone, runGroup, startAlone, startGroup } from './rig.ts';

const FIVE = ['a', 'b', 'c', 'd', 'e'];
const numbered = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => line(i));

for (const nodes of [['a'], ['a', 'b', 'c'], FIVE])
  t.test(`a group on ${nodes.length} nodes gives the results of its commands in order`, async (t) => {
    const cluster = await Cluster.formed({ nodes });
    const last = nodes.at(-1)!;
    await runAlone(cluster, last, 'SET old 1', 'SET gone 1');
    await cluster.run(10);
    const lines = [
      'GET old',
      'GET new',
      'SET new 2',
      'GET new',
      'DEL gone',
      'DEL gone',
      'GET gone',
      'DEL never',
    ];
    t.strictSame(await runGroup(cluster, 'a', ...lines), ['1', 'nil', 'OK', '2', '1', '0', 'nil', '0']);
    t.strictSame(await runGroup(cluster, 'a', 'SET old 3', 'DEL old', 'SET old 4', 'GET old'), [
      'OK',
      '1',
      'OK',
      '4',
    ]);
    t.strictSame(await runAlone(cluster, last, 'GET old', 'GET new', 'GET gone'), ['4', '2', 'nil']);
    t.ok(
      nodes.every((node) => cluster.storedBytes(node, 'never') === undefined),
      'an absent key gets no tombstone',
    );
    t.equal((await runGroup(cluster, 'a', ...numbered(200, (i) => `SET one ${i}`))).length, 200);
    t.equal(
      (await runGroup(cluster, 'a', ...numbered(600, (i) => `SET k${i} ${i}`))).length,
      512,
      'a group is bounded',
    );
    t.strictSame(await runGroup(cluster, last, 'GET one', ...numbered(300, (i) => `GET k${i}`)), [
      '199',
      ...numbered(300, String),
    ]);
    await cluster.run(20);
    t.equal(leftovers(cluster), 0);
  });

t.test('what needs a request of its own ends the prefix, and nothing behind it is stored', async (t) => {
  const cluster = await Cluster.formed();
  const soonMs = cluster.clock.wallMs() + 50;
  await runGroup(cluster, 'a', `SET due 1 ${Math.round(soonMs)}`, `SET large ${'x'.repeat(70_000)}`);
  await cluster.run(60);
  for (const line of ['GET due', 'DEL due', 'GET large'])
    t.strictSame(
      await runGroup(cluster, 'a', 'SET k before', line, 'SET k behind', 'SET other 1'),
      ['OK'],
      line,
    );
  t.strictSame(await runGroup(cluster, 'a', 'SET past 1 1', 'GET past'), ['OK'], 'its own expired write');
  t.strictSame(await runAlone(cluster, 'b', 'GET k', 'GET other'), ['before', 'nil']);
  t.strictSame(
    await runGroup(cluster, 'a', 'SET due 2', 'DEL large'),
    ['OK', '1'],
    'a write needs no old value',
  );
});

t.test('groups need feature level 12 and majority quorums', async (t) => {
  const old = await Cluster.formed({ options: { featureLevelMax: 11 } });
  t.equal(sessionAt(old, 'a').canGroup, false);
  const session = sessionAt(await Cluster.formed(), 'a');
  t.equal(session.canGroup, true);
  session.w = 3;
  t.strictSame(await startGroup(session, ['SET k 1']), []);
});

t.test('requests, listings and other groups meet the holds of a frozen coordinator', async (t) => {
  const cluster = await Cluster.formed();
  const scanner = await RespClient.connect(cluster, 'b');
  await runAlone(cluster, 'b', 'SET read 1', 'SET counter 1');
  await cluster.run(10);
  const group = startGroup(sessionAt(cluster, 'a'), ['GET read', 'SET written 2', 'SET counter 5']);
  await cluster.run(0.05);
  cluster.pause('a');
  await cluster.run(10);
  const ended: string[] = [];
  const session = sessionAt(cluster, 'b');
  for (const line of ['GET read', 'GET written', 'INCR counter', 'SET read 3'])
    void startAlone(session, line).then((result) => ended.push(`${line}: ${result}`));
  void scanner.ask('SCAN', '0').then(() => ended.push('scan'));
  t.strictSame(await runGroup(cluster, 'c', 'SET free 1', 'GET written'), ['OK']);
  t.strictSame(ended, ['GET read: 1']);
  await cluster.run(600);
  t.strictSame(ended.toSorted(), [
    'GET read: 1',
    'GET written: nil',
    'INCR counter: 2',
    'SET read 3: OK',
    'scan',
  ]);
  cluster.resume('a');
  t.strictSame(await cluster.until(group), [], 'the group can run again');
  t.strictSame(await runAlone(cluster, 'a', 'GET written', 'GET counter'), ['nil', '2']);
  t.equal(leftovers(cluster), 0);
});

t.test('groups on the same keys take turns, oldest first', async (t) => {
  const cluster = await Cluster.formed();
  const groups = numbered(8, String).map((i) =>
    startGroup(sessionAt(cluster, 'a'), ['GET x', `SET x ${i}`, `SET y ${i}`]),
  );
  const results = await cluster.until(Promise.all(groups));
  t.strictSame(
    results.map(String),
    numbered(8, (i) => `${i === 0 ? 'nil' : i - 1},OK,OK`),
  );
  await cluster.run(20);
  t.equal(leftovers(cluster), 0);
});

t.test('exactly one of concurrent deletes finds the key', async (t) => {
  const cluster = await Cluster.formed();
  for (let round = 0; round < 60; round++) {
    await runAlone(cluster, 'a', `SET k${round} 1`);
    const deletes = cluster.names.map(async (node, i) => {
      const session = sessionAt(cluster, node);
      await new Promise<void>((resolve) => cluster.clock.setTimer(cluster.random.next() * 4, resolve));
      const [result] = i === round % 4 ? [] : await startGroup(session, [`DEL k${round}`]);
      return result ?? startAlone(session, `DEL k${round}`);
    });
    const results = await cluster.until(Promise.all(deletes));
    if (results.toSorted().join() !== '0,0,1') t.fail(`round ${round}: ${results}`);
  }
  t.equal(leftovers(cluster), 0);
});

for (const nodes of [['a', 'b', 'c'], FIVE])
  t.test(`with one of ${nodes.length} nodes down, groups go on and leave hints`, async (t) => {
    const cluster = await Cluster.formed({ nodes });
    cluster.crash('c');
    await cluster.run(100);
    t.strictSame(
      await runGroup(cluster, 'a', ...numbered(40, (i) => `SET k${i} ${i}`)),
      numbered(40, () => 'OK'),
    );
    t.strictSame(await runGroup(cluster, 'b', 'GET k7', 'DEL k8'), ['7', '1']);
    const hintsOf = async (node: string) => ((await cluster.status(node)).hints as { hints: number }).hints;
    let hints = 0;
    for (const node of nodes) if (node !== 'c') hints += await hintsOf(node);
    await cluster.restart('c');
    await cluster.run(3000);
    const copies = numbered(40, (i) => `k${i}`).filter(
      (key) => cluster.storedBytes('c', key) !== undefined,
    ).length;
    t.ok(copies > 0 && hints >= copies, `${hints} hints have brought ${copies} keys`);
  });

t.test('the writes of a group have their keyspace events, in order', async (t) => {
  const cluster = await Cluster.formed();
  const client = await RespClient.connect(cluster, 'b');
  await client.lines('CONFIG SET notify-keyspace-events EAn');
  await cluster.run(1000);
  await client.lines('PSUBSCRIBE __keyevent@0__:*');
  await cluster.run(100);
  await runGroup(cluster, 'a', 'SET x 1', `SET x 2 ${2 ** 41}`, 'GET x', 'DEL y', 'DEL x');
  await cluster.run(100);
  const events = client.replies.flatMap((reply) => /@0__:(\w+)\W+x/.exec(reply)?.[1] ?? []);
  t.strictSame(events, ['new', 'set', 'set', 'expire', 'del']);
});

t.test('a value whose deadline passes while a group holds it has no `expired` event', async (t) => {
  const { cluster, eventsAfter } = await notifyingCluster('Egx');
  const expiryMs = cluster.clock.wallMs() + 100;
  await runGroup(cluster, 'a', `SET deleted 1 ${expiryMs}`, `SET read 1 ${expiryMs}`);
  for (const node of ['b', 'c']) cluster.network.setDelay('a', node, [20, 20]);
  // The replicas get STAGE before the deadline, and COMMIT after it.
  await eventsAfter(expiryMs - 40 - cluster.clock.wallMs());
  t.strictSame(await runGroup(cluster, 'a', 'GET read', 'DEL deleted'), ['1', '1']);
  t.strictSame(await eventsAfter(3000), ['del deleted', 'expired read']);
});

t.test('a victim that a group overwrites does not count as evicted', async (t) => {
  const cluster = await Cluster.formed();
  const keys = numbered(8, (i) => `k${i}`);
  const setAll = (value: number) => keys.map((key) => `SET ${key} ${value}`);
  await runGroup(cluster, 'a', ...setAll(1));
  await cluster.run(20);
  const evictions = keys.map((key) => chooseVictims(cluster, 'b', [key]));
  // The hold on c outlasts those on the other replicas.
  cluster.network.setDelay('a', 'c', [50, 50]);
  const group = startGroup(sessionAt(cluster, 'a'), setAll(2));
  await cluster.run(60);
  const outcomes = await cluster.until(Promise.all(evictions.map((evict) => evict())));
  t.strictSame(new Set(outcomes.flat()), new Set(['spared']));
  t.equal((await cluster.until(group)).length, keys.length);
});

t.test('a node whose disk hangs still counts the keys of a group', async (t) => {
  const cluster = await Cluster.formed();
  const client = await RespClient.connect(cluster, 'a');
  cluster.disk('a').delayEveryWrite();
  cluster.disk('a').writeMs = [20_000, 20_000];
  await runGroup(cluster, 'b', 'SET x 1', 'SET y 1');
  client.send('DBSIZE\r\n');
  await cluster.run(50);
  t.strictSame(client.replies, [':2']);
});

t.test('a scan and a listing wait until the records of a group are in the log', async (t) => {
  const cluster = await Cluster.formed();
  const clients = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'b')];
  for (const node of cluster.names) {
    cluster.disk(node).delayEveryWrite();
    cluster.disk(node).writeMs = [100, 100];
  }
  void startGroup(sessionAt(cluster, 'a'), ['SET x 1']);
  await cluster.run(20);
  t.equal(cluster.gauges('b')!.heldKeys, 0);
  clients[0]!.send('SCAN 0 COUNT 1000\r\n');
  clients[1]!.send('KEYS *\r\n');
  await cluster.run(1000);
  t.strictSame(
    clients.flatMap(({ replies }) => replies),
    ['["0", ["x"]]', '["x"]'],
  );
});
