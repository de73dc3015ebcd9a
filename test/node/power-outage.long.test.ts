/** All nodes fail at once during writes, and only a majority returns. */
import t from 'tap';
import {
  FEATURE_LEVEL_MAX,
  FULL_VOTE_LEVEL,
  ZERO_FILLED_LOGS_LEVEL,
} from '../../src/membership/config/feature-level.ts';
import { Coordinator } from '../../src/replication/coordinator.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { PROMISE_RANGE } from '../../src/storage/keyspace.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

const SLOW_MS = 100;

async function until(cluster: Cluster, isReached: () => boolean, stepMs = 0.1): Promise<void> {
  for (let step = 0; !isReached(); step++) {
    if (step > 5000) throw new Error('the schedule was not reached');
    await cluster.run(stepMs);
  }
}

/** Retries until the node replies without an error. */
async function get(cluster: Cluster, name: string, key: string): Promise<string | undefined> {
  const client = await RespClient.connect(cluster, name);
  for (let tries = 0; tries < 400; tries++) {
    const reply = (await cluster.until(client.ask('GET', key)))!;
    if (reply.kind !== 'error') return reply.kind === 'bulk' ? reply.bytes.toString() : undefined;
    await cluster.run(100);
  }
  throw new Error(`${name} does not serve`);
}

/** `SET k 100` is only on b. An INCR has promises from a and c, and its result is only on c. Then a and b recover from each other. */
async function copiedBelowAPromise(featureLevelMax: number): Promise<Cluster> {
  const options = { fsync: 'everysec', featureLevelMax } as const;
  const cluster = await Cluster.formed({ delayMs: [1, 1], options });
  const [viaB, viaC] = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
  await cluster.until(viaB.ask('SET', 'k', '0'));
  await cluster.run(6000);
  const stored = (name: string) => JSON.stringify(cluster.stored(name, 'k'));
  const first = stored('c');
  for (const name of 'ac') cluster.network.setDelayOneWay('b', name, [SLOW_MS, SLOW_MS]);
  void viaB.ask('SET', 'k', '100');
  await until(cluster, () => stored('b') !== first);
  cluster.disk('b').writeMs = [SLOW_MS, SLOW_MS];
  void viaC.ask('INCR', 'k');
  await until(cluster, () =>
    cluster.disk('a').has(Buffer.concat([PROMISE_RANGE.from, cluster.engineKey('k')])),
  );
  cluster.disk('a').writeMs = [SLOW_MS, SLOW_MS];
  await until(cluster, () => stored('c') !== first);
  for (const name of cluster.names) {
    cluster.crash(name);
    cluster.disk(name).writeMs = [0.05, 0.5];
  }
  // As in containers, whose /dev/shm does not survive them.
  for (const name of 'ab') cluster.machine(name).counters.clear();
  for (const name of 'ac') cluster.network.setDelayOneWay('b', name, undefined);
  await cluster.until(Promise.all([...'ab'].map((name) => cluster.start(name))));
  return cluster;
}

async function readAfterReturn(cluster: Cluster): Promise<string | undefined> {
  await cluster.until(cluster.start('c'));
  await cluster.run(20_000);
  return get(cluster, 'a', 'k');
}

t.test('a value that was read after the recovery outlasts a proposal that had not seen it', async (t) => {
  const cluster = await copiedBelowAPromise(FEATURE_LEVEL_MAX);
  t.strictSame([await get(cluster, 'b', 'k'), await readAfterReturn(cluster)], ['100', '100']);
});

for (const level of [FULL_VOTE_LEVEL - 1, FULL_VOTE_LEVEL])
  t.test(
    `it does so too if the replica restarts before it has rewritten the key, at level ${level}`,
    async (t) => {
      const allowRewrites = patch(Coordinator.prototype, { async rewrite() {} });
      t.teardown(allowRewrites);
      const cluster = await copiedBelowAPromise(level);
      const { hashHi, hashLo } = hashedKey(await loadKeyHasher(), Buffer.from('k'));
      const vote = () => cluster.machine('a').parts!.votes.onKey(hashHi, hashLo);
      await until(cluster, () => vote() === 'inherited', 10);
      await cluster.run(3000);
      await cluster.stop('a');
      await cluster.until(cluster.start('a'));
      await cluster.run(3000);
      t.equal(vote(), 'inherited');
      allowRewrites();
      t.strictSame([await get(cluster, 'b', 'k'), await readAfterReturn(cluster)], ['100', '100']);
    },
  );

t.test(
  'with fsync=always, a majority with torn batches serves every acknowledged write at once',
  async (t) => {
    const torn = { plain: 0, filled: 0 };
    for (let seed = 1; seed <= 16; seed++) {
      const isFilled = seed % 2 === 0;
      const options = {
        fsync: 'always',
        featureLevelMax: ZERO_FILLED_LOGS_LEVEL - (isFilled ? 0 : 1),
      } as const;
      const cluster = await Cluster.formed({ seed, options });
      const acknowledged: string[] = [];
      for (const name of cluster.names) {
        cluster.disk(name).syncMs = 2;
        const client = await RespClient.connect(cluster, name);
        void (async () => {
          for (let i = 0; (await client.ask('SET', name + i, 'v'.repeat(1500)))?.kind === 'simple'; i++)
            acknowledged.push(name + i);
        })();
      }
      await cluster.run(50 + seed * 1.37);
      for (const name of cluster.names) cluster.losePower(name);
      for (const name of 'ab')
        cluster.disk(name).onOpened = (isTorn) => (torn[isFilled ? 'filled' : 'plain'] += Number(isTorn));
      await cluster.until(Promise.all([...'ab'].map((name) => cluster.start(name))));
      const parts = [...'ab'].map((name) => cluster.machine(name).parts!);
      t.strictSame(
        parts.map(({ unsynced }) => unsynced.count),
        [0, 0],
        `seed ${seed}: no recovery`,
      );
      const lost = [];
      for (const key of acknowledged) if ((await get(cluster, 'b', key)) === undefined) lost.push(key);
      t.strictSame(
        [acknowledged.length > 10, lost],
        [true, []],
        `seed ${seed}: ${acknowledged.length} writes`,
      );
    }
    t.ok(
      torn.plain > 0 && torn.filled > 0,
      `${torn.plain} plain and ${torn.filled} zero-filled logs were torn`,
    );
  },
);
