/** The data directory of an embedded node: reserved within this process, and removed again after a failed first start. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { definite } from '../../src/base/errors.ts';
import { removeStore } from '../../src/server/index.ts';

/**
 * The real paths in use. The engine's lock is not enough: a node releases it during a reopen, and before it removes a new
 * directory.
 */
const reserved = new Set<string>();

export class DataDirectory {
  readonly #path: string;
  /** The directories that do not exist yet, innermost first. */
  readonly #missing: string[] = [];
  readonly #wasEmpty: boolean;
  #isReserved = true;

  /**
   * @param path absolute.
   * @throws KvError `STORAGE_FAILED` if another node of this process uses the directory.
   */
  constructor(path: string) {
    let existing = path;
    for (; !existsSync(existing) && existing !== dirname(existing); existing = dirname(existing))
      this.#missing.push(existing);
    this.#path = join(realpathSync(existing), ...this.#missing.map((each) => basename(each)).reverse());
    if (reserved.has(this.#path)) {
      const advice = 'close that node, or use a different data directory';
      throw definite(
        'STORAGE_FAILED',
        `cannot open ${path}: another node of this process has it open; ${advice}`,
      );
    }
    this.#wasEmpty = !hasFiles(path);
    reserved.add(this.#path);
  }

  release(): void {
    if (this.#isReserved) reserved.delete(this.#path);
    this.#isReserved = false;
  }

  /** Deletes the store and the directories that the node created, unless there were files before it started. */
  async removeIfNew(): Promise<void> {
    // The node has closed, so another one may have taken the directory.
    if (!this.#wasEmpty || (!this.#isReserved && reserved.has(this.#path))) return;
    reserved.add(this.#path);
    this.#isReserved = true;
    await removeStore(this.#path);
    // Not recursively, because the program or another node may have put files there since.
    for (const path of this.#missing) await rmdir(path).catch(() => {});
  }
}

/** A directory that cannot be listed counts as having files, so it is never treated as new. */
export function hasFiles(path: string): boolean {
  try {
    return readdirSync(path).length > 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ENOENT';
  }
}
