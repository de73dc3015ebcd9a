/** Fetches and verifies a range of records from another member, for cluster scans and the version audit. */
import { definite } from '../base/errors.js';
import type { ClusterState } from '../membership/cluster-state.js';
import type { KeyHasher } from '../ring/hash.js';
import { TAKES_DAMAGED } from '../wire/previous-release.js';
import type { Coordinator } from './coordinator.js';
import type { RemotePeer } from './peer.js';
import { hasArrivedIntact } from './replica/record-check.js';
import type { ScanRangeRequest, ScanRangeResult } from './replica/scan-range.js';
import { REPLICA_SCAN } from './replica/scan-rpc.js';

const TIMEOUT_MS = 5000;

/** @throws KvError if the RPC fails or a record was corrupted in transit. */
export async function fetchRange(
  { state, coordinator }: { readonly state: ClusterState; readonly coordinator: Coordinator },
  hasher: KeyHasher,
  member: RemotePeer,
  range: ScanRangeRequest,
): Promise<ScanRangeResult> {
  const result = await member.call(
    REPLICA_SCAN,
    { ...range, ...TAKES_DAMAGED, epoch: state.epoch },
    TIMEOUT_MS,
  );
  for (const [engineKey, record] of result.entries) {
    if (hasArrivedIntact(hasher, engineKey, range.values ? record : undefined)) continue;
    coordinator.counters.damagedRecords++;
    throw definite('PROTOCOL', 'a scanned record was corrupted in transit');
  }
  return result;
}
