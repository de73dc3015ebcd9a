/** The times of the last completed backup and of the last recoverable moment, as far as this node knows. They survive a restart. */
import { u64At, viewOf, writeU64 } from '../../../base/bytes.ts';
import type { EngineReader } from '../../../ports/storage-engine.ts';
import type { CommitWriter } from '../../../storage/commit/group-committer.ts';
import { LAST_BACKUP_KEY } from '../../../storage/keyspace.ts';
import { readMetadata } from '../../../storage/read-metadata.ts';
import type { Storage } from '../../../storage/storage.ts';

/** Moments come every few seconds, even on an idle cluster. After a restart, the node may report one that is this much too old. */
const MOMENT_STORED_EVERY_MS = 60_000;
const TIME_BYTES = 8;

export class LastBackup {
  /** Milliseconds since 1970, by the clock of that backup's initiator. */
  takenAtMs: number | undefined;
  momentAtMs: number | undefined;
  #storedMomentAtMs = 0;
  readonly #engine: EngineReader;
  readonly #committer: CommitWriter;

  constructor(storage: Storage) {
    this.#engine = storage.engine;
    this.#committer = storage.mirror(this);
    this.resume();
  }

  resume(): void {
    // A corrupt value is replaced by the next backup.
    const stored = readMetadata(this.#engine, LAST_BACKUP_KEY);
    const times = (stored?.length ?? 0) / TIME_BYTES;
    this.takenAtMs = times === 1 || times === 2 ? u64At(stored!, 0) : undefined;
    this.momentAtMs = times === 2 ? u64At(stored!, TIME_BYTES) : undefined;
  }

  async store(takenAtMs: number, isMoment: boolean): Promise<void> {
    this.takenAtMs = takenAtMs;
    if (isMoment) {
      this.momentAtMs = takenAtMs;
      if (Math.abs(takenAtMs - this.#storedMomentAtMs) < MOMENT_STORED_EVERY_MS) return;
      this.#storedMomentAtMs = takenAtMs;
    }
    const times = this.momentAtMs === undefined ? [takenAtMs] : [takenAtMs, this.momentAtMs];
    const value = new Uint8Array(times.length * TIME_BYTES);
    for (const [i, time] of times.entries()) writeU64(viewOf(value), i * TIME_BYTES, time);
    this.#committer.put(LAST_BACKUP_KEY, value);
    await this.#committer.whenCommitted();
  }
}
