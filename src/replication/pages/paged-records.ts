/** Applies the records with roots that hints and exchanges deliver, each after copying its pages. */
import { within } from '../../ports/pause.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { TaskName } from '../../scheduling/scheduler.ts';
import { recordRoot } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import type { Placement, ReplicaPeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { Outcomes } from '../replica/outcomes.ts';
import { inLanes } from './batches.ts';
import type { TreeCompletion } from './completion.ts';

const LANES = 16;
/** Well within the timeout of the sender's RPC. */
const SENDER_WAIT_MS = 4000;

export interface PagedRecordsOptions extends Parts<'clock' | 'replica' | 'storage'> {
  readonly completion: TreeCompletion;
  readonly placement: () => Placement;
  readonly peer: (name: string) => ReplicaPeer | undefined;
}

export interface PagedRecord {
  readonly key: KeyRef;
  readonly record: Uint8Array;
  /** Its place among the outcomes. */
  readonly index: number;
}

export interface Delivery {
  readonly task: TaskName;
  /** The name of the member that holds the records. */
  readonly sender: string;
  /** The sender waits for a reply. A long copy then continues without its record, which the sender delivers again. */
  readonly isPushed: boolean;
  /** Called with the size of each copied page. */
  readonly onStored?: (bytes: number) => void;
}

export class PagedRecords {
  readonly #options: PagedRecordsOptions;

  constructor(options: PagedRecordsOptions) {
    this.#options = options;
  }

  /** Every record gets an outcome. */
  async apply(records: readonly PagedRecord[], outcomes: Outcomes, delivery: Delivery): Promise<void> {
    const { clock, replica, storage, placement, completion } = this.#options;
    const [before, { generation }] = [placement(), storage];
    // A cutover or a loss lowers the GC watermark, so a record from before it could resurrect a deleted key.
    const isCurrent = (slot: number): boolean =>
      placement().since(slot) === before.since(slot) && !generation.hasEnded;
    const waiting = new Set(records);
    const all = inLanes(LANES, records, async (each) => {
      if (!waiting.has(each)) return;
      const { key, index } = each;
      const record = new RecordRef().setWhole(each.record);
      const release = await this.#complete(key, record, delivery);
      if (isCurrent(slotOf(key.hashHi)) && waiting.delete(each)) {
        const apply = (): void =>
          replica.apply(key, record, true, outcomes, index, delivery.task !== 'hints');
        const missing = completion.takeLostPage(key, recordRoot(record.bytes)!);
        if (release !== undefined || missing === undefined) apply();
        else replica.pageGate.admitIncomplete({ key, missing }, record, apply);
      }
      release?.();
    });
    await (delivery.isPushed ? within(clock, SENDER_WAIT_MS, all) : all);
    for (const { index } of waiting) outcomes.setOutcome(index, false);
    waiting.clear();
  }

  async #complete(
    key: KeyRef,
    record: RecordRef,
    { task, sender, onStored }: Delivery,
  ): Promise<(() => void) | undefined> {
    const { replica, completion, peer } = this.#options;
    const isWanted = replica.pageGate.demandFor(key, record, 'background');
    if (!isWanted()) return undefined;
    return completion.complete(key, recordRoot(record.bytes)!, peer(sender), { task, isWanted, onStored });
  }
}
