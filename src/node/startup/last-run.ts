/**
 * Gathers the evidence at startup on whether writes that an earlier run acknowledged may be missing. `classify-loss.ts` judges it.
 *
 * Killing the process loses nothing, because the operating system has the log. These events lose at most its unsynced tail, and
 * nothing if `fsync` is `always`:
 *
 * - Power loss. Each run stores a run marker with the machine's boot id, and a graceful shutdown deletes it. A marker from another
 *   boot means that the log tail may be missing.
 * - A detached volume, which leaves the boot id unchanged. After a crash, the store must therefore prove that it has
 *   the last batch that the run committed (`storage/commit/commit-stamp.ts`). A missing commit counter counts as a loss.
 *
 * These can lose writes of any age:
 *
 * - Damage. The engine reports when it had to drop part of the log.
 * - A rollback to an earlier copy. The machine's position note, the commit counter of an fsynced run or the operator reveals it.
 */

import type { CommitCounters } from '../../ports/commit-counters.ts';
import type { Log } from '../../ports/log.ts';
import type { PositionNote } from '../../ports/position-note.ts';
import type { EngineReader, StorageEngine } from '../../ports/storage-engine.ts';
import {
  ANY_STEPS,
  LogHistory,
  type LogPosition,
  ROLLBACK_MESSAGE,
  UNSYNCED_STEPS,
  witnessedPosition,
} from '../../replication/recovery/log-history.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { lastStamp } from '../../storage/commit/commit-stamp.ts';
import type { FsyncPolicy } from '../../storage/commit/group-committer.ts';
import type { Generation } from '../../storage/generation.ts';
import { HISTORY_KEY, IDENTITY_KEY, LOSS_KEY, RUN_KEY } from '../../storage/keyspace.ts';
import { readMetadata } from '../../storage/read-metadata.ts';
import type { Storage } from '../../storage/storage.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import { classifyLoss, type RunEvidence } from './classify-loss.ts';
import {
  combineLosses,
  encodeLoss,
  LOST_EVERYTHING,
  LOST_TAIL,
  storedLoss,
  storeLosses,
} from './loss-marker.ts';

const text = s.lenient(s.string);
const RUN_MARKER = s.map({ bootId: text, fsync: text, runId: text, isCounted: s.flag });

/** The evidence about the last run. */
export interface RunPorts {
  readonly engine: StorageEngine;
  readonly bootId: string;
  readonly commitCounters?: CommitCounters | undefined;
  readonly positionNote?: PositionNote | undefined;
}

export interface RunOptions extends RunPorts {
  readonly storage: Storage;
  readonly log: Log;
  readonly fsync: FsyncPolicy;
  readonly identity: string;
  /** Unique to this run. */
  readonly runId: string;
  /** Slots with other damage found during startup. */
  readonly damaged: readonly Slot[];
}

/**
 * Call first after opening the engine. Stores a loss marker if writes may be missing, and resolves when it is on disk.
 * @param isRestored the operator has said that the directory is an earlier copy.
 */
export function recordLosses(ports: RunPorts, isRestored: boolean): Promise<void> {
  const { engine } = ports;
  const restored = isRestored && engine.getSync(IDENTITY_KEY) !== undefined ? LOST_EVERYTHING : undefined;
  return storeLosses(engine, classifyLoss(engine, evidenceOfLastRun(ports)), restored);
}

/**
 * Stores the run marker, which also identifies this storage when it is reopened after a failure.
 * @returns the log history, for rollback detection.
 */
export async function beginRun(options: RunOptions): Promise<LogHistory> {
  const { engine, storage, bootId, fsync, runId, commitCounters: counters } = options;
  const history = resumeHistory(options);
  const lastRunId = lastRun(engine)?.runId;
  if (counters !== undefined) {
    // Before the marker, so that a crash never leaves a marker without its counter.
    counters.write(runId, 0);
    storage.stampBatches((seq) => counters.write(runId, seq));
  }
  const marker = encodeBody({ bootId, fsync, runId, isCounted: counters !== undefined });
  await storage.generation.putDurable(RUN_KEY, marker);
  if (lastRunId !== undefined) counters?.remove(lastRunId);
  notePosition(options, options.identity, history);
  storage.identifyBy(RUN_KEY, marker);
  return history;
}

