/** Fetches and verifies a range of records from another member, for cluster scans and the version audit. */
import { definite } from '../base/errors.ts';
import type { ClusterState } from '../membership/cluster-state.ts';
import type { KeyHasher } from '../ring/hash.ts';
import { TAKES_DAMAGED } from '../wire/previous-release.ts';
import type { Coordinator } from './coordinator.ts';
import type { RemotePeer } from './peer.ts';
import { hasArrivedIntact } from './replica/record-check.ts';
import type { ScanRangeRequest, ScanRangeResult } from './replica/scan-range.ts';
import { REPLICA_SCAN } from './replica/scan-rpc.ts';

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
