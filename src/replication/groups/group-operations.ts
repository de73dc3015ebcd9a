/**
 * The atomic operations of one group (`src/docs/atomic-operations.md`). They run before the group is staged, and each change becomes a
 * candidate record.
 *
 * If an operation precedes a key's first SET, the key is a *proposal*: a {@link Reservation} supplies its base, and one version for all its
 * candidates. After a SET, an operation depends on nothing that is stored, so its record is a plain write. A DEL is not enough: a write that
 * the record supersedes fits neither before a DEL that has found nothing, nor behind it.
 */
import { copyOfRange, copyRange, wholeOf } from '../../base/bytes.ts';
import { KvError } from '../../base/errors.ts';
import { isCollection } from '../../collections/collection.ts';
import { PagesMissing } from '../../collections/tree/page-source.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { areFieldsDue } from '../../ops/field-expiry.ts';
import { type FoundKey, foundIn, type KeyState, KeyView, stringToPage } from '../../ops/key-view.ts';
import { slotOf } from '../../ring/slot.ts';
import { POSTPONED, Ticket } from '../../scheduling/work-budget.ts';
import { recordVersion, sealRecordAs } from '../../version/record.ts';
import type { Version } from '../../version/version.ts';
import { PROPOSAL, READS_STATE } from '../../wire/group-messages.ts';
import { attempt, type Step, type StepPages } from '../atomic/batch.ts';
import { GROUPED_RECORD_BYTES_MAX, type Reservation } from '../atomic/reservation.ts';
import { type ReservationPool, Reservations } from '../atomic/reservations.ts';
import type { RequestContext } from '../coordinator/request.ts';
import { growthOf, hasShortage, noRoomError } from '../coordinator/room.ts';
import type { GroupItem, GroupKey, GroupPlan, ItemSealer } from './group-plan.ts';
import type { GroupEnd } from './group-request.ts';

const NO_PAGES: StepPages = { bind: (state) => state };

/** A key with operations. */
interface KeyRun {
  /** Undefined unless the key is a proposal that has not been refused at once. */
  readonly reservation: Reservation | undefined;
  /** That of the reservation, once it is taken. */
  step: Step | undefined;
  /** Its last item with a record so far. */
  written: GroupItem | undefined;
  /** Its state so far. Undefined if that must be decoded from {@link written}. */
  found: FoundKey | undefined;
}

export class GroupOperations implements ItemSealer {
  readonly #plan: GroupPlan;
  readonly #pool: ReservationPool;
  readonly #context: RequestContext;
  readonly #reservations: Reservations;
  readonly #runs = new Map<GroupKey, KeyRun>();
  readonly #budget;

  /** @param onReserved called after {@link reserve} has returned true. */
  constructor(plan: GroupPlan, pool: ReservationPool, onReserved: () => void) {
    this.#plan = plan;
    this.#pool = pool;
    this.#context = pool.context;
    this.#reservations = new Reservations(pool, onReserved);
    this.#budget = { work: pool.context.work, ticket: new Ticket('write') };
  }

  /** Reserves the proposals, in the order of their first writes. @returns whether the group must wait for them. */
  reserve(): boolean {
    const { items, size } = this.#plan;
    for (let i = 0; i < size; i++) {
      const { key } = items[i]!;
      if (!key.hasOperations || key.firstWrite !== items[i]) continue;
      const reservation = key.isProposal ? this.#reservations.add(key.ref) : undefined;
      this.#runs.set(key, { reservation, step: undefined, written: undefined, found: undefined });
    }
    return this.#reservations.wait();
  }

