/** Fifty clients of the library transfer between ten accounts on real nodes, with the default options. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { KvClient } from '../../src/client/index.ts';
import { RealCluster } from '../support/real-cluster.ts';

const CLIENTS = 50;
const ACCOUNTS = Array.from({ length: 10 }, (_, i) => `account:${i}`);
/** The run ends after a number of commits, not a time, so that it proves as much on a slow machine. */
const COMMITS_MEAN = 12;

t.test('no client sees an error, none starves, and every transfer counts once', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const clients: KvClient[] = [];
  for (let i = 0; i < CLIENTS; i++) clients.push(await cluster.client({ timeoutMs: undefined }));
  const auditor = await cluster.client();
  const random = new SeededRandom(1);
  const balances = ACCOUNTS.map(() => 0);
  let [total, runs] = [0, 0];

  const transfer = async (kv: KvClient): Promise<number> => {
    let commits = 0;
    for (; total < CLIENTS * COMMITS_MEAN; commits++, total++) {
      const from = random.below(ACCOUNTS.length);
      const to = (from + 1 + random.below(ACCOUNTS.length - 1)) % ACCOUNTS.length;
      await kv.transaction(async (tx) => {
        runs++;
        tx.set(ACCOUNTS[from]!, String(Number(await tx.get(ACCOUNTS[from]!)) - 1));
        tx.set(ACCOUNTS[to]!, String(Number(await tx.get(ACCOUNTS[to]!)) + 1));
      });
      balances[from]!--;
      balances[to]!++;
    }
    return commits;
  };
  const snapshot = async () => (await auditor.transaction((tx) => tx.getMany(ACCOUNTS))).map(Number);
  const audit = async (): Promise<number[]> => {
    const sums = new Set<number>();
    while (total < CLIENTS * COMMITS_MEAN) sums.add((await snapshot()).reduce((sum, each) => sum + each));
    return [...sums];
  };

  const [sums, ...commits] = await Promise.all([audit(), ...clients.map(transfer)]);
  t.comment(
    `${total} commits in ${runs} runs; per client ${Math.min(...commits)} to ${Math.max(...commits)}`,
  );
  t.strictSame(sums, [0], 'every snapshot is balanced');
  t.strictSame(await snapshot(), balances);
  t.ok(Math.min(...commits) >= total / CLIENTS / 4, 'each client commits at least a quarter of the mean');
});
