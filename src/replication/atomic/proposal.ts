/**
 * The contents of a proposal: the inputs on which a batch runs, and the record that is built from its result. It sends
 * nothing. Reused with the pooled proposer.
 */
import { assert } from '../../base/errors.js';
import { majority } from '../../membership/config/cluster-config.js';
import { RECEIPTS_LEVEL, TRANSACTIONS_LEVEL } from '../../membership/config/feature-level.js';
import { type FoundKey, foundIn, type KeyState } from '../../ops/key-view.js';
import type { RecordBytes } from '../../version/record-ref.js';
import { compareVersions, NO_VERSION, type Version } from '../../version/version.js';
import type { OwnRecord } from '../coordinator/own-record.js';
import type { Request, RequestContext } from '../coordinator/request.js';
import { growthOf, hasShortage, noRoomError } from '../coordinator/room.js';
import type { AtomicBatch, Step } from './batch.js';
import type { FastPath, FastPathBase } from './fast-path.js';
import { ReceiptTable } from './receipts/receipt-table.js';

export class Proposal {
  /** The version that clients see once the proposal is committed. */
  contentVersion: Version = NO_VERSION;
  /** Whether the proposed state allows the next batch to take the fast path. */
  allowsFastPath = false;
  #ballot: Version = NO_VERSION;
  /** The base, if this node committed it. */
  #ownBase: FastPathBase | undefined;
  readonly #request: Request;
  readonly #context: RequestContext;
  readonly #fastPath: FastPath;
  readonly #noRoom = (before: KeyState, after: KeyState) => {
    const { key, owners } = this.#request;
    return noRoomError(key, owners, majority(owners.length), growthOf(before, after));
  };

  constructor(request: Request, context: RequestContext, fastPath: FastPath) {
    this.#request = request;
    this.#context = context;
    this.#fastPath = fastPath;
  }

  /** The inputs for a run on a base. Below the feature level with receipts, the next record has none, which is always safe. */
  stepOn(record: RecordBytes, base: Version, next: Version, watermark: number): Step {
    const { placement, clock } = this.#context;
    const hasReceipts = placement.featureLevel >= RECEIPTS_LEVEL;
    const receipts = hasReceipts ? ReceiptTable.of(record, base, watermark) : undefined;
    const noRoom = hasShortage(this.#request.owners) ? this.#noRoom : undefined;
    return { found: foundIn(record, base, watermark), base, receipts, next, nowMs: clock.wallMs(), noRoom };
  }

  /** The base's state, to be written again. A snapshot that saw its own rewrite as a change would never finish. */
  rewritten(found: FoundKey, batch: AtomicBatch): KeyState {
    const mayKeepVersion =
      this.#context.placement.featureLevel >= TRANSACTIONS_LEVEL && found.isProvisional !== true;
    return mayKeepVersion && batch.exposesFoundVersion ? { ...found, keptVersion: found.version } : found;
  }

  /** Fills `record`, and uses up the key's fast-path base. */
  build(record: OwnRecord, state: KeyState, { base, next, receipts, nowMs }: Step): void {
    const { key } = this.#request;
    assert(compareVersions(next.time, next.node, base.time, base.node) > 0, 'a proposal is above its base');
    receipts?.evict(nowMs);
    record.buildFrom(state, receipts?.encode());
    record.sealAs(next.time, next.node, key.hashLo);
    this.#ballot = next;
    this.contentVersion = state.keptVersion ?? next;
    this.allowsFastPath = this.#fastPath.allows(state);
    this.#ownBase = this.#fastPath.consume(key, base);
  }

  /** Makes the committed proposal the key's fast-path base, if its state allows that. */
  keepAsBase(epoch: number): void {
    if (this.allowsFastPath) this.#fastPath.remember(this.#request.key, this.#ballot, epoch, this.#ownBase);
  }
}
