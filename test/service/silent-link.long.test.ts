/** Requests while the link between two of three nodes is silent. The third node and either of the two are a majority. */
import t from 'tap';
import { show } from '../clients/resp-reply.ts';
import { sampleOf } from '../support/long.ts';
import { RespClient } from '../support/resp-client.ts';
import { clusterWithKey, countThrough, SILENCES, type Silence, WORKLOADS } from './silent-link-rig.ts';

/** From a round trip of 10 ms on, members count as distant. So do those of a busy machine. */
const DISTANT = { delayMs: [8, 9.6] } as const;
const ALL_SILENCES = Object.keys(SILENCES) as Silence[];
/** Longer than a request's default timeout. */
const SILENT_MS = 2500;

for (const silence of sampleOf(ALL_SILENCES, 4))
  t.test(`DEL succeeds beside plain writes, on a link that is silent ${silence}`, async (t) => {
    const { cluster, kv, key } = await clusterWithKey(DISTANT);
    const [a, b] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
    for (let i = 0; i < 10; i++)
      await cluster.until(Promise.all([a, b].map((each) => each.ask('INCR', key))));
    for (let i = 0; i < 5; i++) {
      await cluster.until(kv.set(key, 'v', { w: 3 }));
      SILENCES[silence](cluster);
      const deleting = b.ask('DEL', key);
      await cluster.run(50);
      const existed = await cluster.until(kv.delete(key));
      t.equal(show((await cluster.until(deleting))!), existed ? ':0' : ':1');
      await cluster.until(kv.set(key, 'later'));
      cluster.heal();
      await cluster.run(100);
      t.equal(await cluster.until(kv.get(key)), 'later', 'the released frames delete nothing');
    }
  });

const CASES = Object.entries(WORKLOADS).flatMap(([name, count]) =>
  ALL_SILENCES.map((silence) => ({ name, count, silence })),
);

for (const { name, count, silence } of sampleOf(CASES, 8))
  t.test(`${name}: each takes effect once, on a link that falls silent ${silence}`, async (t) => {
    const { errors, sums, total } = await countThrough(
      await clusterWithKey(DISTANT),
      count,
      silence,
      SILENT_MS,
    );
    t.strictSame(errors, []);
    t.ok(total > 0);
    t.strictSame(
      sums,
      Array.from({ length: total }, (_, i) => i + 1),
    );
  });
