/**
 * Expires the hash fields that no request meets, and purges hidden ones (`src/docs/collections.md`). Each step is an atomic operation,
 * so a second leader or a stale replica only wastes work. A hash whose step fails stays due, and the next pass finds it again.
 */

import { isCollection } from '../../collections/collection.ts';
import { expireFields, hasHiddenFields } from '../../ops/field-expiry.ts';
import type { Clock } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import { MAINTENANCE_TERMS } from '../../scheduling/request-terms.ts';
import { type DueKey, isDueByFields } from '../../storage/due/due-queue.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import { needsExpiry } from '../../version/record.ts';
import type { AtomicOperation } from '../atomic/operation.ts';
import { hasShortage } from '../coordinator/room.ts';
import type { Coordinator } from '../coordinator.ts';
import { DueWork, type DueWorkParts } from './due-work.ts';
import { type SurveyParts, surveySlots } from './slot-survey.ts';

interface FieldSweepOptions extends DueWorkParts, Omit<SurveyParts, 'work'> {
  readonly clock: Clock;
  readonly log: Log;
  readonly coordinator: Coordinator;
  /** Whether this node leads the slot, and a majority of its replicas is live. */
  readonly maySweep: (slot: Slot) => boolean;
  /** The time up to which fields are due; 0 while the time is unknown. */
  readonly untilMs: () => number;
}

const PASS_INTERVAL_MS = 1000;
/** How many hashes have their fields expired together. The scheduler paces only the minimum. */
const GROUP_MIN = 64;
const GROUP_MAX = 4096;
/** How many are purged together. */
const PURGES_MAX = 2;
const PURGE = { fields: 1024, bytes: 256 * 1024 };
/** The most hashes that a pass purges repeatedly. */
const BACKLOG_MAX = 1024;
/** To the scheduler, an atomic operation counts as this many written records. */
const WRITES_PER_STEP = 8;

export class FieldSweep {
  readonly #options: FieldSweepOptions;
  readonly #work: DueWork;
  #nextPassMs = 0;
  #pass: Promise<void> | undefined;
  #isStopped = false;
  /** Ends the wait for the steps in flight. */
  #interrupt = (): void => {};

  constructor(options: FieldSweepOptions) {
    this.#options = options;
    this.#work = new DueWork(options);
  }