  seal(item: GroupItem): boolean {
    const { key } = item;
    const run = this.#runs.get(key)!;
    const version = key.isProposal ? this.#ballotOf(key, run) : this.#issue();
    if (version === undefined) return false;
    if (item.kind !== 'execute') run.found = undefined;
    else if (!this.#execute(item, run, version)) return false;
    if (item.record.length === 0) return true;
    sealRecordAs(this.#plan.sliceOf(item.record), version.time, version.node, key.ref.hashLo);
    run.written = item;
    return true;
  }

  #ballotOf(key: GroupKey, run: KeyRun): Version | undefined {
    if (run.step !== undefined)
      return this.#plan.needsOwnVersions && run.written !== undefined ? undefined : run.step.next;
    run.step = run.reservation?.take();
    if (run.step === undefined) return undefined;
    run.found = run.step.found;
    key.flags |= READS_STATE | PROPOSAL;
    key.base = run.step.base;
    return run.step.next;
  }

  #issue(): Version | undefined {
    const time = this.#context.hybridClock.issue(0);
    return time === 0 ? undefined : { time, node: this.#context.versionNode };
  }

  /** @returns false if the operation must run as a request of its own, which can wait, page a value or commit an expiry. */
  #execute(item: GroupItem, run: KeyRun, next: Version): boolean {
    const operation = item.operation!;
    const nowMs = this.#context.clock.wallMs();
    run.found ??= this.#stateOf(run.written!);
    const { found } = run;
    if ((found.expiryMs !== 0 && found.expiryMs <= nowMs) || areFieldsDue(found, nowMs)) return false;
    // An error would let the commands behind it take effect.
    if (operation.terms.account?.presence.hasDropped === true) return false;
    const base = run.step?.base ?? found.version;
    const step = { base, next, nowMs, noRoom: this.#noRoomFor(item.key), pages: NO_PAGES };
    const state = attempt(operation, found, step, this.#budget);
    if (state === POSTPONED || state instanceof PagesMissing) return false;
    if (state instanceof KvError) {
      item.error = state;
      return state.code !== 'TOO_LARGE';
    }
    if (state === undefined) return true;
    if (!this.#isSmall(state)) return false;
    const view = new KeyView(found, next);
    view.write(state);
    run.found = view.found;
    return this.#addRecord(item, view.found, run.step);
  }

  /** The plan's buffer moves as it grows, so the record is copied. */
  #stateOf(written: GroupItem): FoundKey {
    const { bytes, start, length } = this.#plan.sliceOf(written.record);
    return foundIn(wholeOf(copyOfRange(bytes, start, length)), recordVersion(bytes, start));
  }

  #noRoomFor({ ref }: GroupKey): Step['noRoom'] {
    const owners = this.#context.placement.owners(slotOf(ref.hashHi));
    if (!hasShortage(owners)) return undefined;
    return (before, after) => noRoomError(ref, owners, majority(owners.length), growthOf(before, after));
  }

  #isSmall(state: KeyState): boolean {
    const { value } = state;
    const { pages } = this.#context;
    if (isCollection(value) ? !value.staysFlat(pages.pageBytes) : stringToPage(state, pages) !== undefined)
      return false;
    return (value?.length ?? 0) <= GROUPED_RECORD_BYTES_MAX;
  }

  #addRecord(item: GroupItem, state: KeyState, step: Step | undefined): boolean {
    const built = this.#pool.record;
    built.buildFrom(state, step?.receipts.encode());
    const record = this.#plan.addRecordOf(item, built.length);
    if (record !== undefined) copyRange(record.bytes, record.start, built.bytes, built.start, built.length);
    return record !== undefined;
  }

  /** Call it once the plan is sealed. Other requests need not wait for the keys that the group has left out. */
  releaseUnused(): void {
    for (const { reservation, step } of this.#runs.values()) if (step === undefined) reservation?.release();
  }

  /** A promise is released only if no replica can ever store a record of its key. */
  end(end: GroupEnd): void {
    if (end !== 'not taken')
      for (const [{ isInPrefix, chosen }, { reservation, step }] of this.#runs) {
        if (step === undefined || !isInPrefix) continue;
        if (chosen === undefined) reservation!.release(end === 'confirmed');
        else if (end === 'unknown') reservation!.endIndeterminate();
        else reservation!.endCommitted(foundIn(this.#plan.sliceOf(chosen.record), step.next));
      }
    this.#reservations.close();
  }
}
