/** `kvd dev --latency` serves clients while its nodes still take over their slots, so keys become contended across cutovers. */
import t from 'tap';
import { pause } from '../../src/ports/pause.ts';
import { Cluster } from '../support/cluster.ts';
import { type Ask, contend } from '../support/contention.ts';
import { inFull } from '../support/long.ts';
import { RespClient } from '../support/resp-client.ts';

const ROUND_TRIP_MS = 150;
const JITTER_MS = 10;
const CLIENTS_PER_NODE = 4;
/** The load of each key begins at another point of the move. */
const KEYS = 16;
const STAGGER_MS = 100;
/** A key's only replica replies at once, so its clients would spin without a pause. */
const PAUSE_MS = 40;
/** The default timeout is 30, and real processes add delays of their own. */
const ROUND_TRIPS_MAX = 24;

async function linkedAtDistance(seed: number): Promise<Cluster> {
  const cluster = new Cluster({ seed });
  const delayMs = [ROUND_TRIP_MS / 2, ROUND_TRIP_MS / 2 + JITTER_MS] as const;
  for (const from of cluster.names)
    for (const to of cluster.names) if (from !== to) cluster.network.setDelay(from, to, delayMs);
  await cluster.until(cluster.start('a'));
  await cluster.until(Promise.all([cluster.start('b'), cluster.start('c')]));
  await cluster.linked();
  return cluster;
}

async function clientsOfAllNodes(cluster: Cluster): Promise<Ask[]> {
  const clients: Ask[] = [];
  for (let i = 0; i < CLIENTS_PER_NODE; i++)
    for (const name of cluster.names) {
      const client = await RespClient.connect(cluster, name);
      clients.push((...words) => pause(cluster.clock, PAUSE_MS).then(() => client.ask(...words)));
    }
  return clients;
}

for (let seed = 1; seed <= inFull(8, 2); seed++)
  t.test(
    `increments through all nodes of a forming cluster end well before their timeout, seed ${seed}`,
    async (t) => {
      const cluster = await linkedAtDistance(seed);
      let isOver = false;
      const load = { mix: 'INCR', nowMs: () => cluster.clock.monotonicMs(), isOver: () => isOver } as const;
      const loads = [];
      for (let i = 0; i < KEYS; i++) {
        loads.push(contend({ ...load, clients: await clientsOfAllNodes(cluster), key: `${seed}k${i}` }));
        await cluster.run(STAGGER_MS);
      }
      await cluster.settled();
      await cluster.run(3 * ROUND_TRIP_MS);
      isOver = true;
      const results = await cluster.until(Promise.all(loads));
      t.strictSame(
        results.flatMap(({ errors }) => errors),
        [],
      );
      const roundTrips = Math.max(...results.map(({ slowestMs }) => slowestMs)) / ROUND_TRIP_MS;
      t.ok(roundTrips <= ROUND_TRIPS_MAX, `the slowest took ${Math.round(roundTrips)} round trips`);
    },
  );
