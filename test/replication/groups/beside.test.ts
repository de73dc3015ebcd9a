/** Groups beside cluster changes, backups, shortages, a failed disk and cold files. */
import t from 'tap';
import { Space } from '../../../src/storage/space/space.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { Cluster } from '../../support/cluster.ts';
import { ColdCluster, VALUE } from '../../support/cold-cluster.ts';
import { inLong } from '../../support/long.ts';
import { sessionAt } from '../../support/watch-recorder.ts';
import { leftovers, runAlone, runGroup, startAlone, startGroup } from './rig.ts';

const KEYS = Array.from({ length: 16 }, (_, i) => `k${i}`);
const ALL_OK = KEYS.map(() => 'OK');
const setAll = (value: unknown) => KEYS.map((key) => `SET ${key} ${value}`);

/** Sets the keys to 1, 2, 3 and so on, as a connection would. Each round first reads what the one before has written. */
class Writer {
  readonly problems: string[] = [];
  grouped = 0;
  alone = 0;
  #isStopped = false;
  readonly #running: Promise<void>;

  constructor(cluster: Cluster, node: string, prefix = '') {
    this.#running = this.#run(cluster, node, prefix);
  }

  async #run(cluster: Cluster, node: string, prefix: string): Promise<void> {
    const session = sessionAt(cluster, node);
    for (let round = 1; !this.#isStopped; round++) {
      const lines = KEYS.flatMap((key) => [`GET ${prefix}${key}`, `SET ${prefix}${key} ${round}`]);
      const results: string[] = [];
      while (results.length < lines.length) {
        const taken = await startGroup(session, lines.slice(results.length));
        results.push(...taken);
        this.grouped += taken.length;
        if (results.length === lines.length) break;
        results.push(await startAlone(session, lines[results.length]!));
        this.alone++;
      }
      const expected = KEYS.flatMap(() => [round === 1 ? 'nil' : round - 1, 'OK']);
      if (results.join() !== expected.join()) this.problems.push(`round ${round}: ${results}`);
    }
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }
}

t.test('groups keep their results and most of their size while slots move', async (t) => {
  const cluster = await Cluster.formed();
  // The coordinator is far away, so that the others make a cutover while they hold its keys.
  for (const node of ['a', 'b', 'd']) cluster.network.setDelay('c', node, [20, 30]);
  const writers = [new Writer(cluster, 'c')];
  await cluster.run(25);
  writers.push(new Writer(cluster, 'c', 'other'));
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.linked();
  await cluster.settled();
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  await cluster.eventually(() => cluster.isRemoved('b'));
  await cluster.until(Promise.all(writers.map((writer) => writer.stop())));
  for (const { problems, grouped, alone } of writers) {
    t.strictSame(problems, []);
    t.ok(grouped > 10 * alone, `${grouped} commands in groups, ${alone} alone`);
  }
  await cluster.run(100);
  t.equal(leftovers(cluster), 0);
});

t.test('a backup has a prefix of the writes', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  // A group passes the nodes that get the backup's hold early before the others get it.
  for (const node of ['d', 'e']) cluster.network.setDelayOneWay('b', node, [2, 9]);
  for (const node of ['b', 'c']) cluster.network.setDelayOneWay('a', node, [0.1, 4]);
  const writer = new Writer(cluster, 'a');
  for (let i = 0; i < inLong(12, 4); i++) {
    await cluster.run(20);
    const backup = await new BackupClient(cluster, 'b').begin();
    const content = await backup.read();
    const rounds = KEYS.map((key) => Number(content.get(key) ?? 0));
    t.ok(
      rounds.every((round, at) => round <= (rounds[at - 1] ?? round) && round >= rounds[0]! - 1),
      `${rounds}`,
    );
    await backup.call({ op: 'end' });
  }
  await cluster.until(writer.stop());
  t.strictSame(writer.problems, []);
});

t.test('groups go on while one replica is full, and leave NO_SPACE to a request of its own', async (t) => {
  const cluster = await Cluster.formed();
  const fill = async (node: string): Promise<void> => {
    const space = cluster.machine(node).node!.space!;
    // The node's own monitors would take the report back.
    space.report = () => {};
    Space.prototype.report.call(space, 'disk', 'exhausted');
    await cluster.run(1000);
  };
  await fill('c');
  t.strictSame(await runGroup(cluster, 'a', ...setAll(1)), ALL_OK);
  t.equal(cluster.storedBytes('c', 'k0'), undefined);
  await fill('b');
  t.strictSame(await runGroup(cluster, 'a', 'GET k0', 'DEL k1', 'SET new 1'), ['1', '1']);
});

t.test('groups go on while a slow disk has filled the memory for them on one replica', async (t) => {
  const cluster = await Cluster.formed({ hasLargeFiles: true });
  cluster.disk('c').delayEveryWrite();
  cluster.disk('c').writeMs = [5000, 5000];
  const large = 'x'.repeat(999_000);
  let taken = 0;
  for (let i = 0; i < 70; i++) taken += (await runGroup(cluster, 'a', `SET k ${large}`)).length;
  t.equal(taken, 70);
  t.equal(cluster.gauges('c')!.heldGroups, 67, 'it has kept 64 MiB');
  for (let i = 0; i < 30; i++) await runGroup(cluster, 'a', 'SET k small');
  t.ok(cluster.gauges('c')!.heldGroups! < 67 + 20, 'a small group counts with its objects');
});

t.test("a replica's disk fails during the commit", async (t) => {
  for (const node of ['a', 'b']) {
    const cluster = await Cluster.formed();
    cluster.disk(node).failure = 'input/output error';
    t.strictSame(await runGroup(cluster, 'a', ...setAll(1)), ALL_OK, node);
    await cluster.run(1000);
    t.strictSame(await runGroup(cluster, 'a', ...setAll(2), 'GET k0'), [...ALL_OK, '2']);
    cluster.disk('c').failure = 'input/output error';
    t.strictSame(
      await runGroup(cluster, 'a', 'GET k0', 'SET k1 3'),
      ['failed', 'unknown'],
      'and then a second one',
    );
    t.equal(leftovers(cluster), 0);
  }
});

t.test('holds end although a second node has failed', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'], options: { replicas: 5 } });
  void startGroup(sessionAt(cluster, 'a'), setAll(1));
  await cluster.run(0.05);
  for (const node of ['a', 'b']) cluster.pause(node);
  await cluster.run(5);
  t.equal(cluster.gauges('c')!.heldKeys, KEYS.length);
  t.strictSame(await runAlone(cluster, 'c', 'GET k0'), ['nil'], 'within the default timeout');
});

t.test('with one replica per key, only a single owner runs groups', async (t) => {
  const cluster = await Cluster.formed({ options: { replicas: 1 } });
  t.equal(sessionAt(cluster, 'a').canGroup, false);
});

t.test('a group loads cold records off the main thread', async (t) => {
  const cold = await ColdCluster.start();
  const { cluster } = cold;
  await cold.store(KEYS);
  const disks = cluster.names.map((node) => cluster.disk(node));
  for (const disk of disks) disk.setCold(() => true);
  const blockingReads = () => disks.reduce((sum, disk) => sum + disk.blockingReads, 0);
  const before = blockingReads();
  t.strictSame(await runGroup(cluster, 'a', ...KEYS.map((key) => `GET ${key}`), 'DEL k0'), [
    ...KEYS.map(() => VALUE),
    '1',
  ]);
  t.equal(blockingReads(), before);
});
