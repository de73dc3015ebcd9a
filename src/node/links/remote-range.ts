/** Runs of records that other members give: to whoever scans the cluster, and to whoever compares them with his own. */
import { definite } from '../../base/errors.js';
import type { ClusterState } from '../../membership/cluster-state.js';
import { checkScanRange } from '../../replication/coordinator/scan-page.js';
import type { Coordinator } from '../../replication/coordinator.js';
import type { RemotePeer } from '../../replication/peer.js';
import { hasArrivedWhole } from '../../replication/replica/record-check.js';
import type { ScanRangeRequest, ScanRangeResult } from '../../replication/replica/scan-range.js';
import type { KeyHasher } from '../../ring/hash.js';
import { REPLICA_SCAN } from '../../wire/message-type.js';

const TIMEOUT_MS = 5000;

/** @throws KvError, also where a record was damaged on the way. */
export async function askForRange(
  { state, coordinator }: { readonly state: ClusterState; readonly coordinator: Coordinator },
  hasher: KeyHasher,
  member: RemotePeer,
  range: ScanRangeRequest,
): Promise<ScanRangeResult> {
  const result = checkScanRange(
    await member.call(REPLICA_SCAN, { ...range, epoch: state.epoch }, TIMEOUT_MS),
  );
  for (const [engineKey, record] of result.entries) {
    if (hasArrivedWhole(hasher, engineKey, range.values ? record : undefined)) continue;
    coordinator.counters.damagedRecords++;
    throw definite('PROTOCOL', 'a record of a scan was damaged on the way');
  }
  return result;
}
