/**
 * A cluster of real nodes has one member after the other replaced under load, and each time a node that has a part in it is killed with
 * kill −9 in the middle: the joining node, the leaving one, the proposer, or a configuration acceptor. Nothing is lost or wrong, nothing
 * stays half done. SEED repeats the moments, and the first victim; QUORAL_MOVING_KILLS sets how many are killed.
 */
import { setTimeout as delay } from 'node:timers/promises';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { inLong } from '../support/long.ts';
import { RealCluster, type RealNode } from '../support/real-cluster.ts';
import { until } from './program.ts';
import { stopAndCompare, untilInSync } from './replica-data.ts';
import { Writers } from './writers.ts';

const LOAD = { writers: 4, keysEach: 50, deleteEvery: 11, pauseMs: 10 };
/** So many that the slots move part by part. */
const KEPT = Array.from({ length: 4000 }, (_, i): [string, string] => [`kept:${i}`, `value ${i}`]);
const MOVE_MS_MAX = 60_000;
const AWAY_MS_MAX = 500;
/** By what they do in a move: the longest-standing member proposes the next step, and decides on it with the next two. */
const ROLES = ['joiner', 'leaver', 'proposer', 'acceptor'] as const;

const KILLS = Number(process.env.QUORAL_MOVING_KILLS ?? inLong(ROLES.length, 1));
const seed = Number(process.env.SEED ?? 1);

t.test('a move completes whichever node is killed during it', async (t) => {
  t.comment(`SEED=${seed}`);
  const random = new SeededRandom(seed);
  const first = random.below(ROLES.length);
  const victims = Array.from({ length: KILLS }, (_, i) => ROLES[(first + i) % ROLES.length]!);
  const cluster = await RealCluster.start(t, 4);
  const client = await cluster.client({ timeoutMs: 10_000 });
  await client.setMany(KEPT);
  const writers = new Writers({ ...LOAD, client, prefix: 'load' });
  const unexplained: string[] = [];
  for (const [i, role] of victims.entries()) {
    const [proposer, acceptor, , leaver] = cluster.nodes;
    const joiner = await cluster.add({ name: `n${i + 5}`, join: [proposer!.address] });
    await joiner.up();
    await client.changeCluster({ change: 'leave', name: leaver!.name });
    const victim = { joiner, leaver: leaver!, proposer: proposer!, acceptor: acceptor! }[role];
    const before = writers.failures.length;
    const moment = await middleOf(cluster, leaver === victim ? proposer! : leaver!, random);
    await victim.end('SIGKILL');
    await delay(random.below(AWAY_MS_MAX));
    if (victim.program.exit?.signal === 'SIGKILL') victim.start();
    await until(`${leaver!.name} has left`, () => hasLeft(leaver!), MOVE_MS_MAX);
    cluster.forget(leaver!.name);
    await cluster.agree();
    t.pass(`${role} ${victim.name} was killed ${moment}`);
    unexplained.push(...writers.unexplained(before, victim.address));
  }
  const { members } = await client.ring();
  t.strictSame(
    members.map(({ name }) => name).sort(),
    cluster.nodes.map(({ name }) => name).sort(),
    'all have joined and left as asked',
  );

  await writers.stop();
  t.strictSame(
    writers.wrong,
    [],
    `${writers.rounds} rounds of write and read, each read the value it should`,
  );
  t.strictSame(writers.failedReads, [], 'no read failed');
  t.strictSame(unexplained, [], 'nor a write, but those on a connection to a node that was killed');
  const keys = KEPT.map(([key]) => key);
  const values = KEPT.map(([, value]) => value);
  t.strictSame(await client.getMany(keys, { r: 3 }), values, 'nothing is lost');
  await untilInSync(cluster);
  const data = await stopAndCompare(cluster, await client.ring());
  t.strictSame(data.problems, [], 'every owner of a key holds the same record, and no other node has any');
});

/** Waits until so many parts have moved as chance will have it. @returns how many, in words. */
async function middleOf(cluster: RealCluster, { name }: RealNode, random: SeededRandom): Promise<string> {
  const goal = random.below(14);
  return until('the move is in the middle', async () => {
    const { move } = (await cluster.status(name)) as { move?: { partsMoved: number; parts: number } | null };
    if (move === undefined || move === null) return 'when all had moved';
    return move.partsMoved >= goal && `when ${move.partsMoved} of ${move.parts} parts had moved`;
  });
}

function hasLeft({ program }: RealNode): boolean {
  return program.exit?.code === 3;
}
