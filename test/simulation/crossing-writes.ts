/**
 * Starts writes on the nodes that have yet to learn of a cutover. A node lags for about one message, so few of the clients' writes would be in
 * flight just then. Only the audit judges them.
 */
import { storedKey } from '../../src/base/databases.ts';
import type { Responder } from '../../src/replication/peer.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import type { Cluster } from '../support/cluster.ts';
import { serving } from './abandoned-promises.ts';

const DATABASE = 9;
/** A cutover affects at most one slot in 16. */
const CANDIDATES = 64;
const TIMEOUT_MS = 1000;
const VALUE = Buffer.from('v');
const NO_CLIENT: Responder = { terms: NODE_TERMS, onRead() {}, onWritten() {}, onError() {} };

/** Call it once this node has adopted a configuration. */
export function writeAcrossCutover(cluster: Cluster, adopter: string): void {
  const [informed] = serving(cluster, adopter);
  if (informed === undefined) return;
  const { placement } = informed.coordinator;
  for (const name of cluster.names) {
    const coordinator = serving(cluster, name)[0]?.coordinator;
    if (coordinator === undefined || coordinator.placement.epoch >= placement.epoch) continue;
    const key = Array.from(
      { length: CANDIDATES },
      (_, i) => `crossing${placement.epoch}${adopter}${name}${i}`,
    )
      .map((text) => hashedKey(informed.links.hasher, storedKey(DATABASE, Buffer.from(text))))
      .find(({ hashHi }) => placement.since(slotOf(hashHi)) > coordinator.placement.epoch);
    if (key !== undefined) coordinator.put(key, VALUE, 0, VALUE.length, 0, 0, TIMEOUT_MS, NO_CLIENT, 0);
  }
}
