/** What the parts of the ordered index share: their storage, their size limits, and checksums for their values. */
import { setU32At, u32At } from '../../base/bytes.js';
import { crc32 } from '../../base/crc32.js';
import type { Clock } from '../../ports/clock.js';
import type { EngineRange, StorageEngine } from '../../ports/storage-engine.js';
import { ChunkSize } from '../chunk-size.js';
import type { GroupCommitter } from '../group-committer.js';

export interface OrderedLimits {
  /** The size above which a leaf is split; 16 KiB by default. */
  readonly leafBytes?: number;
  /** The size of the journal that starts a rewrite pass. By default it follows from the number of keys. */
  readonly journalBytes?: number;
}

export interface IndexStorage {
  readonly clock: Clock;
  readonly engine: StorageEngine;
  readonly committer: GroupCommitter;
  readonly limits?: OrderedLimits | undefined;
}

export class UnreadableIndex extends Error {
  readonly key: Uint8Array;

  constructor(key: Uint8Array, cause?: unknown) {
    super(`the entry ${Buffer.from(key).toString('hex')} is missing or corrupt`, { cause });
    this.key = key;
  }
}

export const CRC_BYTES = 4;

/** Fills in the checksum with which a value starts. */
export function withChecksum(key: Uint8Array, value: Uint8Array): Uint8Array {
  setU32At(value, 0, crc32(value, crc32(key), CRC_BYTES));
  return value;
}

/** @throws UnreadableIndex unless the value comes from {@link withChecksum}. */
export function verified(key: Uint8Array, value: Uint8Array | undefined): Uint8Array {
  if (
    value === undefined ||
    value.length <= CRC_BYTES ||
    u32At(value, 0) !== crc32(value, crc32(key), CRC_BYTES)
  )
    throw new UnreadableIndex(key);
  return value;
}

/** Reads the values of consecutively numbered keys in chunks, and yields to the event loop between them. */
export class NumberedValues {
  readonly #storage: IndexStorage;
  readonly #keyOf: (number: number) => Uint8Array;
  readonly #chunk = new ChunkSize();

  constructor(storage: IndexStorage, keyOf: (number: number) => Uint8Array) {
    this.#storage = storage;
    this.#keyOf = keyOf;
  }

  /** @throws UnreadableIndex if a value is corrupt. */
  async readFrom(first: number): Promise<(Uint8Array | undefined)[]> {
    const { engine, clock } = this.#storage;
    await new Promise<void>((resolve) => clock.defer(resolve));
    const keys = Array.from({ length: this.#chunk.records }, (_, i) => this.#keyOf(first + i));
    const values = await engine.getMany(keys);
    this.#chunk.onRead(
      keys.length,
      values.reduce((bytes, value) => bytes + (value?.length ?? 0), 0),
    );
    return values.map((value, i) => value && verified(keys[i]!, value));
  }
}

export async function isRangeEmpty(engine: StorageEngine, range: EngineRange): Promise<boolean> {
  const iterator = engine.iterate(range);
  try {
    return (await iterator.next(1)).length === 0 && !iterator.corruptSlots?.size;
  } finally {
    await iterator.close();
  }
}
