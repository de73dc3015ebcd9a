/** b recovers a lost log tail while d hands over its slots. d purges them between its report and b's next request. */
import { BARRIER } from '../../src/replication/recovery/recovery-reports.ts';
import { ReplicaRecovery } from '../../src/replication/recovery/replica-recovery.ts';
import { Audit } from '../support/audit/audit.ts';
import { Cluster } from '../support/cluster.ts';
import {
  countStored,
  inFirstPart,
  numberedKeys,
  readKeys,
  slotOfKey,
  writeKeys,
} from '../support/many-keys.ts';
import { beforeCalls } from './peer-calls.ts';
import { patch, undoAll } from './planted/planted-bug.ts';

/** Long enough for the periodic fsync. */
const SYNCED_MS = 1100;

/** @returns the violations, and the steps that did not happen as planned. */
export async function playPurgedSource(seed: number): Promise<string[]> {
  const problems: string[] = [];
  const cluster = await Cluster.formed({
    seed,
    // A repeated copy would hide that b has dropped its records in between.
    audit: new Audit({ isDurable: true, onProblem: (problem) => problems.push(`audit: ${problem}`) }),
    nodes: [...'abcd'],
    options: { tombstoneGraceMs: 2000, fsync: 'everysec' },
  });
  const keys = await writeBesideCollectedDeletes(cluster);
  const shared = keys.filter((key) => cluster.storedValues(key, ['b', 'd']).join() === 'v,v');
  const heldBy = (name: string): number => countStored(cluster, name, shared, 'v');
  let heldAtReport: number | undefined;
  const undo = onFirstReportOfD(() => {
    heldAtReport = heldBy('d');
    cluster.network.setDelay('b', 'd', [1200, 1200]);
    cluster.network.setDelay('c', 'd', undefined);
  });
  try {
    cluster.losePower('b');
    await cluster.restart('b');
    // The cutover must fall just before b's first request, which waits for the requests of its previous run to time out.
    await cluster.run(8500);
    cluster.network.setDelay('c', 'd', [400, 400]);
    await cluster.change('a', 'weight', { name: 'd', weight: 0 });
    await cluster.eventually(() => heldAtReport !== undefined);
  } finally {
    undo();
  }
  if (shared.length === 0 || heldAtReport !== shared.length)
    problems.push('d did not report while it had the keys');
  await cluster.run(2400);
  if (heldBy('d') > 0) problems.push('d had not purged the keys when b could first ask for more');
  await cluster.run(10_000);
  cluster.network.setDelay('b', 'd', undefined);
  await cluster.eventually(() => !cluster.losses.has('b'));
  if (heldBy('b') < shared.length) problems.push('b has lost keys');
  const values = (await readKeys(cluster, 'b', keys)).join();
  return values === 'v' ? problems : [...problems, `the keys read as ${values}`];
}

/** After a later delete in its slot is collected, a key that a source lacks counts as deleted. */
async function writeBesideCollectedDeletes(cluster: Cluster): Promise<string[]> {
  const keys = inFirstPart(cluster, numberedKeys(300));
  const deleted = keys.map((key) => {
    const slot = slotOfKey(cluster, key);
    for (let i = 0; ; i++) if (slotOfKey(cluster, `n${i}`) === slot) return `n${i}`;
  });
  await writeKeys(cluster, 'a', keys, 'v');
  await writeKeys(cluster, 'a', deleted);
  await cluster.eventually(() => deleted.every((key) => cluster.storedValues(key).join('') === ''));
  await cluster.run(SYNCED_MS);
  return keys;
}

/** @returns a function that stops listening. */
function onFirstReportOfD(listener: () => void): () => void {
  let state: 'waiting' | 'asked' | 'reported' = 'waiting';
  const { onBarrier } = ReplicaRecovery.prototype;
  return undoAll(
    beforeCalls(({ rpc, to, request }) => {
      const isReport = rpc.type === BARRIER.type && !('calls' in request && request.calls === true);
      if (state === 'waiting' && to === 'd' && isReport) state = 'asked';
      return undefined;
    }),
    patch(ReplicaRecovery.prototype, {
      onBarrier(request) {
        if (state === 'asked' && request.calls !== true) {
          state = 'reported';
          listener();
        }
        return onBarrier.call(this, request);
      },
    }),
  );
}
