/** Serves ranges of this replica's records to the coordinator of a scan or backup, which is a peer or the local node. */

import { KEY_BYTES_MAX } from '../../base/limits.ts';
import { Semaphore } from '../../base/semaphore.ts';
import type { Placement } from '../../replication/peer.ts';
import {
  type ScanRangeRequest,
  type ScanRangeResult,
  scanRange,
  slotsInRun,
} from '../../replication/replica/scan-range.ts';
import { REPLICA_SCAN } from '../../replication/replica/scan-rpc.ts';
import { type Deadline, withDeadline } from '../../scheduling/deadline.ts';
import { SLOT_BYTES } from '../../storage/keyspace.ts';
import { epochMismatch, requireEpoch } from '../../wire/epoch.ts';
import { handle, malformedRequest, type RequestOf } from '../../wire/peer-rpc.ts';
import type { ClusterParts } from './parts.ts';

/** Each run holds a few megabytes while it reads. */
const RUNS_MAX = 8;
/** A run ends this long after its request, well before any timeout. One that has waited for its turn still gets the minimum. */
const RUN_MS = 1000;
const RUN_MS_MIN = 100;

/** Frozen views of the replica, which a scan may name instead of the present records. */
export interface PinnedViews {
  read(id: string, request: ScanRangeRequest, deadline: Deadline): Promise<ScanRangeResult>;
}

export class ReplicaScan {
  readonly handlers = [handle(REPLICA_SCAN, (request) => this.onScan(request))];
  readonly #parts: ClusterParts;
  readonly #views: () => PinnedViews;
  readonly #runs = new Semaphore(RUNS_MAX);

  constructor(parts: ClusterParts, views: () => PinnedViews) {
    this.#views = views;
    this.#parts = parts;
  }

  /**
   * @throws KvError `EPOCH_MISMATCH` if the configuration changes before the read ends, because moved slots may have been
   *   purged.
   */
  range(request: ScanRangeRequest): Promise<ScanRangeResult> {
    const { clock, coordinator } = this.#parts;
    const { placement } = coordinator;
    const dueMs = clock.monotonicMs() + RUN_MS;
    return this.#runs.run(1, () =>
      withDeadline(clock, Math.max(RUN_MS_MIN, dueMs - clock.monotonicMs()), (deadline) =>
        this.#read(request, placement, deadline),
      ),
    );
  }

  /** @param placement as of the request, before the run has waited for its turn. */
  async #read(request: ScanRangeRequest, placement: Placement, deadline: Deadline): Promise<ScanRangeResult> {
    const { coordinator, committer, holds, store, isSound } = this.#parts;
    if (request.backup !== undefined) return this.#views().read(request.backup, request, deadline);
    const settled = holds.whenSettled();
    if (settled !== undefined) await settled;
    // A scan sees only the log. It must find the records of the groups, and for a restore each write that this replica accepted before the
    // load began, even if they are not acknowledged yet.
    if (placement.isLoading || holds.storedSeq > committer.committedSeq) await committer.whenCommitted();
    // Sample before reading: a slot that starts voting during the read may have been read while it was incomplete.
    const nonVoting = this.#parts.votes.nonVotingSlots();
    const result = await scanRange(store, request, isSound, deadline);
    const unreadable = result.voteless ?? [];
    if (coordinator.placement !== placement) throw epochMismatch(coordinator.placement.epoch);
    const voteless = slotsInRun([...nonVoting, ...unreadable], request.from, result.upTo);
    return { ...result, voteless, collections: this.#parts.gcWatermarks.collections };
  }

  async onScan(request: RequestOf<typeof REPLICA_SCAN>): Promise<ScanRangeResult> {
    if (request.isLookup === true && request.from.length > SLOT_BYTES + KEY_BYTES_MAX)
      throw malformedRequest(REPLICA_SCAN);
    if (request.isAudit === true) await this.#parts.scheduler.turn('scrub', { read: request.limit });
    // A view stays valid under later configurations.
    if (request.backup === undefined) requireEpoch(request, this.#parts.state.epoch);
    return await this.#parts.memory.pace(this.range(request));
  }
}