/** Checks the stored history against the machine's note, and queues any further loss before the history that hides it. */
function resumeHistory(options: RunOptions): LogHistory {
  const { engine, log, identity, runId, damaged } = options;
  const { generation } = options.storage;
  // To any witness, an unreadable history looks like a rollback, so the node recovers.
  const history = new LogHistory(readMetadata(engine, HISTORY_KEY), runId, unsyncedSteps(options));
  const known = storedLoss(engine);
  // A recovery of everything also covers whatever a witness remembers.
  if (known?.loss === 'everything' && known.slots.length === SLOT_COUNT)
    history.skipTo({ run: runId, step: history.step + ANY_STEPS });
  const note = options.positionNote?.read();
  const noted = note && s.parse(witnessedPosition, decodeBody(note));
  const isRolledBack = noted?.identity === identity && !history.has(noted);
  if (isRolledBack) {
    log.error(ROLLBACK_MESSAGE);
    history.skipTo(noted);
  }
  const found = isRolledBack ? LOST_EVERYTHING : combineLosses({ loss: 'everything', slots: damaged });
  if (found !== undefined) generation.put(LOSS_KEY, encodeLoss(combineLosses(known, found)!));
  generation.put(HISTORY_KEY, history.encode());
  return history;
}

/** Tells the machine of a position that is in the log. */
export function notePosition(
  { positionNote }: Pick<RunPorts, 'positionNote'>,
  identity: string,
  { run, step }: LogPosition,
): void {
  positionNote?.write(encodeBody({ identity, run, step }));
}

/** How the previous run ended. A new store counts as shut down. */
export function endOfLastRun({ engine, bootId }: RunPorts): 'shutdown' | 'kill' | 'reboot' {
  const last = lastRun(engine);
  return last === undefined ? 'shutdown' : last.bootId === bootId ? 'kill' : 'reboot';
}

/** The last write of a graceful shutdown. */
export function endRun(generation: Generation): void {
  generation.delete(RUN_KEY);
}

/**
 * For a copy of a data directory: drops the run marker, whose commit counter the original may still be using.
 * @param mayLackWrites records a loss in all slots.
 */
export function disownLastRun({ engine, generation }: Storage, mayLackWrites: boolean): void {
  if (mayLackWrites) generation.put(LOSS_KEY, encodeLoss(combineLosses(storedLoss(engine), LOST_TAIL)!));
  endRun(generation);
}

/** How many steps of the previous run may be missing with the tail of its log. */
function unsyncedSteps(ports: RunPorts): number {
  const { engine, bootId } = ports;
  const tail = { hasDroppedWrites: false, droppedSlots: undefined, lostTail: engine.lostTail };
  if (classifyLoss(tail, evidenceOfLastRun(ports))?.loss !== 'end') return 0;
  const last = lastRun(engine) ?? {};
  return last.bootId !== bootId && last.fsync === 'never' ? ANY_STEPS : UNSYNCED_STEPS;
}

/**
 * Without a run marker, the log ends with a graceful shutdown, or in the fsynced writes of a start.
 * A run whose marker lacks `isCounted` kept no counter, and is judged by the boot id alone.
 */
function evidenceOfLastRun({ engine, bootId, commitCounters }: RunPorts): RunEvidence {
  const last = lastRun(engine);
  if (last === undefined) return { isSynced: true, lacks: undefined };
  const [isSynced, isCounted] = [last.fsync === 'always', last.isCounted === true];
  const committed = isCounted ? commitCounters?.read(last.runId ?? '') : undefined;
  if (committed !== undefined && lastStamp(engine) < committed) return { isSynced, lacks: 'unsynced' };
  const isUnproved = last.bootId !== bootId || (isCounted && committed === undefined);
  return { isSynced, lacks: isUnproved ? 'unknown' : undefined };
}

/** The run marker, if the previous run did not shut down gracefully. */
function lastRun(engine: EngineReader): s.Infer<typeof RUN_MARKER> | undefined {
  const stored = engine.getSync(RUN_KEY);
  return stored === undefined ? undefined : s.parse(RUN_MARKER, decodeBody(stored));
}
