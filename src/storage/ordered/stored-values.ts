/** What the parts of the ordered index share: their storage, their size limits, and checksums for their values. */
import { setU32At, u32At } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { EngineRange, EngineReader } from '../../ports/storage-engine.ts';
import { ChunkSize } from '../chunks.ts';
import type { CommitWriter } from '../commit/group-committer.ts';

export interface OrderedLimits {
  /** The size above which a leaf is split; 16 KiB by default. */
  readonly leafBytes?: number;
  /** The size of the journal that starts a rewrite pass. By default it follows from the size of the leaves. */
  readonly journalBytes?: number;
}

export interface IndexStorage {
  readonly clock: Clock;
  readonly random: Random;
  readonly engine: EngineReader;
  readonly committer: CommitWriter;
  readonly limits?: OrderedLimits | undefined;
  /** The node's limit; 0 or undefined for none. */
  readonly memoryLimitBytes?: number | undefined;
}

export class UnreadableIndex extends Error {
  readonly keys: readonly Uint8Array[];

  constructor(keys: readonly Uint8Array[], cause?: unknown) {
    super(`the entry ${Buffer.from(keys[0]!).toString('hex')} is missing or corrupt`, { cause });
    this.keys = keys;
  }
}

export const CRC_BYTES = 4;

/** Fills in the checksum with which a value starts. */
export function withChecksum(key: Uint8Array, value: Uint8Array): Uint8Array {
  setU32At(value, 0, crc32(value, crc32(key), CRC_BYTES));
  return value;
}

/** Whether a value is present, but does not come from {@link withChecksum}. */
export function isCorrupt(key: Uint8Array, value: Uint8Array | undefined): boolean {
  if (value === undefined) return false;
  return value.length <= CRC_BYTES || u32At(value, 0) !== crc32(value, crc32(key), CRC_BYTES);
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
    const corrupt = keys.filter((key, i) => isCorrupt(key, values[i]));
    if (corrupt.length > 0) throw new UnreadableIndex(corrupt);
    return values;
  }
}

export async function isRangeEmpty(engine: EngineReader, range: EngineRange): Promise<boolean> {
  const iterator = engine.iterate({ ...range, isKeysOnly: true });
  try {
    return (await iterator.next(1)).length === 0 && iterator.corruptSlots.size === 0;
  } finally {
    await iterator.close();
  }
}
