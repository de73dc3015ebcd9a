/** Transactions that count a range never oversell, and do not starve, among many buyers and under faults. */
import t from 'tap';
import { KvError } from '../../src/base/errors.ts';
import { TRANSACTION_RANGES_MAX } from '../../src/base/limits.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import type { Transaction } from '../../src/client/recipes/transaction.ts';
import { pause } from '../../src/ports/pause.ts';
import { JobListings } from '../../src/transactions/job-listings.ts';
import { ViewKeyspace } from '../../src/transactions/listings/view-keyspace.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';

interface Sale {
  readonly buyers: number;
  readonly limit: number;
  readonly seed?: number;
  readonly fault?: (cluster: Cluster) => Promise<unknown>;
  readonly countsOutside?: boolean;
}

/** Each ticket holds the count that its buyer saw, so a serial order gives 0, 1, 2 and so on. */
async function sell({ buyers, limit, seed = 1, fault, countsOutside }: Sale) {
  const cluster = await Cluster.formed({ seed, delayMs: [1, 4] });
  const clients: KvClient[] = [];
  for (let i = 0; i < 6; i++) clients.push(await connected(cluster, `shop${i}`));
  const buying = Array.from({ length: buyers }, async (_, i) => {
    const kv = clients[i % clients.length]!;
    let runs = 0;
    const buy = async (tx: Transaction) => {
      runs++;
      const sold = await (countsOutside ? kv : tx).count({ prefix: 'ticket:' });
      if (sold < limit) tx.set(`ticket:${i}`, String(sold));
    };
    const error = await kv.transaction(buy).catch((error: unknown) => error);
    if (error !== undefined && !(error instanceof KvError && fault)) throw error;
    return runs;
  });
  const [runs] = await cluster.until(Promise.all([Promise.all(buying), fault?.(cluster)]), 120_000);
  await cluster.run(5000);
  const tickets = await cluster.until(clients[0]!.list({ prefix: 'ticket:', values: true }).toArray());
  const counts = tickets.map(({ valueText }) => Number(valueText)).sort((a, b) => a - b);
  return { counts, runsMax: Math.max(...runs) };
}

const upTo = (length: number) => Array.from({ length }, (_, i) => i);

await t.test('a count outside the transaction oversells, and one inside does not', async (t) => {
  t.equal((await sell({ buyers: 6, limit: 2, countsOutside: true })).counts.length, 6);
  t.strictSame((await sell({ buyers: 6, limit: 2 })).counts, [0, 1]);
});

await t.test('each of 100 buyers commits within a few attempts', async (t) => {
  const { counts, runsMax } = await sell({ buyers: 100, limit: 90 });
  t.strictSame(counts, upTo(90));
  t.ok(runsMax <= 10, `${runsMax} runs`);
});

const FAULTS: Record<string, (cluster: Cluster, node: string) => Promise<unknown>> = {
  async crash(cluster, node) {
    cluster.crash(node);
    await pause(cluster.clock, 1500);
    await cluster.start(node);
  },
  async partition(cluster, node) {
    cluster.isolate(node);
    await pause(cluster.clock, 3000);
    cluster.heal();
  },
  async pause(cluster, node) {
    cluster.pause(node);
    await pause(cluster.clock, 3000);
    cluster.resume(node);
  },
};

function saleWith(name: string, seed: number) {
  const fault = async (cluster: Cluster) => {
    await pause(cluster.clock, 10 + cluster.random.next() * 300);
    await FAULTS[name]!(cluster, cluster.names[seed % 3]!);
  };
  return sell({ buyers: 24, limit: 16, seed, fault });
}

for (const name of Object.keys(FAULTS))
  await t.test(`sales are serializable through a ${name} of each node`, async (t) => {
    for (const seed of [1, 2, 3]) {
      const { counts } = await saleWith(name, seed);
      t.strictSame(counts, upTo(16), `seed ${seed}`);
    }
  });

const BUGS = {
  'without the second pass': () => patch(JobListings.prototype, { validate: async () => true }),
  'without the comparison': () => patch(ViewKeyspace.prototype, { versionsIn: () => undefined }),
};

for (const [name, plant] of Object.entries(BUGS))
  await t.test(`${name}, two buyers see the same count`, async (t) => {
    t.teardown(plant());
    const { counts } = await saleWith('crash', 1);
    t.ok(new Set(counts).size < counts.length);
  });

await t.test('a count commits beside continuous inserts and transactions in its range', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [2, 4] });
  const [kv, writer] = [await connected(cluster), await connected(cluster, 'writer')];
  let isWriting = true;
  const writers = upTo(4).map(async (w) => {
    for (let i = 0; isWriting; i++) {
      const key = `log[1]:${w}:${i % 20}`;
      await (w < 2 ? writer.set(key, '') : writer.transaction((tx) => tx.setMany({ [key]: '', [w]: '' })));
    }
  });
  for (const writes of [false, true]) {
    const count = async (tx: Transaction) => {
      await tx.count({ prefix: 'log[1]:' });
      await pause(cluster.clock, 40);
      if (writes) tx.set('log[1]:total', '');
    };
    t.equal(await outcome(cluster, kv.transaction(count, { attempts: 12 })), undefined);
  }
  isWriting = false;
  await cluster.until(Promise.all(writers));
});

await t.test('a transaction may list 1000 ranges and no more', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const kv = await connected(cluster);
  const counting = (ranges: number) =>
    kv.transaction(async (tx) => {
      for (const i of upTo(ranges)) await tx.count({ prefix: `${i}:` });
      tx.set('done', '');
    });
  t.equal(await outcome(cluster, counting(TRANSACTION_RANGES_MAX)), undefined);
  t.matchStrict(await outcome(cluster, counting(TRANSACTION_RANGES_MAX + 1)), /^TOO_LARGE: .* 1000 ranges/);
});
