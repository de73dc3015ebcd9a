/**
 * The transaction workloads and their check catch planted bugs. The nodes run in this process, from the modules that a planted bug
 * patches and not from the bundle.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { launchCluster } from '../../cli/embed/cluster.ts';
import { planCluster } from '../../cli/embed/options.ts';
import { Startup } from '../../cli/embed/startup.ts';
import { latin1 } from '../../src/base/bytes.ts';
import * as library from '../../src/client/index.ts';
import { ValuePasses } from '../../src/gateway/redis/execution/value-passes.ts';
import { Coordinator } from '../../src/replication/coordinator.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { until } from '../process/program.ts';
import { transactionBug } from '../simulation/planted/explored-transaction-bugs.ts';
import { patch, undoAll } from '../simulation/planted/planted-bug.ts';
import { closedWith } from '../support/embedded.ts';
import { checkSerializability, findSerializabilityProblem } from '../support/serializability.ts';
import { isWriting } from '../support/transaction-history.ts';
import { History } from './history.ts';
import { awaitNoIntents } from './intents.ts';
import { Load } from './load.ts';
import {
  createExpiryWorkload,
  createTransactionWorkloads,
  LONG_TTL_MS_MAX,
} from './transaction-workloads.ts';
import type { Workload } from './workloads.ts';

const INTERVAL_MS = 5;
const COMMITS_MIN = 100;
const EXPIRIES_MIN = 20;
const CATCH_MS_MAX = 300_000;

interface Setting {
  readonly workloads: () => Workload[];
  /** See {@link slowDown}. */
  readonly delayMs?: number;
}

const ALL: Setting = { workloads: () => createTransactionWorkloads(INTERVAL_MS) };
const ALL_DELAYED: Setting = { ...ALL, delayMs: 60 };
/** All workloads together saturate this process, so that a key expires before the next request of its client arrives. */
const EXPIRY_DELAYED: Setting = { workloads: () => [createExpiryWorkload()], delayMs: LONG_TTL_MS_MAX + 100 };

const BUGS = [
  { part: 'read-only transaction makes no second pass', setting: ALL },
  { part: 'does not lock the keys that it only reads', setting: ALL },
  { part: 'hides the writes of earlier participants', setting: ALL },
  { part: 'though the arbiter has reported its commit', setting: ALL },
  { part: 'evaluates expiry only as it locks', setting: EXPIRY_DELAYED },
].map(({ part, setting }) => ({ ...transactionBug(part), setting }));

/** Runs the workloads on a fresh cluster until the history is conclusive. Then it ends as a torture run does. */
async function historyOnce(
  t: Test,
  { workloads, delayMs }: Setting,
  isConclusive: (history: History) => boolean,
): Promise<History> {
  if (delayMs !== undefined) t.teardown(slowDown(delayMs));
  const plan = await planCluster({ nodes: 4, http: '127.0.0.1:0' });
  const { nodes } = await closedWith(
    t,
    Startup.run(plan, (startup) => launchCluster(plan.nodes, startup)),
  );
  const endpoints = nodes.map(({ address, httpAddress }) => ({ address, httpAddress: httpAddress! }));
  const history = new History();
  const load = new Load({ cluster: { endpoints }, library, history, seed: 1 });
  t.teardown(() => load.close());
  await load.start(workloads());
  await until('the history is conclusive', () => isConclusive(history), CATCH_MS_MAX).finally(() =>
    load.stop(),
  );
  await awaitNoIntents(endpoints);
  await load.readAllKeys();
  return history;
}

/** Delays the locks and the MGET reads of one key in each group by more than a TTL, as a slow link does. */
function slowDown(delayMs: number): () => void {
  const [{ lock }, { get }] = [Steps.prototype, Coordinator.prototype];
  const isSlow = (key: Uint8Array) => latin1(key).endsWith(':1');
  return undoAll(
    patch(Steps.prototype, {
      async lock(key, ...rest) {
        if (isSlow(key)) await sleep(delayMs);
        return lock.call(this, key, ...rest);
      },
    }),
    patch(Coordinator.prototype, {
      get(key, ...rest) {
        if (!(rest[2] instanceof ValuePasses && isSlow(key.key()))) return get.call(this, key, ...rest);
        const copy = key.copy();
        setTimeout(() => get.call(this, copy, ...rest), 2 * delayMs);
      },
    }),
  );
}

for (const { name, plant, setting } of BUGS)
  t.test(`planted: ${name}`, async (t) => {
    t.teardown(plant());
    const isCaught = (history: History) =>
      checkSerializability(history.timedTransactions).kind === 'violation';
    t.ok(isCaught(await historyOnce(t, setting, isCaught)));
  });

t.test('without a bug, every protocol commits, and the history is strictly serializable', async (t) => {
  const isConclusive = ({ transactions }: History) => {
    const commits = transactions.filter(
      ({ outcome, accesses }) => outcome === 'ok' && accesses.filter(isWriting).length > 1,
    );
    const hasCommitted = (protocol: string) => commits.some(({ by }) => by.startsWith(protocol));
    return commits.length >= COMMITS_MIN && ['redis', 'library', 'http'].every(hasCommitted);
  };
  const { timedTransactions } = await historyOnce(t, ALL_DELAYED, isConclusive);
  t.equal(findSerializabilityProblem(timedTransactions), undefined);
});

t.test('without a bug, a transaction sees the expiry of a key while it waits for a lock', async (t) => {
  const isConclusive = ({ transactions }: History) =>
    transactions.filter(({ outcome, accesses }) => outcome === 'ok' && accesses.length > 1).length >=
    EXPIRIES_MIN;
  const { timedTransactions } = await historyOnce(t, EXPIRY_DELAYED, isConclusive);
  t.equal(findSerializabilityProblem(timedTransactions), undefined);
});
