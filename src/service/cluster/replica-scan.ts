/** Serves ranges of this replica's records to the coordinator of a scan or backup, which is a peer or the local node. */
import { compareBytes } from '../../base/bytes.js';
import { definite, type KvError } from '../../base/errors.js';
import type { RecordScrub } from '../../replication/recovery/record-scrub.js';
import {
  RUN_RECORDS_MAX,
  type ScanRangeRequest,
  type ScanRangeResult,
  slotsInRun,
  votelessSlots,
} from '../../replication/replica/scan-range.js';
import { scanIndexed } from '../../replication/watch/indexed-scan.js';
import { LISTED_PREFIXES_MAX } from '../../replication/watch/listed-prefixes.js';
import type { PrefixIndex } from '../../replication/watch/prefix-index.js';
import { slotRange } from '../../storage/keyspace.js';
import {
  type Body,
  bytesField,
  epochMismatch,
  integerField,
  requireEpoch,
  stringField,
} from '../../wire/body.js';
import type { ClusterParts } from './parts.js';

const BYTES_MAX = 4 * 1024 * 1024;

export class ReplicaScan {
  readonly #parts: ClusterParts;
  readonly #scrub: RecordScrub;
  readonly #index: PrefixIndex;

  constructor(parts: ClusterParts, scrub: RecordScrub, index: PrefixIndex) {
    this.#parts = parts;
    this.#scrub = scrub;
    this.#index = index;
  }

  /**
   * @throws KvError `EPOCH_MISMATCH` if the configuration changes during the read, because moved slots may have been
   *   purged.
   */
  async range(request: ScanRangeRequest): Promise<ScanRangeResult> {
    const { backupViews, coordinator } = this.#parts;
    if (request.backup !== undefined) return backupViews.read(request.backup, request);
    const { placement } = coordinator;
    // Sample before reading: a slot that starts voting during the read may have been read while it was incomplete.
    const nonVoting = votelessSlots(this.#parts);
    const result = await scanIndexed(this.#parts, this.#index, request);
    const unreadable = result.voteless ?? [];
    this.#scrub.onUnreadable(unreadable);
    if (coordinator.placement !== placement) throw epochMismatch(coordinator.placement.epoch);
    return { ...result, voteless: slotsInRun([...nonVoting, ...unreadable], request.from, result.upTo) };
  }

  async onScan(body: Body): Promise<Body> {
    const from = bytesField(body, 'from');
    const limit = integerField(body, 'limit', 1, RUN_RECORDS_MAX);
    const bytesMax = integerField(body, 'bytesMax', 1, BYTES_MAX);
    const prefix = bytesField(body, 'prefix') ?? new Uint8Array(0);
    const to = bytesField(body, 'to');
    if (from === undefined || from.length < 2 || limit === undefined || bytesMax === undefined)
      throw malformed();
    // Hints and metadata follow the last slot.
    if (to !== undefined && (to.length < 2 || compareBytes(to, slotRange().to) > 0)) throw malformed();
    if (body.isAudit === true) await this.#parts.scheduler.turn('scrub', { read: limit });
    const backup = stringField(body, 'backup');
    // A view stays valid under later configurations.
    if (backup === undefined) requireEpoch(body, this.#parts.state.epoch);
    const [values, takesDamaged] = [body.values === true, body.takesDamaged === true];
    const finishesSlot = body.finishesSlot === true;
    const range = {
      from,
      prefix,
      ...parseWatched(body),
      inAnyDatabase: body.inAnyDatabase === true,
      limit,
      bytesMax,
      values,
      takesDamaged,
      finishesSlot,
      ...(backup === undefined ? {} : { backup, isLookup: body.isLookup === true }),
    };
    return { ...(await this.range(to === undefined ? range : { ...range, to })) };
  }
}

function parseWatched({ watched }: Body): Pick<ScanRangeRequest, 'watched'> {
  if (watched === undefined) return {};
  if (!Array.isArray(watched) || watched.length > LISTED_PREFIXES_MAX) throw malformed();
  if (!watched.every((prefix) => prefix instanceof Uint8Array)) throw malformed();
  return { watched };
}

function malformed(): KvError {
  return definite('BAD_REQUEST', 'malformed REPLICA_SCAN');
}
