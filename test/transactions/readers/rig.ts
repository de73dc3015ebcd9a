/** Leaves transactions unfinished on a virtual cluster, and inspects what the replicas have stored. */
import { latin1, toBytes } from '../../../src/base/bytes.ts';
import { ABSENT } from '../../../src/ops/key-view.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { isProvisional } from '../../../src/version/record.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import type { Cluster } from '../../support/cluster.ts';
import { sessionOn } from '../rig.ts';

/** Null deletes the key. */
export type Writes = Readonly<Record<string, string | null>>;

/** Runs a transaction through node `a`. */
export function transact(cluster: Cluster, writes: Writes, expiryMs = 0): Promise<unknown> {
  return sessionOn(cluster, 'a').transact({
    keys: Object.keys(writes).map(toBytes),
    run(view) {
      for (const [key, value] of Object.entries(writes))
        view.write(toBytes(key), value === null ? ABSENT : { value: toBytes(value), expiryMs });
    },
  });
}

/** Locks the keys, and stalls before the commit. @returns a function that lets the transaction continue. */
export async function leavePending(cluster: Cluster, writes: Writes): Promise<() => void> {
  const { commit } = Steps.prototype;
  let resume: (() => void) | undefined;
  const undo = patch(Steps.prototype, {
    async commit(...args) {
      await new Promise<void>((resolve) => (resume = resolve));
      return commit.apply(this, args);
    },
  });
  transact(cluster, writes).catch(() => {});
  await cluster.eventually(() => resume !== undefined).finally(undo);
  return resume!;
}

/** Commits, and stalls after releasing only the first key. @returns a function that lets the transaction continue. */
export async function leaveCommitted(cluster: Cluster, writes: Writes, expiryMs = 0): Promise<() => void> {
  const { release } = Steps.prototype;
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const undo = patch(Steps.prototype, {
    async release(key, ...rest) {
      if (latin1(key) !== Object.keys(writes)[0]) await resumed;
      return release.call(this, key, ...rest);
    },
  });
  // The reply does not wait for the releases.
  await cluster
    .until(transact(cluster, writes, expiryMs))
    .then(() => cluster.run(50))
    .finally(undo);
  return resume;
}

/** The number of intents and transaction records on the disks of these nodes. */
export function provisionalOn(cluster: Cluster, names = cluster.names): number {
  return names
    .flatMap((name) => [...cluster.disk(name).content])
    .filter(([key, record]) => key.charCodeAt(0) < 0x10 && isProvisional(record)).length;
}

export function numbered(prefix: string, count: number, value: string): Writes {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`${prefix}${i}`, value]));
}
