/**
 * A cluster of real nodes grows and shrinks while clients of both protocols write and read, from three to five and back, in the full form
 * from five to eight to four: nothing fails, no read is wrong, and nothing is lost.
 */
import { once } from 'node:events';
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import { connect, type KvClient } from '../../src/client/index.ts';
import { inFull } from '../support/long.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { run, until } from './program.ts';
import { countRecords, stopAndCompare, untilInSync } from './replica-data.ts';
import { type Store, Writers } from './writers.ts';

/** Each test program shares the machine with others. */
const MOVE_MS_MAX = inFull(300_000, 90_000);
const FIRST = inFull(5, 3);
const JOINING = inFull(['n6', 'n7', 'n8'], ['n4', 'n5']);
const LEAVING = inFull(['n2', 'n3', 'n4'], ['n2']);
const LOAD = { writers: 4, keysEach: 50, deleteEvery: 11, pauseMs: 20 };
/** So many that the first new node gets its share part by part, and the others theirs in one piece. */
const KEPT = Array.from({ length: inFull(50_000, 2500) }, (_, i): [string, string] => [
  `kept:${i}`,
  `value ${i}`,
]);

t.test('nodes join, leave and die under load', async (t) => {
  const cluster = await RealCluster.start(t, FIRST);
  const client = await cluster.client({ timeoutMs: 10_000 });
  await client.setMany(KEPT);
  // One that was told of a single node, which leaves.
  const leaverOnly = await connect(cluster.node('n2').address, { timeoutMs: 10_000 });
  t.teardown(() => leaverOnly.close());
  const writers = [
    new Writers({ ...LOAD, client, prefix: 'library' }),
    new Writers({ ...LOAD, client: leaverOnly, prefix: 'leaver' }),
    new Writers({ ...LOAD, client: await redis(t, cluster, 'n1'), prefix: 'redis' }),
  ];
  const kvcli = async (...words: string[]): Promise<string> => {
    const args = ['-h', cluster.addresses[0]!, ...words];
    const { code, stdout, stderr } = await run(t, 'kvcli', args, { boundMs: MOVE_MS_MAX });
    t.equal(code, 0, `kvcli ${words.join(' ')}: ${stderr}`);
    return stdout.toString();
  };
  const times = (when: string): void => t.comment(`${when}: ${writers[0]!.takeTimes()}`);
  await writers[0]!.progress(50);
  times('as it was');

  const late = await Promise.all(
    JOINING.map((name) => cluster.add({ name, join: cluster.addresses.slice(0, 1) })),
  );
  await Promise.all(late.map((node) => node.up()));
  await kvcli('cluster', 'moves', '--wait');
  await cluster.agree();
  times('some join');
  t.equal((await membersOf(client)).length, FIRST + JOINING.length);

  for (const name of LEAVING) {
    await kvcli('cluster', 'leave', name, '--wait');
    const { program } = cluster.node(name);
    await until(`${name} has ended`, () => program.exit);
    t.strictSame(program.exit, { code: 3, signal: null }, `${name} ends with a code of its own`);
    t.matchStrict(program.said, [/REMOVED: this node was removed from its cluster/]);
  }
  times('some leave');

  const before = writers.map(({ failures }) => failures.length);
  const dead = JOINING[0]!;
  const { address } = cluster.node(dead);
  await cluster.kill(dead);
  const line = new RegExp(`^."name":"${dead}".*"state":"faulty"`, 'm');
  await until(`${dead} is taken for dead`, async () => line.test(await kvcli('members', '--json')));
  await kvcli('cluster', 'remove', '--dead', '--wait');
  const unexplained = writers.flatMap((each, i) => each.unexplained(before[i]!, address));
  times('one dies and is removed');
  const gone = [...LEAVING, dead];
  const left = cluster.nodes.map(({ name }) => name).filter((name) => !gone.includes(name));
  t.strictSame(await membersOf(client), left.sort());

  for (const each of writers) await each.stop();
  t.strictSame(
    writers.map(({ failures }, i) => failures.slice(0, before[i]).map(({ error }) => error.message)),
    [[], [], []],
    'no write failed while members were alive',
  );
  t.strictSame(unexplained, [], 'and later only those on a connection to the one that was killed');
  t.strictSame(
    writers.map(({ failedReads }) => failedReads.map(({ message }) => message)),
    [[], [], []],
  );
  t.strictSame(
    writers.flatMap(({ wrong }) => wrong),
    [],
    'every read brought what it should',
  );
  const kept = await client.getMany(
    KEPT.map(([key]) => key),
    { r: 3 },
  );
  t.strictSame(
    kept,
    KEPT.map(([, value]) => value),
    'nothing is lost',
  );

  for (const name of LEAVING)
    t.equal(await countRecords(cluster.node(name).data), 0, `${name} has given away all that it held`);
  cluster.forget(...gone);
  await untilInSync(cluster);
  const data = await stopAndCompare(cluster, await client.ring());
  t.strictSame(data.problems, [], 'every owner of a key holds the same record, and no other node has any');
});

async function redis(t: Test, cluster: RealCluster, name: string): Promise<Store> {
  const [host, port] = cluster.node(name).address.split(':');
  const client = new Redis(Number(port), host!, { maxRetriesPerRequest: 0 });
  client.on('error', () => {});
  t.teardown(() => client.disconnect());
  await once(client, 'ready');
  return {
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    delete: (key) => client.del(key),
  };
}

async function membersOf(client: KvClient): Promise<readonly string[]> {
  return (await client.ring()).members.map(({ name }) => name).sort();
}
