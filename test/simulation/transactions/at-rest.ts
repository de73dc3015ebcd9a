/** Finds intents and transaction records on the disks of a cluster. */

import { isSlot } from '../../../src/ring/slot.ts';
import { keyOfEngineKey, slotOfEngineKey } from '../../../src/storage/keyspace.ts';
import { isProvisional } from '../../../src/version/record.ts';
import type { Cluster } from '../../support/cluster.ts';

/** @returns a sentence for each intent that a node stores under one of these keys. */
export function provisionalKeys(cluster: Cluster, keys: readonly string[]): string[] {
  return cluster.names.flatMap((node) =>
    keys
      .filter((key) => {
        const bytes = cluster.storedBytes(node, key);
        return bytes !== undefined && cluster.isSound(node, key) && isProvisional(bytes);
      })
      .map((key) => `${node} holds an intent for ${key}`),
  );
}

/** @returns a sentence for each intent or transaction record on any disk. The log engine must be closed. */
export function findProvisional(cluster: Cluster): string[] {
  return cluster.names.flatMap((node) =>
    [...cluster.disk(node).content].flatMap(([id, bytes]) => {
      const engineKey = Buffer.from(id, 'latin1');
      if (!isSlot(slotOfEngineKey(engineKey)) || !isProvisional(bytes)) return [];
      const key = Buffer.from(keyOfEngineKey(engineKey)).toString('latin1');
      return [`${node} is left with an intent or transaction record under ${JSON.stringify(key)}`];
    }),
  );
}
