/**
 * Ties a copy to its source's report (`src/docs/repair.md`, `test/model/voting-source.ts`).
 *
 * A report says how complete the source's copy of a slot is. The source can lose the slot afterwards, by a purge, a power loss or an
 * operator's release, and would then list fewer keys. So each request repeats the report, and the source refuses it unless the report
 * still holds.
 */
import { assert, definite } from '../../base/errors.ts';
import type { Slot } from '../../ring/slot.ts';
import { VOUCHED } from '../../wire/previous-release.ts';
import * as s from '../../wire/schema.ts';
import { slotSchema } from '../slot-schemas.ts';

/** The replica is intact, may lack the end of its log, or may lack anything. */
export type RecoveryReport = 'sure' | 'weak' | 'lost';

export interface SlotReport {
  readonly kind: RecoveryReport;
  /** A key that the replica lacks was deleted, if its version time is at most this. 0 if its lack proves nothing. */
  readonly collected: number;
}

export const LOST_SLOT: SlotReport = { kind: 'lost', collected: 0 };

export const vouchFields = {
  /** Slot, kind and collected time. */
  reported: s.optional(s.array(s.tuple(slotSchema, s.oneOf('sure', 'weak'), s.count))),
};

export type VouchRequest = s.Infer<ReturnType<typeof s.map<typeof vouchFields>>>;

/** Whether a replica whose report would now be `current` still has all that `earlier` promised. */
function stillHolds(earlier: SlotReport, current: SlotReport): boolean {
  const isAsComplete = current.kind === 'sure' || current.kind === earlier.kind;
  return isAsComplete && current.collected >= earlier.collected;
}

/**
 * The source's side. It checks before it reads, and again afterwards.
 * @returns the field with which the reply vouches. @throws KvError `SYNCING`.
 */
export function vouchFor(
  { reported }: VouchRequest,
  reportOn: (slot: Slot) => SlotReport,
): { readonly vouched?: true } {
  if (reported === undefined) return {};
  if (reported.every(([slot, kind, collected]) => stillHolds({ kind, collected }, reportOn(slot))))
    return VOUCHED;
  throw definite('SYNCING', 'the source may have lost records of these slots since its report');
}

/** A source's reports. They count for nothing by themselves: only the result of an exchange gives one out. */
export class SourceReports {
  readonly #reports: ReadonlyMap<Slot, SlotReport>;

  /** @param reports without the lost slots. */
  constructor(reports: ReadonlyMap<Slot, SlotReport>) {
    this.#reports = reports;
  }

  isLost(slot: Slot): boolean {
    return !this.#reports.has(slot);
  }

  /** For preparing the copy only. */
  claimsSure(slot: Slot): boolean {
    return this.#reports.get(slot)?.kind === 'sure';
  }

  /** The slots for which the source can vouch, and the lost ones. One of the latter would fail a whole vouched request. */
  split(slots: readonly Slot[]): readonly (readonly Slot[])[] {
    const isReported = (slot: Slot): boolean => this.#reports.has(slot);
    return [slots.filter(isReported), slots.filter((slot) => !isReported(slot))];
  }

  fieldsFor(slots: readonly Slot[]): VouchRequest {
    const reported = slots.flatMap((slot) => {
      const { kind, collected } = this.#reports.get(slot) ?? LOST_SLOT;
      return kind === 'lost' ? [] : [[slot, kind, collected] as const];
    });
    if (reported.length === 0) return {};
    assert(reported.length === slots.length, 'lost slots are requested separately');
    return { reported };
  }

  /** The report that the replies about this slot have vouched for. */
  reportOn(slot: Slot): SlotReport {
    return this.#reports.get(slot) ?? LOST_SLOT;
  }
}
