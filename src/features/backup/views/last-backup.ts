/** The time of the last completed backup, which each member stores for monitoring. */

import { u64At, viewOf, writeU64 } from '../../../base/bytes.ts';
import type { EngineReader } from '../../../ports/storage-engine.ts';
import type { CommitWriter } from '../../../storage/commit/group-committer.ts';
import { LAST_BACKUP_KEY } from '../../../storage/keyspace.ts';
import { readMetadata } from '../../../storage/read-metadata.ts';
import type { Storage } from '../../../storage/storage.ts';

export class LastBackup {
  /** Milliseconds since 1970, by the clock of that backup's initiator. */
  takenAtMs: number | undefined;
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
    this.takenAtMs = stored?.length === 8 ? u64At(stored, 0) : undefined;
  }

  async store(takenAtMs: number): Promise<void> {
    this.takenAtMs = takenAtMs;
    const value = new Uint8Array(8);
    writeU64(viewOf(value), 0, takenAtMs);
    this.#committer.put(LAST_BACKUP_KEY, value);
    await this.#committer.whenCommitted();
  }
}
