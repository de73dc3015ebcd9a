/** Stores a position note beside the commit counters. The file holds the data directory's path, a zero byte and the note. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { messageOf } from '../base/errors.ts';
import type { Log } from '../ports/log.ts';
import type { PositionNote } from '../ports/position-note.ts';
import { readOwnFile } from './commit-counter-files.ts';

const PREFIX = 'quoral-position-';
/** A data directory may be missing for this long, as during a restore, before its note is removed. */
const ORPHAN_MS = 3_600_000;

export class PositionFile implements PositionNote {
  readonly #directory: string;
  readonly #path: string;
  readonly #head: Buffer;
  readonly #log: Log;
  #hasWarned = false;

  /** @param name the node's. Containers may share `directory`, and use the same path for their data. */
  constructor(directory: string, data: string, name: string, log: Log) {
    this.#directory = directory;
    this.#head = Buffer.from(`${resolve(data)}\0`);
    const hash = createHash('sha256').update(this.#head).update(name).digest('hex');
    this.#path = join(directory, PREFIX + hash.slice(0, 32));
    this.#log = log;
  }

  read(): Uint8Array | undefined {
    return readOwnFile(this.#path)?.subarray(this.#head.length);
  }

  write(position: Uint8Array): void {
    const draft = `${this.#path}-${randomUUID()}`;
    try {
      writeFileSync(draft, Buffer.concat([this.#head, position]), { flag: 'wx', mode: 0o600 });
      renameSync(draft, this.#path);
    } catch (error) {
      remove(draft);
      if (this.#hasWarned) return;
      this.#hasWarned = true;
      this.#log.warn('cannot note the log position: only peers can detect a restored data directory', {
        error: messageOf(error),
      });
    }
  }

  /** Removes the notes of deleted data directories, such as those of tests. */
  removeOrphans(): void {
    try {
      for (const name of readdirSync(this.#directory)) {
        const path = join(this.#directory, name);
        if (!name.startsWith(PREFIX) || path === this.#path) continue;
        const modifiedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
        const bytes = Date.now() - modifiedMs > ORPHAN_MS ? readOwnFile(path) : undefined;
        if (bytes !== undefined && !existsSync(bytes.toString().split('\0')[0]!)) remove(path);
      }
    } catch (error) {
      this.#log.debug('cannot remove old position notes', { error: messageOf(error) });
    }
  }
}

function remove(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // The directory is not writable, and a later start tries again.
  }
}
