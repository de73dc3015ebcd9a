/**
 * The contents of a proposal: the inputs on which a batch runs, and the record that is built from its result. It sends
 * nothing. Reused with the pooled proposer.
 */
import { assert } from '../../base/errors.ts';
import { VALUE_BYTES_MAX } from '../../base/limits.ts';
import { SCANNED_BYTES_PER_STEP, spendAfterwards } from '../../base/work-meter.ts';
import { type Collection, isCollection } from '../../collections/collection.ts';
import { pageString } from '../../collections/paged-string.ts';
import type { NamedPage } from '../../collections/tree/page-source.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { type FoundKey, foundIn, type KeyState, stringToPage } from '../../ops/key-view.ts';
import { slotOf } from '../../ring/slot.ts';
import { Ticket } from '../../scheduling/work-budget.ts';
import type { RecordBytes } from '../../version/record-ref.ts';
import { compareVersions, NO_VERSION, type Version } from '../../version/version.ts';
import { CarriedPages } from '../coordinator/carried-pages.ts';
import { type FlushFences, flushVersion } from '../coordinator/flush-fences.ts';
import type { OwnRecord } from '../coordinator/own-record.ts';
import type { Request, RequestContext } from '../coordinator/request.ts';
import { growthOf, hasShortage, noRoomError } from '../coordinator/room.ts';
import { hasSelf, isMoving } from '../peer.ts';
import type { AtomicBatch, Step, StepPages } from './batch.ts';
import { BatchPages } from './batch-pages.ts';
import type { FastPath, FastPathBase } from './fast-path.ts';
import type { PrepareRound } from './prepare-round.ts';
import { ReceiptTable } from './receipts/receipt-table.ts';

/** What the proposers of one coordinator share, besides the {@link RequestContext}. */
export interface ProposerContext {
  readonly fastPath: FastPath;
  readonly flushFences: FlushFences;
}

/**
 * The inputs as if the flush had already deleted the base. Such a run must write its result, even if it changes nothing.
 * @param fence the time of a fence between the base and the proposal, if there is one.
 */
export function afterFlush(step: Step, fence: number | undefined): Step {
  if (fence === undefined || step.found.value === undefined) return step;
  return { ...step, found: { value: undefined, expiryMs: 0, version: flushVersion(fence) } };
}

