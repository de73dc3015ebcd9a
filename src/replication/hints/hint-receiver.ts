/**
 * The target's side of hinted handoff: grants credit to hint holders (`hint-credit.ts`) and applies their records. The
 * response tells the holder which hints it may delete: those whose record, or a newer version, is in this replica's
 * log.
 */

import { definite } from '../../base/errors.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { keyOfEngineKey, SLOT_BYTES, slotOfEngineKey } from '../../storage/keyspace.ts';
import { checkRecord, holdsRoot, isRecordShape } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { requireEpochReached } from '../../wire/epoch.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { PagedRecord, PagedRecords } from '../pages/paged-records.ts';
import { type Placement, requireUnmarked } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { Outcomes } from '../replica/outcomes.ts';
import type { HintCredit } from './hint-credit.ts';
import { HINT, HINTS_OFFER, type HintEntry } from './rpcs.ts';

/** The values of the HINT response, one byte per record. */
export const HINT_KEPT = 0;
export const HINT_DONE = 1;

export interface HintReceiverOptions extends Parts<'replica' | 'scheduler' | 'hybridClock' | 'hasher'> {
  readonly pagedRecords: Pick<PagedRecords, 'apply'>;
  readonly credit: HintCredit;
  readonly epoch: () => number;
  readonly placement: () => Pick<Placement, 'absences'>;
}

export class HintReceiver {
  readonly handlers = [
    handle(HINTS_OFFER, (request, { name }) => this.onOffer(name, request)),
    handle(HINT, (request, { name }) => this.onHint(name, request)),
  ];
  readonly #options: HintReceiverOptions;
  readonly #key = new KeyRef();

  constructor(options: HintReceiverOptions) {
    this.#options = options;
  }

  /** HINTS_OFFER. @throws KvError if the request is from a newer epoch. */
  onOffer(holder: string, request: RequestOf<typeof HINTS_OFFER>): ReplyOf<typeof HINTS_OFFER> {
    requireEpochReached(request, this.#options.epoch());
    requireUnmarked(this.#options.placement(), holder);
    return { credit: this.#options.credit.grant(holder, request.count) };
  }

  /** HINT. Resolves when the outcome of every record is known. Rejects like {@link onOffer}, or with BUSY or CLOSED. */
  async onHint(holder: string, request: RequestOf<typeof HINT>): Promise<ReplyOf<typeof HINT>> {
    requireEpochReached(request, this.#options.epoch());
    requireUnmarked(this.#options.placement(), holder);
    const { clock, records } = request;
    if (!this.#options.credit.use(holder, records.length)) {
      throw definite('BUSY', 'hints exceed the granted credit; request more credit');
    }
    const { credit, scheduler, hybridClock, pagedRecords, replica, hasher } = this.#options;
    try {
      const loading = replica.inbox.preload(hasher, keyedRecords(records));
      if (loading !== undefined) await loading;
      await scheduler.turn('hints', { written: records.length, bytes: recordBytes(records) });
    } finally {
      credit.onTaken(records.length);
    }
    hybridClock.observe(clock);
    const outcomes = new Outcomes(records.length);
    const paged: PagedRecord[] = [];
    for (let i = 0; i < records.length; i++) this.#apply(records[i], outcomes, i, paged);
    if (paged.length > 0)
      await pagedRecords.apply(paged, outcomes, { task: 'hints', sender: holder, isPushed: true });
    const isInLog = await outcomes.all;
    return { answers: Uint8Array.from(isInLog, (isDone) => (isDone ? HINT_DONE : HINT_KEPT)) };
  }

  /** @param paged receives the record instead, if it needs pages. */
  #apply(entry: HintEntry, outcomes: Outcomes, index: number, paged: PagedRecord[]): void {
    const { hasher, replica } = this.#options;
    if (entry === undefined) return outcomes.setOutcome(index, false);
    const [position, record] = entry;
    const key = keyOfEngineKey(position);
    if (key.length === 0 || key.length > KEY_BYTES_MAX) return outcomes.setOutcome(index, false);
    hasher.hash(key);
    const { hi, lo } = hasher;
    const ref = new RecordRef().setWhole(record);
    // The sender keeps the hint for an invalid record.
    const hasValidSlot = position.length > SLOT_BYTES && slotOfEngineKey(position) === slotOf(hi);
    if (!hasValidSlot || !isRecordShape(ref.bytes, 0, record.length) || !checkRecord(record, lo))
      return outcomes.setOutcome(index, false);
    this.#key.set(key, 0, key.length, hi, lo);
    if (holdsRoot(record)) paged.push({ key: this.#key.copy(), record, index });
    else replica.apply(this.#key, ref, true, outcomes, index);
  }
}

function* keyedRecords(entries: readonly HintEntry[]): Iterable<[Uint8Array, Uint8Array]> {
  for (const entry of entries) if (entry !== undefined) yield [keyOfEngineKey(entry[0]), entry[1]];
}

function recordBytes(entries: readonly HintEntry[]): number {
  return entries.reduce((bytes, entry) => bytes + (entry?.[1].length ?? 0), 0);
}
