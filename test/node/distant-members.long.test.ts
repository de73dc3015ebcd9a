/** With one node per region, requests take the fewest round trips, and distance causes no errors or suspicions. */
import t from 'tap';
import type { KvClient } from '../../src/client/kv-client.ts';
import { UNKNOWN, WriteQuorum } from '../../src/replication/coordinator/write-quorum.ts';
import { connected } from '../client/on-cluster.ts';
import { BackupClient } from '../support/backup-client.ts';
import { Cluster } from '../support/cluster.ts';
import { type Ask, contend, MIX_NAMES } from '../support/contention.ts';
import { RespClient } from '../support/resp-client.ts';

const REGIONS = ['a', 'b', 'c'];
/** The round trips between the regions, in milliseconds. */
const LAYOUTS = {
  '150 ms': { ab: 150, ac: 150, bc: 150 },
  '300 ms': { ab: 300, ac: 300, bc: 300 },
  'unequal links': { ab: 30, ac: 280, bc: 300 },
};
const JITTER = 0.15;
/** Long enough for replicas to trust their memory after the cluster has formed. */
const QUIET_MS = 11_000;

/** Each region has hosts for a node, a node that may join, and clients. */
const hostsOf = (region: string) => [region, `${region}2`, `app-${region}`];

async function formed(layout: Record<string, number>): Promise<Cluster> {
  const cluster = new Cluster();
  for (const [[x, y], ms] of Object.entries(layout))
    for (const from of hostsOf(x!))
      for (const to of hostsOf(y!))
        cluster.network.setDelay(from, to, [(ms / 2) * (1 - JITTER), (ms / 2) * (1 + JITTER)]);
  for (const name of REGIONS) await cluster.until(cluster.start(name));
  await cluster.settled();
  await cluster.run(QUIET_MS);
  return cluster;
}

/** Runs every mix on a key of its own, from each of the regions, until `during` resolves. */
async function errorsUnderContention(
  cluster: Cluster,
  regions: readonly string[],
  during: () => Promise<unknown>,
): Promise<string[]> {
  let isOver = false;
  const loads = [];
  for (const mix of MIX_NAMES) {
    const clients: Ask[] = [];
    for (const region of [...regions, ...regions]) {
      const client = await RespClient.connect(cluster, region);
      clients.push(client.ask.bind(client));
    }
    loads.push(
      contend({ clients, key: mix, mix, nowMs: () => cluster.clock.monotonicMs(), isOver: () => isOver }),
    );
  }
  await during();
  isOver = true;
  const results = await cluster.until(Promise.all(loads));
  return results.flatMap(({ errors }) => errors);
}

/** Repeats `action` in concurrent loops. */
function repeat<T>(
  each: readonly T[],
  times: number,
  action: (item: T) => Promise<unknown>,
): Promise<unknown> {
  return Promise.all(
    each.map(async (item) => {
      for (let i = 0; i < times; i++) await action(item);
    }),
  );
}

for (const [name, layout] of Object.entries(LAYOUTS)) {
  t.test(name, async (t) => {
    const cluster = await formed(layout);
    const libraries: KvClient[] = [];
    for (const region of REGIONS) libraries.push(await connected(cluster, `app-${region}`));

    await t.test('GET and SET take one round trip to the nearest region, and INCR two', async (t) => {
      const client = await RespClient.connect(cluster, 'c');
      const before = await cluster.requests('c');
      for (const [command, roundTrips] of [
        ['SET k 1', 1],
        ['GET k', 1],
        ['INCR k', 2],
      ] as const) {
        const startMs = cluster.clock.monotonicMs();
        await client.lines(command);
        t.equal(Math.round((cluster.clock.monotonicMs() - startMs) / layout.ac), roundTrips, command);
      }
      t.equal((await cluster.requests('c')).hedges, before.hedges);
    });

    await t.test('distance is not mistaken for overload', async (t) => {
      const client = cluster.client('c');
      const kinds = new Set<string>();
      let keys = 0;
      await cluster.until(
        repeat(Array(30).fill(0), 5, async () => {
          const answers = [await client.append(`k${keys++}`, 'x'), await client.set(`k${keys++}`, 'x')];
          for (const { kind } of answers) kinds.add(kind);
        }),
      );
      t.notOk(kinds.has('error'));
    });

    await t.test('contended keys give no errors, also during a backup', async (t) => {
      const errors = await errorsUnderContention(cluster, REGIONS, async () => {
        await cluster.run(12_000);
        const backup = await new BackupClient(cluster, 'c').begin();
        t.equal((await backup.read()).get('k'), '2');
      });
      t.strictSame(errors, []);
    });

    await t.test('the library increments, locks and watches from every region', async (t) => {
      const watched = (async () => {
        for await (const { value } of libraries[2]!.watch('count'))
          if (Buffer.from(value ?? []).toString() === '66') return;
      })();
      await cluster.until(repeat([...libraries, ...libraries], 10, (kv) => kv.increment('count')));
      await cluster.until(
        repeat(libraries, 2, async (kv) => {
          const lock = await kv.lock('lock', { ttlMs: 20_000, waitMs: 50_000 });
          await kv.set('count', String(Number(await kv.get('count')) + 1));
          t.ok(await lock!.release());
        }),
      );
      await cluster.until(watched);
    });

    await t.test('only a default timeout of the library grows', async (t) => {
      t.ok(libraries[0]!.timeoutMs > 2000);
      t.equal((await connected(cluster, 'app-a', { timeoutMs: 2000 })).timeoutMs, 2000);
    });

    await t.test('no member is suspected, also while one link is cut', async (t) => {
      cluster.cut('a', 'b');
      await cluster.run(10_000);
      cluster.heal();
      await cluster.run(QUIET_MS);
      t.strictSame(
        cluster.log.filter((line) => line.includes('member is suspect')),
        [],
      );
    });

    await t.test('two regions go on without the third', async (t) => {
      const errors = await errorsUnderContention(cluster, ['b', 'c'], async () => {
        await cluster.run(5000);
        cluster.pause('a');
        await cluster.until(repeat(libraries.slice(1), 5, (kv) => kv.increment('count')));
        await cluster.run(8000);
      });
      t.strictSame(errors, []);
      t.strictSame(
        cluster.log.filter((line) => /member is \w+ \{"member":"[bc]".*"by"/.test(line)),
        [],
      );
      t.ok(cluster.log.some((line) => line.includes('member is faulty {"member":"a"')));
    });
    cluster.resume('a');
    await cluster.run(QUIET_MS);

    await t.test('a node joins under contention', async (t) => {
      cluster.add('c2');
      // A plain write that crosses a cutover keeps its version. If that is superseded, nobody can tell whether it took effect.
      let undecided = 0;
      const { decide } = WriteQuorum.prototype;
      t.capture(WriteQuorum.prototype, 'decide', function (this: WriteQuorum) {
        const decision = decide.call(this);
        if (decision === UNKNOWN && this.needsVotes) undecided++;
        return decision;
      });
      const errors = await errorsUnderContention(cluster, REGIONS, async () => {
        await cluster.until(cluster.start('c2'));
        await cluster.settled();
      });
      t.strictSame(
        errors.map((error) => error.replace(/(?<=QUORUM_CONTESTED).*/, '')),
        Array(undecided).fill('SET: -QUORUM_CONTESTED'),
      );
      t.ok(undecided <= 1, `${undecided} writes crossed a cutover and were superseded`);
    });
  });
}
