/** Reads the ordered index from a disk as a start would, without writing or letting time pass. */
import { isDeepStrictEqual } from 'node:util';
import { latin1 } from '../../../src/base/bytes.ts';
import { LIVE } from '../../../src/storage/ordered/changes.ts';
import { StoredIndex } from '../../../src/storage/ordered/stored-index.ts';
import { type IndexStorage, UnreadableIndex } from '../../../src/storage/ordered/stored-values.ts';
import type { LogDisk } from '../../support/log-disk.ts';
import type { IndexedState } from '../checkers/indexes.ts';

export class DiskIndex {
  /** What has been read from the disk. */
  readonly entries: [key: Uint8Array, value: Uint8Array | undefined][] = [];
  readonly #disk: LogDisk;

  constructor(disk: LogDisk) {
    this.#disk = disk;
  }

  /** @returns the states of database 0 by user key, or undefined if the disk has no complete index. */
  async read(): Promise<Map<string, IndexedState> | UnreadableIndex | undefined> {
    const getSync = (key: Uint8Array) => {
      const value = this.#disk.get(key);
      this.entries.push([key, value]);
      return value;
    };
    const engine = {
      getSync,
      borrow: () => 'declined',
      getMany: async (keys: readonly Uint8Array[]) => keys.map(getSync),
    };
    const clock = { defer: (callback: () => void) => callback() };
    try {
      const index = await StoredIndex.load({ engine, clock } as unknown as IndexStorage);
      return index && statesOf(index);
    } catch (error) {
      if (error instanceof UnreadableIndex) return error;
      throw error;
    }
  }

  /** False if the node has written to the index since the read began. */
  isCurrent(): boolean {
    return this.entries.every(([key, value]) => isDeepStrictEqual(this.#disk.get(key), value));
  }
}

function statesOf({ leaves }: StoredIndex): Map<string, IndexedState> {
  const states = new Map<string, IndexedState>();
  for (const leaf of leaves.all)
    for (const entry = leaves.entriesOf(leaf); entry.next();)
      if (entry.key[entry.start] === 0)
        states.set(
          latin1(entry.key, entry.start + 1, entry.length - 1),
          entry.state === LIVE ? 'live' : 'deleted',
        );
  return states;
}
