/**
 * The transaction workloads and their check catch planted bugs. The nodes run in this process, from the modules that a planted bug
 * patches and not from the bundle.
 */
import t, { type Test } from 'tap';
import { launchCluster } from '../../cli/embed/cluster.js';
import { planCluster } from '../../cli/embed/options.js';
import { Startup } from '../../cli/embed/startup.js';
import * as library from '../../src/client/index.js';
import { until } from '../process/program.js';
import { TRANSACTION_BUGS } from '../simulation/planted/transaction-bugs.js';
import { closedWith } from '../support/embedded.js';
import { checkSerializability, findSerializabilityProblem } from '../support/serializability.js';
import { isWriting } from '../support/transaction-history.js';
import { History } from './history.js';
import { awaitNoIntents } from './intents.js';
import { Load } from './load.js';
import { createTransactionWorkloads } from './transaction-workloads.js';

const BUGS = ['read-only transaction makes no second pass', 'does not lock the keys that it only reads'].map(
  (part) => TRANSACTION_BUGS.find(({ name }) => name.includes(part))!,
);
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

for (const { name, plant } of BUGS)
  t.test(`planted: ${name}`, async (t) => {
    t.teardown(plant());
    const isCaught = ({ transactions }: History) => checkSerializability(transactions).kind === 'violation';
    t.ok(isCaught(await historyOnce(t, isCaught)));
  });

t.test('without a bug, every protocol commits, and the history is strictly serializable', async (t) => {
  const isConclusive = ({ transactions }: History) => {
    const commits = transactions.filter(
      ({ outcome, accesses }) => outcome === 'ok' && accesses.filter(isWriting).length > 1,
    );
    const hasCommitted = (protocol: string) => commits.some(({ by }) => by.startsWith(protocol));
    return commits.length >= COMMITS_MIN && ['redis', 'library', 'http'].every(hasCommitted);
  };
  const { transactions } = await historyOnce(t, isConclusive);
  t.equal(findSerializabilityProblem(transactions), undefined);
});
