/**
 * Detects at startup whether the previous run may have lost acknowledged writes. See `src/docs/repair.md`.
 *
 * Killing the process loses nothing, because the operating system has the log. These events do lose writes:
 *
 * - Power loss, unless `fsync` is `always`. Each run stores a run marker with the machine's boot id, and a graceful
 *   shutdown deletes it. A marker from another boot means that the log tail may be missing.
 * - A detached volume, which leaves the boot id unchanged. After a crash, the store must therefore prove that it has
 *   the last batch that the run committed (`storage/commit-stamp.ts`). A missing commit counter counts as a loss.
 * - Log corruption. The engine reports when it had to drop part of the log.
 *
 * The evidence is short-lived: the next run overwrites the run marker, and an engine reports corruption only once or
 * twice. So a loss marker is stored before anything else, even if this start then fails. It stays until
 * `replication/recovery/replica-recovery.ts` has stored the non-voting slots in its place.
 */
import type { CommitCounters } from '../../ports/commit-counters.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { ANY_STEPS, LogHistory } from '../../replication/recovery/log-history.js';
import { NonVotingSlots } from '../../replication/replica/non-voting-slots.js';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { lastStamp } from '../../storage/commit-stamp.js';
import type { FsyncPolicy, GroupCommitter } from '../../storage/group-committer.js';
import { HISTORY_KEY, LOSS_KEY, RUN_KEY } from '../../storage/keyspace.js';
import { type Body, decodeBody, encodeBody, stringField } from '../../wire/body.js';

/** The loss marker for all slots. Any other marker has one bit per slot. */
const ANY_SLOT = new Uint8Array(0);

/** The evidence about the last run. */
export interface RunPorts {
  readonly engine: StorageEngine;
  readonly bootId: string;
  readonly commitCounters?: CommitCounters | undefined;
}

export interface RunOptions extends RunPorts {
  readonly committer: GroupCommitter;
  readonly fsync: FsyncPolicy;
  /** Unique to this run. */
  readonly runId: string;
  /** Slots with other losses found during startup. */
  readonly damaged: readonly Slot[];
}

/** The log steps (`log-history.ts`) that may not have been fsynced at a power loss. */
const UNSYNCED_STEPS = 3;

/**
 * Call first after opening the engine. Stores a loss marker if writes may be missing, and resolves when it is on disk.
 */
export async function recordLosses(ports: RunPorts): Promise<void> {
  const { engine, bootId } = ports;
  const lost = new Set<number>();
  if (engine.hasDroppedWrites === true) for (const slot of engine.droppedSlots ?? ALL_SLOTS) lost.add(slot);
  if (hasLostPower(engine, bootId) || mayHaveLostCommits(ports)) for (const slot of ALL_SLOTS) lost.add(slot);
  if (lost.size === 0) return;
  for (const slot of slotsLost(engine)) lost.add(slot);
  const batch = engine.batch();
  batch.put(LOSS_KEY, encodeLoss(lost));
  await new Promise<void>((resolve, reject) => {
    batch.write(true, (error) => (error === undefined ? resolve() : reject(error)));
  });
}

/**
 * Stores the run marker, which also identifies this storage when it is reopened after a failure.
 * @returns the log history, for rollback detection.
 */
export async function beginRun(options: RunOptions): Promise<LogHistory> {
  const { engine, committer, bootId, fsync, runId, damaged } = options;
  if (damaged.length > 0) committer.put(LOSS_KEY, encodeLoss(new Set([...slotsLost(engine), ...damaged])));
  const history = new LogHistory(engine.getSync(HISTORY_KEY), runId, stepsLost(options));
  committer.put(HISTORY_KEY, history.encode());
  const lastRunId = stringField(lastRun(engine) ?? {}, 'runId');
  const counters = fsync === 'always' ? undefined : options.commitCounters;
  if (counters !== undefined) {
    // Before the marker, so that a crash never leaves a marker without its counter.
    counters.write(runId, 0);
    committer.stampBatches((seq) => counters.write(runId, seq));
  }
  const marker = encodeBody({ bootId, fsync, runId, isCounted: counters !== undefined });
  await new Promise<void>((resolve, reject) => {
    committer.putDurable(RUN_KEY, marker, (error) => (error === undefined ? resolve() : reject(error)));
  });
  if (lastRunId !== undefined) options.commitCounters?.remove(lastRunId);
  committer.identifyBy(RUN_KEY, marker);
  return history;
}

/** The last write of a graceful shutdown. */
export function endRun(committer: GroupCommitter): void {
  committer.delete(RUN_KEY);
}

/**
 * For a copy of a data directory: drops the run marker, whose commit counter the original may still be using.
 * @param mayLackWrites records a loss in all slots.
 */
export function disownLastRun(committer: GroupCommitter, mayLackWrites: boolean): void {
  if (mayLackWrites) committer.put(LOSS_KEY, ANY_SLOT);
  endRun(committer);
}

/** The slots in the stored loss marker. */
export function slotsLost(engine: StorageEngine): readonly number[] {
  const stored = engine.getSync(LOSS_KEY);
  if (stored === undefined) return [];
  const slots = new NonVotingSlots();
  return slots.restore(stored) ? slots.slots() : ALL_SLOTS;
}

function encodeLoss(lost: ReadonlySet<number>): Uint8Array {
  if (lost.size === SLOT_COUNT) return ANY_SLOT;
  const slots = new NonVotingSlots();
  for (const slot of lost) slots.add(slot);
  return slots.encode();
}

/** How many steps of the previous run may be missing because of a loss that is already recorded. */
function stepsLost(ports: RunPorts): number {
  const { engine, bootId } = ports;
  if (engine.hasDroppedWrites === true) return ANY_STEPS;
  if (!hasLostPower(engine, bootId)) return mayHaveLostCommits(ports) ? UNSYNCED_STEPS : 0;
  return stringField(lastRun(engine)!, 'fsync') === 'never' ? ANY_STEPS : UNSYNCED_STEPS;
}

function hasLostPower(engine: StorageEngine, bootId: string): boolean {
  const last = lastRun(engine);
  return (
    last !== undefined && stringField(last, 'fsync') !== 'always' && stringField(last, 'bootId') !== bootId
  );
}

/** A run of an older version kept no counter, and is judged by the boot id alone. */
function mayHaveLostCommits({ engine, commitCounters }: RunPorts): boolean {
  const last = lastRun(engine);
  if (last?.isCounted !== true) return false;
  const committed = commitCounters?.read(stringField(last, 'runId') ?? '');
  return committed === undefined || lastStamp(engine) < committed;
}

/** The run marker, if the previous run did not shut down gracefully. */
function lastRun(engine: StorageEngine): Body | undefined {
  const stored = engine.getSync(RUN_KEY);
  return stored === undefined ? undefined : decodeBody(stored);
}
