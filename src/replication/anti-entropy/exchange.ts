/**
 * One anti-entropy exchange, run by the initiator: finds the keys on which two replicas differ, and copies the newer
 * version of each to the other side. See `src/docs/repair.md`.
 *
 * It descends the Merkle trees of the given slots: roots (a single RPC if nothing differs), groups, leaves, then the
 * keys in differing leaves. Records with equal versions are never sent.
 *
 * Recovery and slot moves rely on `completed`, so a slot is listed there only when the result is in the logs. For equal
 * trees, both sides wait for their queued writes. For differing trees, key lists contain only logged records, and each
 * transferred record is awaited. A slot with an unreadable entry on either side has no tree there, and is not completed.
 *
 * The peer's lack of a key means nothing unless the caller passes `vouched`. Only then can an exchange remove records, or return a report
 * other than `lost`.
 */
import { assert, definite } from '../../base/errors.ts';
import { BLOCKED_BY_CORRUPTION } from '../../base/node-status.ts';
import type { Clock } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Slot } from '../../ring/slot.ts';
import type { Commits } from '../../storage/commit/group-committer.ts';
import { noSpaceMessage, type Space } from '../../storage/space/space.ts';
import { GROUP_COUNT, type SlotTrees } from '../../storage/trees/slot-trees.ts';
import { type ExchangePeer, ExchangeRpc, type ExchangeRpcPorts } from './exchange-rpc.ts';
import type { ExchangeTask } from './exchange-task.ts';
import { type ExchangeDirection, KeyComparison, type ResyncOptions } from './key-comparison.ts';
import type { LeafKeysPorts } from './leaf-keys.ts';
import type { SlotLeaves } from './packed.ts';
import { RecordMover, type RecordMoverPorts } from './record-mover.ts';
import { type Comparison, type LeafDifference, TreeComparison } from './tree-comparison.ts';
import { LOST_SLOT, type SlotReport, SourceReports } from './vouching.ts';

export type { ExchangePeer } from './exchange-rpc.ts';
export type { ExchangeDirection } from './key-comparison.ts';

export interface ExchangePorts extends LeafKeysPorts, RecordMoverPorts, ExchangeRpcPorts {
  readonly trees: SlotTrees;
  readonly committer: Commits;
  readonly clock: Pick<Clock, 'defer'>;
  readonly space: Pick<Space, 'refusesCopies' | 'message'>;
}

export interface ExchangeOptions {
  /** Default: `antiEntropy`. */
  readonly task?: ExchangeTask;
  /** Default: `both`. */
  readonly direction?: ExchangeDirection;
  /**
   * How to treat slots whose tree is not built on one side: `skip` them (the default), or `list` all their keys, at a
   * cost proportional to their size.
   */
  readonly unbuilt?: 'skip' | 'list';
  /** Copy a slot in bulk, without a comparison, if most of its records are missing here. Only valid with `pull`. */
  readonly bulkCopy?: boolean;
  /** Complete only the slots that are already equal: one RPC, and no records are transferred. */
  readonly equalOnly?: boolean;
  /**
   * Compare differing roots, and then differing leaves, again after this many milliseconds; 0 by default. Writes in
   * flight make trees differ briefly, and the rechecks avoid reading slots for them.
   */
  readonly recheckMs?: number;
  /** Slots whose keys are compared even if they would be `unsettled`. */
  readonly overdue?: ReadonlySet<Slot>;
  /**
   * Where to start among the differing slots, from 0 (the default) to 1. Several peers repair a lagging replica at
   * once; different starting points keep them from sending the same records.
   */
  readonly startAt?: number;
  /** Has each reply vouch for the peer's earlier reports. */
  readonly vouched?: VouchedOptions | undefined;
  /** Set if this replica is behind. Only valid with `pull`. */
  readonly resync?: ResyncOptions;
  /** Has the peer list all keys, whatever the trees say, and receives each. The key is valid only during the call. */
  readonly onListed?: (engineKey: Uint8Array) => void;
}

export interface VouchedOptions {
  readonly reports: SourceReports;
  /**
   * A local record up to this version time that the peer lacks was deleted, and is removed. Pass it only if this replica has missed
   * data. It is not called for a slot that the peer has lost.
   */
  readonly deadUpTo?: (slot: Slot, report: SlotReport) => number;
}

/** The options with which recovery and slot moves copy a peer's slots. */
export const COPY: ExchangeOptions = { direction: 'pull', unbuilt: 'list', bulkCopy: true };