export class Proposal implements StepPages {
  /** The version that clients see once the proposal is committed. */
  contentVersion: Version = NO_VERSION;
  /** Whether the proposed state allows the next batch to take the fast path. */
  allowsFastPath = false;
  #ballot: Version = NO_VERSION;
  /** The base, if this node committed it. */
  #ownBase: FastPathBase | undefined;
  #pages: BatchPages | undefined;
  readonly #request: Request;
  readonly #context: RequestContext;
  readonly #fastPath: FastPath;
  readonly #flushFences: FlushFences;
  readonly #noRoom = (before: KeyState, after: KeyState) => {
    const { key, owners } = this.#request;
    return noRoomError(key, owners, majority(owners.length), growthOf(before, after));
  };

  constructor(request: Request, context: RequestContext, { fastPath, flushFences }: ProposerContext) {
    this.#request = request;
    this.#context = context;
    this.#fastPath = fastPath;
    this.#flushFences = flushFences;
  }

  /**
   * The base for a proposal without a prepare round, if there is one. Like a one-phase write, such a proposal requires that every
   * replica can report whether it accepted it.
   * @param timeMin the lowest version time that the proposal may have.
   */
  fastBase(epoch: number, timeMin: number, ignoresLag = false): FastPathBase | undefined {
    const { key } = this.#request;
    const base = this.#fastPath.baseOf(key, epoch);
    if (base === undefined || isMoving(this.#context.placement, slotOf(key.hashHi))) return undefined;
    if (base.version.time < timeMin) return undefined;
    if (this.#flushFences.between(key, base.version.time) !== undefined) return undefined;
    return this.#request.maySkipFirstRound(ignoresLag) ? base : undefined;
  }

  /** The time of a flush's fence between the base and the ballot. This node's own fences count too. */
  fenceAbove(base: Version, { fence, ballot }: PrepareRound): number | undefined {
    if (fence !== 0 && base.time <= fence) return fence;
    return this.#flushFences.between(this.#request.key, base.time, ballot.time);
  }

  /** The inputs for a run on a base. */
  stepOn(record: RecordBytes, base: Version, next: Version, watermark: number): Step {
    const receipts = ReceiptTable.of(record, base, watermark);
    const noRoom = hasShortage(this.#request.owners) ? this.#noRoom : undefined;
    const found = foundIn(record, base, watermark);
    return { found, base, receipts, next, nowMs: this.#context.clock.wallMs(), noRoom, pages: this };
  }

  bind<State extends KeyState>(state: State): State {
    const { value } = state;
    if (!isCollection(value)) return this.#withPagedString(state);
    if (!value.isPaged) return state;
    const bound = value.bind(this.pages().source);
    return bound === value ? state : { ...state, value: bound };
  }

  /** A full replica would refuse the conversion. */
  #withPagedString<State extends KeyState>(state: State): State {
    const { pages, work } = this.#context;
    const bytes = stringToPage(state, pages);
    if (bytes === undefined || hasShortage(this.#request.owners)) return state;
    let paged = state;
    work.runAndCharge(new Ticket('write'), () => {
      spendAfterwards(bytes.length / SCANNED_BYTES_PER_STEP);
      paged = { ...state, value: pageString(bytes, this.pages().source) };
    });
    return paged;
  }

  /** Opened on demand, so that strings and small collections pay nothing. */
  pages(): BatchPages {
    this.#pages ??= new BatchPages(this.#context, this.#request.key);
    return this.#pages;
  }

  close(): void {
    this.#pages?.close();
    this.#pages = undefined;
  }

  /** The base's state, to be written again. A snapshot that saw its own rewrite as a change would never finish. */
  rewritten(found: FoundKey, batch: AtomicBatch): KeyState {
    const keepsVersion = found.isProvisional !== true && batch.exposesFoundVersion;
    return keepsVersion ? { ...found, keptVersion: found.version } : found;
  }

  /** Fills `record`, and uses up the key's fast-path base. @returns the pages that must precede the record. */
  build(record: OwnRecord, state: KeyState, step: Step): CarriedPages | undefined {
    const { key } = this.#request;
    const { next, receipts } = step;
    this.useUp(step);
    const tree = isCollection(state.value) ? this.#treeOf(state.value) : undefined;
    record.buildFrom(tree === undefined ? state : { ...state, value: tree }, receipts.encode());
    record.sealAs(next.time, next.node, key.hashLo);
    this.contentVersion = state.keptVersion ?? next;
    this.allowsFastPath = this.#fastPath.allows(state);
    return tree && this.#carry(tree.freshPages);
  }

  /** Call it before a record is built from the step. No other proposal may then take its version. */
  useUp({ base, next, receipts, nowMs }: Step): void {
    assert(compareVersions(next.time, next.node, base.time, base.node) > 0, 'a proposal is above its base');
    receipts.evict(nowMs);
    this.#ballot = next;
    this.#ownBase = this.#fastPath.consume(this.#request.key, base);
  }

  /** The paged form to write; undefined if the collection stays flat. */
  #treeOf(value: Collection): Collection | undefined {
    const { pages, work } = this.#context;
    if (!value.isPaged) {
      if (value.length <= pages.pageBytes) return undefined;
      // A full replica refuses a conversion, but must let the collection shrink.
      if (value.length <= VALUE_BYTES_MAX && hasShortage(this.#request.owners)) return undefined;
    }
    let stored = value;
    work.runAndCharge(new Ticket('write'), () => {
      stored = value.store(this.pages().source);
    });
    return stored.isPaged ? stored : undefined;
  }

  #carry(fresh: readonly NamedPage[]): CarriedPages | undefined {
    const { key, owners } = this.#request;
    // The next batch starts from these pages, and a replica that has lost them asks for them here.
    if (!hasSelf(owners)) for (const page of fresh) this.#context.pages.remember(key, page);
    return fresh.length === 0 ? undefined : new CarriedPages(this.#context, fresh);
  }

  /** Makes the committed proposal the key's fast-path base, if its state allows that. */
  keepAsBase(epoch: number): void {
    if (this.allowsFastPath) this.#fastPath.remember(this.#request.key, this.#ballot, epoch, this.#ownBase);
  }
}
