/**
 * Takes this member from its absence mark back to voting (`src/docs/outages.md`). It resyncs a few parts at a time, so that the
 * others keep collecting in the rest. The mark holds all progress.
 */
import type { NodeStatus } from '../../base/node-status.ts';
import type { Agreement } from '../../membership/agreement.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { type Absence, isBehindIn, partsBehind, SLOTS_LEFT_MAX } from '../../membership/config/absence.ts';
import { advanceReturn, clearAbsence, slotsLeftAfter } from '../../membership/config/absence-changes.ts';
import { hasPart, maskOf, partOf, partsOf } from '../../membership/config/move.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import { ALL_SLOTS, type Slot } from '../../ring/slot.ts';
import { StopSignal } from '../../scheduling/stop-signal.ts';
import { isReplicaOf, keepsSlot, type Placement } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { Resync, type ResyncOptions } from './resync.ts';

export interface MemberReturnOptions extends ResyncOptions, Parts<'storage' | 'trees' | 'space'> {
  readonly state: ClusterState;
  readonly agreement: Pick<Agreement, 'change'>;
}

/** The result of one step: a bit mask of the resynced parts, and those of their slots that stay behind. */
interface Progress {
  readonly resynced: number;
  readonly left: readonly Slot[];
}

const NOTHING_DONE: Progress = { resynced: 0, left: [] };

/** After a step that was faster than this, the next takes twice as many parts. */
const STEP_MS = 2000;
/** The pauses between the attempts at one step. A source may need a moment to adopt the configuration. */
const RETRY_MS = [50, 250, 1000];
/** Steps without progress pause for up to this long, because each changes the configuration. A new link ends the pause. */
const PAUSE_MS_MAX = 30_000;
/** A full member learns of its excusal at once. If it also returned at once, the others would have collected nothing. */
const FULL_WAIT_MS = 30_000;

export class MemberReturn {
  readonly #options: MemberReturnOptions;
  readonly #stopSignal: StopSignal;
  #running: Promise<void> | undefined;
  #partsPerStep = 1;
  #lastPart = -1;
  #failedSteps = 0;
  #notBeforeMs = 0;
  #excusedMs = -Infinity;
  #problem = '';

  constructor(options: MemberReturnOptions) {
    this.#options = options;
    this.#stopSignal = new StopSignal(options.clock);
  }

  /** Withholds the vote on the slots that are behind. Call it before the placement takes effect. */
  enter(placement: Placement): void {
    const { state, votes, clock } = this.#options;
    const absence = state.me?.absence;
    const behindBefore = votes.behind.count;
    const behind =
      absence === undefined
        ? []
        : ALL_SLOTS.filter((slot) => isBehindIn(absence, slot) && isReplicaOf(placement, slot));
    votes.withholdOnly('behind', behind);
    if (votes.behind.count > behindBefore) this.#excusedMs = clock.monotonicMs();
  }