export interface ExchangeResult {
  readonly slotsCompared: number;
  readonly slotsDiffering: number;
  /** Slots skipped because one side has no tree for them. */
  readonly slotsUnbuilt: number;
  readonly keysFetched: number;
  readonly keysSent: number;
  /** Approximate, in both directions. */
  readonly bytesMoved: number;
  /**
   * Slots for which every record in the peer's log at the time of the request, or a newer version, is now in the local
   * log (except for `push`), and vice versa (except for `pull`). For a copy, a tombstone that was collected here counts as a newer version.
   */
  readonly completed: readonly Slot[];
  /** The completed slots, and those that were compared to their end but have failed. */
  readonly finished: readonly Slot[];
  /** The report for which the peer's replies about a finished slot have vouched; `lost` if there is none. */
  readonly reportOn: (slot: Slot) => SlotReport;
  /** Slots in which either side has an entry that it cannot read. */
  readonly unreadable: Readonly<Record<'here' | 'onPeer', ReadonlySet<Slot>>>;
  /** Slots whose trees differ although their keys do not: either a concurrent write, or one tree is wrong. */
  readonly suspect: readonly Slot[];
  /** Slots skipped because their differing leaves were still being written at the recheck. */
  readonly unsettled: readonly Slot[];
  /** Slots with a record that is corrupt or could not be transferred. */
  readonly failed: readonly Slot[];
  /** The error that ended the exchange early, if any. */
  readonly problem: string | undefined;
}

const NO_REPORTS = new SourceReports(new Map());

/** Slots per batch of leaf and key comparisons. Must not exceed `SLOTS_MAX` in `limits.ts`. */
const SLOTS_PER_BATCH = 64;
/** Batches that a bulk copy transfers at once, so that the peer reads one page while this node stores another. */
export const BULK_LANES = 4;

/** Never rejects. An error is returned as `problem`, and slots completed before it remain valid, unless the storage has failed. */
export async function exchange(
  ports: ExchangePorts,
  peer: ExchangePeer,
  slots: readonly Slot[],
  options: ExchangeOptions = {},
): Promise<ExchangeResult> {
  const { generation } = ports.storage;
  const run = new ExchangeRun(ports, peer, options);
  let problem: string | undefined;
  const onError = (error: unknown): void => {
    const message = messageOrCrash(ports.clock, error);
    problem ??= message;
  };
  // A copy ends at the first refused record, before it has dropped the dead ones that take the room.
  if (ports.space.refusesCopies && options.vouched?.deadUpTo !== undefined && options.equalOnly !== true)
    await new ExchangeRun(ports, peer, { ...options, bulkCopy: false }, true).dropDead(slots).catch(onError);
  if (problem === undefined) await run.run(ascending(slots)).catch(onError);
  return run.result(slots.length, problem, !generation.hasEnded);
}

/** Why an exchange has left slots incomplete, for the log and the status. It names the node that has the damage. */
export function causeOfFailure({ unreadable, problem }: ExchangeResult, peer: string): string {
  const [[here], [onPeer]] = [unreadable.here, unreadable.onPeer];
  if (problem !== undefined) return `${peer}: ${problem}`;
  if (here !== undefined) return `a record of slot ${here} on this node ${BLOCKED_BY_CORRUPTION}`;
  if (onPeer !== undefined) return `a record of slot ${onPeer} on ${peer} ${BLOCKED_BY_CORRUPTION}`;
  return `a record could not be copied from ${peer}, or ${BLOCKED_BY_CORRUPTION}`;
}

class ExchangeRun {
  readonly #reports: SourceReports;
  readonly #ports: ExchangePorts;
  readonly #peer: ExchangePeer;
  readonly #options: ExchangeOptions;
  readonly #rpc: ExchangeRpc;
  readonly #trees: TreeComparison;
  readonly #mover: RecordMover;
  readonly #keys: KeyComparison;
  readonly #completed = new Set<Slot>();
  readonly #suspect: Slot[] = [];
  readonly #unsettled: Slot[] = [];
  /** The slots of the current group that one side has no tree for. */
  #unbuilt: Slot[] = [];
  #unbuiltCount = 0;
  #differing = 0;

