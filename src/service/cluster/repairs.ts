/**
 * Manual repair: compares all of this node's slots, or one of them, with every live peer. One repair runs at a time,
 * and the node status shows its progress.
 */
import { definite } from '../../base/errors.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import type { Clock } from '../../ports/clock.ts';
import type { AntiEntropy, RepairProgress } from '../../replication/anti-entropy/schedule.ts';
import type { ReplicaPeer } from '../../replication/peer.ts';
import type { DoubtfulSlots } from '../../replication/recovery/doubtful-slots.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import type { REPAIR_RPC } from '../../wire/requests/admin.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import type { ClusterParts } from './parts.ts';

interface RepairTasks {
  readonly antiEntropy: AntiEntropy;
  readonly doubtfulSlots: DoubtfulSlots;
}

/** The slots to compare, and how many of them each peer shares. */
interface Plan {
  readonly slots: readonly Slot[];
  readonly shared: ReadonlyMap<ReplicaPeer, number>;
}

/** Progress is counted in comparisons: one slot with one peer. */
interface RunningRepair {
  readonly startedMs: number;
  readonly slot: number | null;
  readonly comparisons: number;
  /** Comparisons done with earlier peers. */
  doneBefore: number;
  progress: RepairProgress | undefined;
}

export class Repairs {
  readonly #parts: ClusterParts;
  readonly #tasks: RepairTasks;
  readonly #name: string;
  readonly #clock: Clock;
  #running: RunningRepair | undefined;

  constructor(parts: ClusterParts, tasks: RepairTasks, name: string, clock: Clock) {
    this.#tasks = tasks;
    this.#parts = parts;
    this.#name = name;
    this.#clock = clock;
  }

  /** Progress for the node status; null if no repair is running. */
  status(): NodeStatus['antiEntropy']['repair'] {
    const running = this.#running;
    if (running === undefined) return null;
    const { slotsDiffering = 0, keysFetched = 0, keysSent = 0, bytesMoved = 0 } = running.progress ?? {};
    return {
      slot: running.slot,
      peer: running.progress?.peer ?? '',
      done: Math.min(doneOf(running), running.comparisons),
      comparisons: running.comparisons,
      slotsDiffering,
      keysFetched,
      keysSent,
      bytesMoved,
      tookMs: Math.round(this.#clock.monotonicMs() - running.startedMs),
    };
  }

  /**
   * Resolves with the body of the REPAIR response.
   * @param acceptLoss first gives up the records that this node cannot read.
   * @throws KvError `BUSY` if a repair is running; `STORAGE_FAILED`; `BAD_REQUEST` for a slot that this node does not
   *   replicate.
   */
  async repair(slot: Slot | undefined, acceptLoss: boolean): Promise<ReplyOf<typeof REPAIR_RPC>> {
    const { storage } = this.#parts;
    const startedMs = this.#clock.monotonicMs();
    this.#requireIdle();
    if (storage.isFailed)
      throw definite('STORAGE_FAILED', `cannot repair: storage has failed on ${this.#name}`);
    const plan = this.#plan(slot);
    if (slot !== undefined && plan.slots.length === 0) throw this.#notReplicated(slot);
    let comparisons = 0;
    for (const [peer, count] of plan.shared) if (peer.isLive) comparisons += count;
    const running: RunningRepair = {
      startedMs,
      slot: slot ?? null,
      comparisons,
      doneBefore: 0,
      progress: undefined,
    };
    this.#running = running;
    try {
      const released = acceptLoss ? { recordsGivenUp: await this.#tasks.doubtfulSlots.release(slot) } : {};
      const result = await this.#tasks.antiEntropy.repair(
        slot === undefined ? undefined : plan.slots,
        (progress) => {
          const last = running.progress;
          if (last !== undefined && last.peer !== progress.peer) running.doneBefore += last.slots;
          running.progress = progress;
        },
      );
      const missing = [...plan.shared.keys()].map(({ name }) => name);
      return {
        ...result,
        ...released,
        slots: plan.slots.length,
        missing: missing.filter((name) => !result.peers.includes(name)).sort(),
        tookMs: Math.round(this.#clock.monotonicMs() - startedMs),
      };
    } finally {
      this.#running = undefined;
    }
  }

  #requireIdle(): void {
    const running = this.#running;
    if (running === undefined) return;
    const message = `${this.#name} is already running a repair (${doneOf(running)} of ${running.comparisons} comparisons done)`;
    throw definite('BUSY', `${message}: wait for it to finish`);
  }

  #plan(only: number | undefined): Plan {
    const { placement } = this.#parts.coordinator;
    const slots: Slot[] = [];
    const shared = new Map<ReplicaPeer, number>();
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if (only !== undefined && slot !== only) continue;
      const owners = placement.owners(slot);
      if (!owners.some(({ isSelf }) => isSelf)) continue;
      slots.push(slot as Slot);
      for (const owner of owners) if (!owner.isSelf) shared.set(owner, (shared.get(owner) ?? 0) + 1);
    }
    return { slots, shared };
  }

  #notReplicated(slot: number): Error {
    const owners = this.#parts.coordinator.placement.owners(slot).map(({ name }) => name);
    const message = `${this.#name} is not a replica of slot ${slot}: run the repair on one of ${owners.join(', ')}`;
    return definite('BAD_REQUEST', message);
  }
}

function doneOf({ doneBefore, progress }: RunningRepair): number {
  return doneBefore + (progress?.slotsDone ?? 0);
}
