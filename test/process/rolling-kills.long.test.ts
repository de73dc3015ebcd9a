/**
 * Nodes under load, of which one after the other is killed with kill −9 and started again as a supervisor would: two of
 * them, or in the full form each of five twice. Nothing that was acknowledged is lost, nothing fails that the library can repeat, and at the end all replicas
 * hold the same. `QUORAL_KILLS` sets the number of kills; SEED repeats the times between the kills.
 */
import { setTimeout as delay } from 'node:timers/promises';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { inFull } from '../support/long.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { stopAndCompare, untilInSync } from './replica-data.ts';
import { Writers } from './writers.ts';

const NODES = inFull(5, 4);
const KILLS = Number(process.env.QUORAL_KILLS ?? inFull(2 * NODES, 2));
/** What is deleted is collected while nodes come and go. */
const OPTIONS = ['--tombstone-grace', '15'];
const LOAD = { writers: 16, keysEach: 60, deleteEvery: 7, pauseMs: 5 };
/** How long a node stays away at most, beyond what the writers take for their next rounds. */
const AWAY_MS_MAX = 3000;

const seed = Number(process.env.SEED ?? 1);
t.comment(`SEED=${seed}`);

t.test('nodes are killed in turn', async (t) => {
  const random = new SeededRandom(seed);
  const cluster = await RealCluster.start(t, NODES, OPTIONS);
  const client = await cluster.client();
  const writers = new Writers({ ...LOAD, client, prefix: 'rolling' });
  await writers.progress(20);
  t.comment(`before: ${writers.takeTimes()}`);

  const names = cluster.nodes.map(({ name }) => name);
  const unexplained: string[] = [];
  const servesMs: number[] = [];
  const aliveMs: number[] = [];
  let kills = 0;
  while (kills < KILLS) {
    const victim = cluster.node(names[kills++ % NODES]!);
    const before = writers.failures.length;
    await cluster.kill(victim.name);
    await writers.progress(10);
    await delay(random.below(AWAY_MS_MAX));
    const startMs = performance.now();
    await victim.up('none');
    servesMs.push(performance.now() - startMs);
    await cluster.agree();
    aliveMs.push(performance.now() - startMs);
    await writers.progress(10);
    unexplained.push(...writers.unexplained(before, victim.address));
  }
  t.comment(`${kills} kills: ${writers.takeTimes()}`);
  t.comment(
    `ms from a start until the node serves ${spread(servesMs)}, until it is alive for all ${spread(aliveMs)}`,
  );
  await writers.stop();
  t.strictSame(
    writers.wrong,
    [],
    `${writers.rounds} rounds of write and read, each read the value it should`,
  );
  t.strictSame(writers.failedReads, [], 'no read failed');
  t.strictSame(
    unexplained.slice(0, 5),
    [],
    `${writers.failures.length} writes failed: none but those on a connection to the node that was killed`,
  );

  t.comment(
    `in sync ${(await untilInSync(cluster, { asksToCompare: false })).toFixed()} ms after the last write`,
  );
  const statuses = await Promise.all(names.map((name) => cluster.status(name)));
  const collected = statuses.map(({ tombstones }) => (tombstones as { collected: number }).collected);
  t.comment(`tombstones collected since the last starts: ${collected.join(' ')}`);
  const data = await stopAndCompare(cluster, await client.ring());
  t.comment(`${data.keys} keys, ${data.tombstones} of them tombstones, ${data.halfCollected} half collected`);
  t.strictSame(data.problems, [], 'every owner of a key holds the same record');
  t.equal(data.hints, 0, 'and no hint is left');
  t.ok(data.keys > (LOAD.writers * LOAD.keysEach) / 2, 'there was something to compare');
});

function spread(times: readonly number[]): string {
  const sorted = [...times].sort((a, b) => a - b).map((time) => time.toFixed());
  return `${sorted[0]} to ${sorted.at(-1)}, mostly ${sorted[sorted.length >> 1]}`;
}