  constructor(ports: ExchangePorts, peer: ExchangePeer, options: ExchangeOptions, dropsOnly = false) {
    this.#ports = ports;
    this.#peer = peer;
    this.#options = options;
    this.#reports = options.vouched?.reports ?? NO_REPORTS;
    this.#rpc = new ExchangeRpc(ports, peer, options.task ?? 'antiEntropy', this.#reports);
    this.#trees = new TreeComparison(ports.trees, ports.committer, this.#rpc);
    this.#mover = new RecordMover(ports, this.#rpc);
    const { direction = 'both', resync, onListed } = options;
    assert(resync === undefined || direction === 'pull', 'a replica that is behind sends no records');
    const rules = {
      direction,
      deadUpTo: (slot: Slot) => this.#deadUpTo(slot),
      dropsOnly,
      resync,
      onListed,
    };
    this.#keys = new KeyComparison(ports, this.#rpc, this.#mover, rules, () => {
      // A round finishes its batch, so that the tombstones in later pages reach a full node too.
      if (direction === 'pull') this.#requireRoom();
    });
  }

  async run(slots: readonly Slot[]): Promise<void> {
    for (const group of this.#reports.split(slots)) if (group.length > 0) await this.#runGroup(group);
  }

  dropDead(slots: readonly Slot[]): Promise<void> {
    return this.run(ascending(slots.filter((slot) => this.#deadUpTo(slot) > 0)));
  }

  #deadUpTo(slot: Slot): number {
    const report = this.#reports.reportOn(slot);
    return report.kind === 'lost' ? 0 : (this.#options.vouched?.deadUpTo?.(slot, report) ?? 0);
  }

  async #runGroup(slots: readonly Slot[]): Promise<void> {
    this.#unbuilt = [];
    const { recheckMs = 0, equalOnly = false, bulkCopy = false, unbuilt = 'skip' } = this.#options;
    if (this.#options.onListed !== undefined) return this.#compareKeys(slots.map(allLeaves), false);
    let differing = this.#differingOf(await this.#trees.roots(slots, bulkCopy));
    if (differing.length > 0 && recheckMs > 0) {
      await this.#pause(recheckMs);
      differing = this.#differingOf(await this.#trees.roots(differing));
    }
    this.#differing += differing.length;
    if (equalOnly) return;
    if (bulkCopy) {
      const copied = await this.#copyInBulk(
        unbuilt === 'list' ? [...differing, ...this.#unbuilt] : differing,
      );
      differing = differing.filter((slot) => !copied.has(slot));
      this.#unbuilt = this.#unbuilt.filter((slot) => !copied.has(slot));
    }
    const earlier = recheckMs > 0 ? await this.#sampleLeaves(differing, recheckMs) : undefined;
    for (const batch of this.#batches(earlier === undefined ? differing : [...earlier.keys()])) {
      const found = this.#differingOf(await this.#trees.leaves(batch));
      await this.#compareKeys(earlier === undefined ? found : this.#persistent(found, earlier), true);
    }
    if (unbuilt === 'list') await this.#compareKeys(ascending(this.#unbuilt).map(allLeaves), false);
  }

  result(slotsCompared: number, problem: string | undefined, isLogged: boolean): ExchangeResult {
    const finished = new Set(isLogged ? this.#completed : []);
    return {
      slotsCompared,
      slotsDiffering: this.#differing,
      slotsUnbuilt: this.#options.unbuilt === 'list' ? 0 : this.#unbuiltCount,
      keysFetched: this.#mover.fetched,
      keysSent: this.#mover.sent,
      bytesMoved: this.#rpc.bytesMoved,
      completed: [...finished].filter((slot) => !this.#mover.failed.has(slot)),
      finished: [...finished],
      reportOn: (slot) => (finished.has(slot) ? this.#reports.reportOn(slot) : LOST_SLOT),
      unreadable: this.#keys.unreadable,
      suspect: this.#suspect,
      unsettled: this.#unsettled,
      failed: [...this.#mover.failed],
      problem,
    };
  }

  /** @returns the slots that need no comparison afterwards. */
  async #copyInBulk(candidates: readonly Slot[]): Promise<ReadonlySet<Slot>> {
    const { trees } = this.#ports;
    const slots = ascending(candidates).filter(
      (slot) => trees.isBuilt(slot) && 2 * trees.recordsIn(slot) <= (this.#trees.peerRecords.get(slot) ?? 0),
    );
    // Only a comparison finds the dead records among those that are already here.
    const mayHoldDead = (slot: Slot): boolean => trees.recordsIn(slot) > 0 && this.#deadUpTo(slot) > 0;
    const sufficient = new Set(slots.filter((slot) => !mayHoldDead(slot)));
    const batches = this.#batches(slots, Math.min(SLOTS_PER_BATCH, Math.ceil(slots.length / BULK_LANES)));
    const errors: unknown[] = [];
    const lane = async (): Promise<void> => {
      while (batches.length > 0 && errors.length === 0) {
        const batch = batches.shift()!;
        await this.#keys.bulkCopy(batch.map(allLeaves));
        this.#complete(batch.filter((slot) => sufficient.has(slot)));
        this.#requireRoom();
      }
    };
    // Wait for every lane, so that none stores records after the exchange has ended.
    await Promise.all(Array.from({ length: BULK_LANES }, () => lane().catch((error) => errors.push(error))));
    if (errors.length > 0) throw errors[0];
    return sufficient;
  }

  /** Compares the leaves of these slots, and then lets writes in flight arrive. @returns the deltas by slot. */
  async #sampleLeaves(slots: readonly Slot[], pauseMs: number): Promise<ReadonlyMap<Slot, Int32Array>> {
    const sample = new Map<Slot, Int32Array>();
    for (let at = 0; at < slots.length; at += SLOTS_PER_BATCH) {
      const found = await this.#trees.leaves(slots.slice(at, at + SLOTS_PER_BATCH));
      for (const { slot, deltas } of this.#differingOf(found)) sample.set(slot, deltas);
    }
    if (sample.size > 0) await this.#pause(pauseMs);
    return sample;
  }

  /**
   * Selects the slots with a leaf that differs in the same way as before: a missed write leaves a constant delta, and
   * writes in flight a changing one. A slot is completed if each of its leaves was equal at one of the two times.
   */
  #persistent(found: readonly LeafDifference[], earlier: ReadonlyMap<Slot, Int32Array>): LeafDifference[] {
    const persistent: LeafDifference[] = [];
    for (const difference of found) {
      const { slot, deltas } = difference;
      const before = earlier.get(slot)!;
      if (!deltas.some((delta, leaf) => delta !== 0 && before[leaf] !== 0)) this.#completed.add(slot);
      else if (
        this.#options.overdue?.has(slot) === true ||
        deltas.some((delta, leaf) => delta !== 0 && delta === before[leaf])
      )
        persistent.push(difference);
      else this.#unsettled.push(slot);
    }
    return persistent;
  }

  /** Records the slots that need no further comparison of their trees, and returns the others. */
  #differingOf<Difference>({ equal, unbuilt, differing }: Comparison<Difference>): readonly Difference[] {
    this.#complete(equal);
    this.#unbuilt.push(...unbuilt);
    this.#unbuiltCount += unbuilt.length;
    return differing;
  }

  /** Splits the slots into ascending batches, rotated to begin at `startAt`. */
  #batches(slots: readonly Slot[], size = SLOTS_PER_BATCH): (readonly Slot[])[] {
    const batches: (readonly Slot[])[] = [];
    for (let at = 0; at < slots.length; at += size) batches.push(slots.slice(at, at + size));
    const first = Math.floor((this.#options.startAt ?? 0) * batches.length);
    return [...batches.slice(first), ...batches.slice(0, first)];
  }

  async #compareKeys(leaves: readonly SlotLeaves[], hasTrees: boolean): Promise<void> {
    for (let at = 0; at < leaves.length; at += SLOTS_PER_BATCH) {
      const batch = leaves.slice(at, at + SLOTS_PER_BATCH);
      await this.#keys.run(batch);
      const slots = batch.map(({ slot }) => slot);
      this.#complete(slots);
      if (hasTrees) this.#suspect.push(...slots.filter((slot) => !this.#keys.differing.has(slot)));
      this.#requireRoom();
    }
  }

  /** Ends the exchange once a full node has refused records. Otherwise every round would read and send all that it lacks. */
  #requireRoom(): void {
    if (this.#mover.failed.size === 0) return;
    const { space } = this.#ports;
    const { name, shortage } = this.#peer;
    if (space.refusesCopies && this.#options.direction !== 'push') throw definite('NO_SPACE', space.message);
    if (shortage !== undefined && this.#options.direction !== 'pull')
      throw definite('NO_SPACE', noSpaceMessage(name, shortage));
  }

  #complete(slots: readonly Slot[]): void {
    for (const slot of slots) this.#completed.add(slot);
  }

  async #pause(milliseconds: number): Promise<void> {
    const { stopSignal } = this.#ports;
    if (!stopSignal.isStopped) await stopSignal.sleep(milliseconds);
  }
}

function ascending(slots: readonly Slot[]): Slot[] {
  return [...slots].sort((a, b) => a - b);
}

function allLeaves(slot: Slot): SlotLeaves {
  return { slot, leaves: new Uint8Array(GROUP_COUNT).fill(0xff) };
}
