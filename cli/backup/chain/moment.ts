/**
 * Reads the state at one moment, from the newest file to the oldest: the first file that mentions a key decides. Memory follows the keys
 * of the increments, and not those of the full backup.
 *
 * A merged full backup keeps this order, so a moment has the same records in the same blocks before and after a merge. An interrupted
 * restore relies on that, because it resumes by block number.
 */
import { showStoredKey } from '../../../src/base/databases.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { type BackupRecord, packRecords } from '../../../src/wire/backup-records.ts';
import { shortKey } from '../../text/byte-encoding.ts';
import type { Change } from '../change-block.ts';
import { CONTENT_BYTES, type RecordBlock } from '../layout.ts';
import { type ChangeBlock, DamagedBackup } from '../reader.ts';
import type { BackupWriter } from '../writer.ts';
import type { Chain, ChainFile, LinkedHeader, Moment } from './chain.ts';
import { KeyTable } from './key-table.ts';
import { TreeAssembler } from './tree-assembler.ts';

export interface Reading {
  /** By default all keys, with the system keys. */
  readonly wants?: (key: Uint8Array) => boolean;
  readonly signal: AbortSignal;
  /** Called at each block, with the bytes of all files that were read so far. */
  readonly onProgress?: (doneBytes: number) => void;
}

/** The header of a packed record. */
const RECORD_BYTES = 14;

/** The blocks of `Chain.filesOf`, in that order. @throws UsageError if a file is damaged or foreign. */
export async function* blocksOfFiles(
  chain: Chain,
  files: readonly ChainFile[],
  { signal, onProgress }: Reading,
): AsyncGenerator<{ file: ChainFile; block: RecordBlock | ChangeBlock }> {
  let later: LinkedHeader | undefined;
  let doneBytes = 0;
  for (const file of files) {
    const backup = await chain.openFile(file);
    try {
      if (later !== undefined) chain.requireLinked(backup.header, later);
      for await (const block of backup.contents()) {
        signal.throwIfAborted();
        onProgress?.(doneBytes + backup.doneBytes);
        yield { file, block };
      }
    } finally {
      backup.close();
    }
    later = backup.header;
    doneBytes += backup.doneBytes;
  }
}

/** The records of a moment, in batches. Iterate each batch before asking for the next. @throws UsageError */
export async function* recordsOf(
  chain: Chain,
  moment: Moment,
  reading: Reading,
): AsyncGenerator<Iterable<BackupRecord>> {
  const { wants = () => true } = reading;
  const seen = new KeyTable(await loadKeyHasher());
  const isNewest = (key: Uint8Array) => wants(key) && seen.add(key);
  const trees = new TreeAssembler();
  function* applied(changes: readonly Change[]): Generator<BackupRecord> {
    for (const change of changes)
      if (change.kind === 'page') yield* trees.addPage(change.key, change);
      else if (isNewest(change.key) && change.kind === 'root') yield* trees.addRoot(change);
  }
  try {
    for await (const { file, block } of blocksOfFiles(chain, chain.filesOf(moment), reading))
      if ('changes' in block) yield applied(block.changes);
      else if (file.kind === 'increment') yield block.records.filter(({ key }) => isNewest(key));
      else yield block.records.filter(({ key }) => wants(key) && !seen.has(key));
    requireFinished(chain, trees);
  } finally {
    trees.close();
  }
}

/** @throws DamagedBackup */
export function requireFinished(chain: Chain, { unfinishedKey }: TreeAssembler): void {
  if (unfinishedKey !== undefined)
    throw new DamagedBackup(
      `${chain.path} lacks a part of the value of ${showStoredKey(unfinishedKey, shortKey)}`,
    );
}

/** What a full backup of the moment with this header starts with. */
export function fullOrigin(header: LinkedHeader): LinkedHeader & { fieldOrder: true } {
  return { ...header, fieldOrder: true };
}

/** Writes the records blocks of a full backup. Their bounds depend only on the sequence of the records. */
export async function writeRecords(
  writer: BackupWriter,
  batches: AsyncIterable<Iterable<BackupRecord>>,
): Promise<void> {
  let block: BackupRecord[] = [];
  let bytes = 0;
  // A record is a view of the block that it was read from. Packing after each batch frees that block, however few records it gave.
  let packed: Uint8Array[] = [];
  const pack = () => {
    if (block.length > 0) packed.push(packRecords(block));
    block = [];
  };
  const flush = async () => {
    pack();
    await writer.add(Buffer.concat(packed));
    [packed, bytes] = [[], 0];
  };
  for await (const batch of batches) {
    for (const record of batch) {
      const size = RECORD_BYTES + record.key.length + record.value.length;
      if (record.part !== undefined || bytes + size > CONTENT_BYTES) await flush();
      block.push(record);
      bytes += size;
      if (record.part !== undefined) await flush();
    }
    pack();
  }
  await flush();
}
