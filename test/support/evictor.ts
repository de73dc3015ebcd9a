/** Evicts chosen keys from a virtual cluster, without a declaration or any pressure. */

import type { Deletes, Outcome } from '../../src/features/eviction/cache/deletes.ts';
import { Evictor } from '../../src/features/eviction/cache/eviction.ts';
import type { Victim } from '../../src/features/eviction/cache/victims.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { recordExpiryMs, recordKeptVersion, recordVersion } from '../../src/version/record.ts';
import type { Cluster } from './cluster.ts';

const hasher = await loadKeyHasher();

/** Reads the keys' versions on a node now. @returns a function with which that node deletes them. */
export function chooseVictims(
  cluster: Cluster,
  node: string,
  keys: readonly string[],
): () => Promise<Outcome[]> {
  const deletes = deletesOf(cluster, node);
  const victims = keys.map((key) => {
    const record = cluster.storedBytes(node, key)!;
    const version = recordKeptVersion(record) ?? recordVersion(record);
    return { key: hashedKey(hasher, Buffer.from(key)), version, expiryMs: recordExpiryMs(record) } as Victim;
  });
  return async () => {
    const outcomes: Outcome[] = [];
    await deletes.run(victims, (_, outcome) => outcomes.push(outcome));
    return outcomes;
  };
}

/** A node exposes its eviction only through its status. */
function deletesOf(cluster: Cluster, node: string): Deletes {
  const { status } = Evictor.prototype;
  let deletes: Deletes | undefined;
  Evictor.prototype.status = function () {
    deletes = this.deletes;
    return status.call(this);
  };
  cluster.machine(node).node!.status();
  Evictor.prototype.status = status;
  return deletes!;
}
