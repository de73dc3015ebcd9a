/**
 * The transaction workloads and their check catch planted bugs. The nodes run in this process, from the modules that a planted bug
 * patches and not from the bundle.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { launchCluster } from '../../cli/embed/cluster.js';
import { planCluster } from '../../cli/embed/options.js';
import { Startup } from '../../cli/embed/startup.js';
import { latin1 } from '../../src/base/bytes.js';
import * as library from '../../src/client/index.js';
import { ManyValues } from '../../src/gateway/redis/execution/many-values.js';
import { Coordinator } from '../../src/replication/coordinator.js';
import { Steps } from '../../src/transactions/steps.js';
import { until } from '../process/program.js';
import { transactionBug } from '../simulation/planted/explored-transaction-bugs.js';
import { patch, undoAll } from '../simulation/planted/planted-bug.js';
import { closedWith } from '../support/embedded.js';
import { checkSerializability, findSerializabilityProblem } from '../support/serializability.js';
import { isWriting } from '../support/transaction-history.js';
import { History } from './history.js';
import { awaitNoIntents } from './intents.js';
import { Load } from './load.js';
import { createTransactionWorkloads } from './transaction-workloads.js';

const BUGS = [
  { part: 'read-only transaction makes no second pass', isSlow: false },
  { part: 'does not lock the keys that it only reads', isSlow: false },
  { part: 'hides the writes of earlier participants', isSlow: false },
  { part: 'though the arbiter has reported its commit', isSlow: false },
  { part: 'evaluates expiry only as it locks', isSlow: true },
  { part: 'expired form drops the mark', isSlow: true },
].map(({ part, isSlow }) => ({ ...transactionBug(part), isSlow }));
const SLOW_MS = 60;
const INTERVAL_MS = 5;
const COMMITS_MIN = 100;
const CATCH_MS_MAX = 300_000;

/** Runs the workloads on a fresh cluster until the history is conclusive. Then it ends as a torture run does. */
async function historyOnce(t: Test, isConclusive: (history: History) => boolean): Promise<History> {
  const plan = await planCluster({ nodes: 4, http: '127.0.0.1:0' });
  const { nodes } = await closedWith(
    t,
    Startup.run(plan, (startup) => launchCluster(plan.nodes, startup)),
  );
  const endpoints = nodes.map(({ address, httpAddress }) => ({ address, httpAddress: httpAddress! }));
  const history = new History();
  const load = new Load({ cluster: { endpoints }, library, history, seed: 1 });
  t.teardown(() => load.close());
  await load.start(createTransactionWorkloads(INTERVAL_MS));
  await until('the history is conclusive', () => isConclusive(history), CATCH_MS_MAX).finally(() =>
    load.stop(),
  );
  await awaitNoIntents(endpoints);
  await load.readAllKeys();
  return history;
}

/** Delays the locks and the MGET reads of one key in each group by more than a TTL, as a slow link does. */
function slowDown(): () => void {
  const [{ lock }, { get }] = [Steps.prototype, Coordinator.prototype];
  const isSlow = (key: Uint8Array) => latin1(key).endsWith(':1');
  return undoAll(
    patch(Steps.prototype, {
      async lock(key, ...rest) {
        if (isSlow(key)) await sleep(SLOW_MS);
        return lock.call(this, key, ...rest);
      },
    }),
    patch(Coordinator.prototype, {
      get(key, ...rest) {
        if (!(rest[2] instanceof ManyValues && isSlow(key.key()))) return get.call(this, key, ...rest);
        const copy = key.copy();
        setTimeout(() => get.call(this, copy, ...rest), 2 * SLOW_MS);
      },
    }),
  );
}

for (const { name, plant, isSlow } of BUGS)
  t.test(`planted: ${name}`, async (t) => {
    t.teardown(plant());
    if (isSlow) t.teardown(slowDown());
    const isCaught = (history: History) =>
      checkSerializability(history.timedTransactions).kind === 'violation';
    t.ok(isCaught(await historyOnce(t, isCaught)));
  });

t.test('without a bug, every protocol commits, and the history is strictly serializable', async (t) => {
  t.teardown(slowDown());
  const isConclusive = ({ transactions }: History) => {
    const commits = transactions.filter(
      ({ outcome, accesses }) => outcome === 'ok' && accesses.filter(isWriting).length > 1,
    );
    const hasCommitted = (protocol: string) => commits.some(({ by }) => by.startsWith(protocol));
    return commits.length >= COMMITS_MIN && ['redis', 'library', 'http'].every(hasCommitted);
  };
  const { timedTransactions } = await historyOnce(t, isConclusive);
  t.equal(findSerializabilityProblem(timedTransactions), undefined);
});