  onTick(nowMs: number): void {
    const { dueIndex, storage, untilMs, clock, log } = this.#options;
    if (nowMs < this.#nextPassMs || this.#pass !== undefined || storage.isFailed) return;
    this.#nextPassMs = nowMs + PASS_INTERVAL_MS;
    const slots = dueIndex.slotsWithDueFields(untilMs());
    if (slots.length === 0) return;
    this.#pass = this.#expireAll(slots)
      .then((backlog) => this.#purge(backlog))
      .catch((error) => {
        log.debug('field expiry pass failed', { error: messageOrCrash(clock, error) });
      })
      .finally(() => {
        this.#pass = undefined;
      });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#interrupt();
    await this.#pass;
  }

  /**
   * A group grows by the hashes that clients have timed during the previous one, so that no writer outruns the sweep.
   * @returns hashes with hidden fields.
   */
  async #expireAll(slots: readonly Slot[]): Promise<KeyRef[]> {
    const { dueIndex } = this.#options;
    const backlog: KeyRef[] = [];
    let due: DueKey[] = [];
    let size = GROUP_MIN;
    for (const [i, slot] of slots.entries()) {
      if (this.#maySweep(slot)) due = due.concat(await this.#listDue(slot));
      while (due.length >= (i === slots.length - 1 ? 1 : size)) {
        const { hashesTimed } = dueIndex;
        for (const key of await this.#expire(due.splice(0, size)))
          if (backlog.length < BACKLOG_MAX) backlog.push(key.copy());
        size = Math.min(GROUP_MAX, GROUP_MIN + dueIndex.hashesTimed - hashesTimed);
      }
    }
    return backlog;
  }

  /** Each hash gets one step, and then they take turns until the next pass is due. */
  async #purge(backlog: KeyRef[]): Promise<void> {
    const { clock, coordinator } = this.#options;
    for (let unserved = backlog.length; backlog.length > 0; unserved -= PURGES_MAX) {
      if (unserved <= 0 && clock.monotonicMs() >= this.#nextPassMs) return;
      // A purge writes new pages long before the old ones are freed.
      for (const key of await this.#runSteps(backlog.splice(0, PURGES_MAX), true))
        if (!hasShortage(coordinator.placement.owners(slotOf(key.hashHi)))) backlog.push(key);
    }
  }

  #maySweep(slot: Slot): boolean {
    return !this.#isStopped && this.#options.untilMs() > 0 && this.#options.maySweep(slot);
  }

  async #listDue(slot: Slot): Promise<DueKey[]> {
    const untilMs = this.#options.untilMs();
    const [indexed] = await this.#options.dueIndex.expiring.listDue([slot], [untilMs], true);
    if (indexed !== undefined) return indexed;
    const parts = { ...this.#options, work: this.#work };
    const found = await surveySlots(parts, [slot], (_, record) => isDueByFields(record, 0, untilMs));
    return found.get(slot) ?? [];
  }

  /** Checks each key's local record first, because its entry may be stale. @returns the hashes that have hidden fields. */
  async #expire(keys: readonly DueKey[]): Promise<KeyRef[]> {
    const { store } = this.#options;
    const untilMs = this.#options.untilMs();
    const due: KeyRef[] = [];
    const hidden: KeyRef[] = [];
    await this.#work.run(keys, (key) => {
      const state = store.findVersion(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
      if (state === MISSING || state === CORRUPT || !isDueByFields(store.bytes, store.start, untilMs))
        return false;
      (needsExpiry(store.bytes, store.start, untilMs) ? due : hidden).push(key);
      return true;
    });
    return hidden.concat(await this.#runSteps(due, false));
  }

  /** @returns the hashes whose step has succeeded, and has left hidden fields. */
  async #runSteps(given: readonly KeyRef[], purges: boolean): Promise<KeyRef[]> {
    const { coordinator, scheduler } = this.#options;
    const keys = given.filter((key) => this.#maySweep(slotOf(key.hashHi)));
    if (keys.length === 0) return [];
    const steps = await new Promise<StepResult[]>((resolve, reject) => {
      this.#interrupt = () => resolve([]);
      const runAll = () => Promise.all(keys.map((key) => runStep(coordinator, key, purges)));
      coordinator.withHeadroom(keys.length, runAll).then(resolve, reject);
    });
    const charged = steps.slice(0, GROUP_MIN);
    const bytes = charged.reduce((sum, step) => sum + step.bytes, 0);
    await scheduler.turn('collection', { written: charged.length * WRITES_PER_STEP, bytes });
    return keys.filter((_, i) => steps[i]?.hasBacklog);
  }
}

interface StepResult {
  readonly hasBacklog: boolean;
  /** About the size of what the step has written. */
  readonly bytes: number;
}

const NO_EFFECT: StepResult = { hasBacklog: false, bytes: 0 };

/** The batch expires the due fields before it applies the step. */
function runStep(coordinator: Coordinator, key: KeyRef, purges: boolean): Promise<StepResult> {
  return new Promise((resolve) => {
    let result = NO_EFFECT;
    const operation: AtomicOperation = {
      terms: MAINTENANCE_TERMS,
      isPaced: true,
      isBackground: true,
      skipsRoomCheck: true,
      apply(found) {
        const next = purges ? expireFields(found, 0, PURGE)?.next : undefined;
        const { value } = next ?? found;
        result = isCollection(value)
          ? { hasBacklog: hasHiddenFields(next ?? found), bytes: value.freshBytes }
          : NO_EFFECT;
        return next;
      },
      onDone: () => resolve(result),
      onIntent: () => resolve(NO_EFFECT),
      onError: () => resolve(NO_EFFECT),
    };
    coordinator.executeAtomic(key, operation, coordinator.roundTrips.requestTimeoutMs);
  });
}
