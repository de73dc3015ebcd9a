/**
 * Stores commit counters as 8-byte files in `/dev/shm`. A tmpfs survives the process, and a detached volume cannot roll
 * it back. Systems other than Linux use the temporary directory, which is on the system volume.
 */
import { closeSync, lstatSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readU64, viewOf, writeU64 } from '../base/bytes.ts';
import { messageOf } from '../base/errors.ts';
import type { CommitCounters } from '../ports/commit-counters.ts';
import type { Log } from '../ports/log.ts';

export const COUNTER_DIRECTORY = process.platform === 'linux' ? '/dev/shm' : tmpdir();
const BYTES = 8;
const FAILED = -1;

/** Every user can create files in the counters' directory, so this reads only our own. */
export function readOwnFile(path: string): Buffer | undefined {
  try {
    const stats = lstatSync(path);
    return stats.isFile() && stats.uid === (process.geteuid?.() ?? stats.uid)
      ? readFileSync(path)
      : undefined;
  } catch {
    return undefined;
  }
}

export class CommitCounterFiles implements CommitCounters {
  readonly #directory: string;
  readonly #log: Log;
  /** File descriptors, or {@link FAILED}, by run. */
  readonly #files = new Map<string, number>();
  readonly #bytes = new Uint8Array(BYTES);
  readonly #view = viewOf(this.#bytes);

  constructor(directory: string, log: Log) {
    this.#directory = directory;
    this.#log = log;
  }

  read(runId: string): number | undefined {
    const bytes = readOwnFile(this.#pathOf(runId));
    return bytes?.length === BYTES ? readU64(viewOf(bytes), 0) : undefined;
  }

  /** @throws when a stale counter can be neither written nor removed: the node must not acknowledge the batch. */
  write(runId: string, seq: number): void {
    let fd = this.#files.get(runId);
    if (fd === FAILED) return;
    try {
      if (fd === undefined) {
        fd = openSync(this.#pathOf(runId), 'wx', 0o600);
        this.#files.set(runId, fd);
      }
      writeU64(this.#view, 0, seq);
      if (writeSync(fd, this.#bytes, 0, BYTES, 0) !== BYTES) throw new Error('short write');
    } catch (error) {
      if (fd !== undefined) this.#discard(runId);
      this.#files.set(runId, FAILED);
      this.#log.warn(
        'cannot write the commit counter: after a crash this node will recover before it votes',
        {
          error: messageOf(error),
        },
      );
    }
  }

  remove(runId: string): void {
    try {
      this.#discard(runId);
    } catch (error) {
      this.#log.debug('cannot remove a commit counter', { error: messageOf(error) });
    }
  }

  #discard(runId: string): void {
    const fd = this.#files.get(runId) ?? FAILED;
    this.#files.delete(runId);
    try {
      if (fd !== FAILED) closeSync(fd);
    } catch {
      // The descriptor is released regardless, and the content is about to be deleted.
    }
    rmSync(this.#pathOf(runId), { force: true });
  }

  /** The id of an earlier run is read from disk, so it is escaped to keep the path inside the directory. */
  #pathOf(runId: string): string {
    return join(this.#directory, `quoral-run-${encodeURIComponent(runId)}`);
  }
}