  onTick(nowMs: number): void {
    if (this.#running !== undefined || nowMs < this.#notBeforeMs || this.#absence() === undefined) return;
    if (this.#options.space.refusesCopies && nowMs < this.#excusedMs + FULL_WAIT_MS) return;
    this.#running = this.#run()
      .catch((error: unknown) => {
        this.#onProblem(messageOrCrash(this.#options.clock, error));
      })
      .finally(() => {
        this.#running = undefined;
      });
  }

  onLinkUp(): void {
    this.#failedSteps = this.#notBeforeMs = 0;
  }

  async stop(): Promise<void> {
    this.#stopSignal.stop();
    await this.#running;
  }

  /** Progress for the node status; undefined if no slot is behind. */
  status(): NodeStatus['sync'] {
    const { votes, coordinator } = this.#options;
    if (votes.behind.count === 0) return undefined;
    const slots = ALL_SLOTS.filter((slot) => isReplicaOf(coordinator.placement, slot)).length;
    const error = this.#problem === '' ? '' : `; last error: ${this.#problem}`;
    return {
      slotsLeft: votes.behind.count,
      slots,
      etaMs: null,
      problem: `resyncing after a long absence${error}`,
    };
  }

  /** This member's mark, if it can work on that now. */
  #absence(): Absence | undefined {
    const { state, coordinator, storage, votes } = this.#options;
    const isReady = coordinator.placement.epoch === state.epoch && votes.isConfirmed && !storage.isFailed;
    return isReady && !this.#stopSignal.isStopped ? state.me?.absence : undefined;
  }

  async #run(): Promise<void> {
    const { agreement, state, clock } = this.#options;
    for (let absence = this.#absence(); absence !== undefined; absence = this.#absence()) {
      const from = absence;
      if (partsBehind(from) === 0) return this.#finish(from);
      const { resynced, left } = from.returning === 0 ? NOTHING_DONE : await this.#resync(from);
      if (this.#stopSignal.isStopped) return;
      const hasFailed = from.returning !== 0 && resynced === 0;
      const returning = hasFailed ? 0 : this.#nextParts(partsBehind(from) & ~resynced);
      if (hasFailed)
        this.#notBeforeMs = clock.monotonicMs() + Math.min(PAUSE_MS_MAX, 250 * 2 ** this.#failedSteps++);
      await agreement.change((config) =>
        advanceReturn(config, state.identity.name, from, { resynced, returning, left }),
      );
      if (hasFailed || state.me?.absence?.epoch === from.epoch) return;
    }
  }

  async #resync(absence: Absence): Promise<Progress> {
    const { votes, clock } = this.#options;
    const startedMs = clock.monotonicMs();
    const slots = votes.behind.slots().filter((slot) => hasPart(absence.returning, partOf(slot)));
    const resync = new Resync(this.#options, absence, slots);
    let left = await resync.attempt();
    for (const pauseMs of RETRY_MS) {
      if (left.length === 0 || this.#stopSignal.isStopped) break;
      await this.#stopSignal.sleep(pauseMs);
      left = await resync.attempt();
    }
    const parts = partsOf(absence.returning).length;
    this.#partsPerStep = clock.monotonicMs() - startedMs < STEP_MS ? 2 * parts : Math.ceil(parts / 2);
    const progress = this.#progressOf(absence, slots, left);
    if (progress.resynced !== 0) this.#failedSteps = 0;
    this.#onProblem(left.length === 0 ? '' : resync.problem);
    return progress;
  }

  /** A part counts as resynced if any of its slots is, provided that the mark can list the others. */
  #progressOf(absence: Absence, slots: readonly Slot[], left: readonly Slot[]): Progress {
    const whole = absence.returning & ~maskOf(left.map(partOf));
    const isLeft = new Set(left);
    const resynced = whole | maskOf(slots.filter((slot) => !isLeft.has(slot)).map(partOf));
    const listed = left.filter((slot) => hasPart(resynced, partOf(slot)));
    const fits = slotsLeftAfter(absence, resynced, listed).length <= SLOTS_LEFT_MAX;
    return fits ? { resynced, left: listed } : { resynced: whole, left: [] };
  }

  /** The parts take turns, so that one which keeps failing does not hold up the rest. */
  #nextParts(candidates: number): number {
    const behind = partsOf(candidates);
    const next = [...behind.filter((part) => part > this.#lastPart), ...behind].slice(0, this.#partsPerStep);
    this.#lastPart = next.at(-1) ?? -1;
    return maskOf(next);
  }

  /** The mark stays while a suspended move could pick up this node's old copies. */
  async #finish(absence: Absence): Promise<void> {
    const { agreement, state, coordinator, trees, storage } = this.#options;
    const hasOldCopy = (slot: Slot): boolean =>
      !keepsSlot(coordinator.placement, slot) && (!trees.isBuilt(slot) || trees.recordsIn(slot) > 0);
    if (ALL_SLOTS.some(hasOldCopy)) return;
    await storage.generation.synced();
    await agreement.change((config) => clearAbsence(config, state.identity.name, absence));
    this.#partsPerStep = 1;
  }

  #onProblem(problem: string): void {
    if (problem !== this.#problem && problem !== '')
      this.#options.log.info('the resync will retry a step', { problem });
    this.#problem = problem;
  }
}
