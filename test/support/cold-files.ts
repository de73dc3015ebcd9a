/** Data files that stand for cold data. Each holds one large entry outside the slots, which a node never reads, so the file can be sparse. */
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { dataName, encodeHeader, FILE_HEADER_WORDS, indexName } from '../../src/storage/log/data-file.ts';
import { encodeIndex } from '../../src/storage/log/index-file.ts';
import { KeyIndex } from '../../src/storage/log/key-index.ts';
import { decodeManifest, encodeManifest } from '../../src/storage/log/manifest.ts';
import { Operations } from '../../src/storage/log/operations.ts';

export const COLD_FILE_BYTES = 32 * 2 ** 20;
/** No part of a node uses keys that begin so. */
const UNUSED_KEY = Uint8Array.of(0xfd, 0xfd);

export interface StoreFiles {
  read(name: string): Uint8Array;
  /** @param length pads the file with zeros. */
  write(name: string, bytes: Uint8Array, length?: number): void;
}

/** The files of a node's data directory. */
export function filesOfNode(data: string): StoreFiles {
  const pathOf = (name: string) => join(data, 'log-engine', name);
  return {
    read: (name) => readFileSync(pathOf(name)),
    write(name, bytes, length) {
      writeFileSync(pathOf(name), bytes);
      if (length !== undefined) truncateSync(pathOf(name), length);
    },
  };
}

/** Adds files to a store that was closed cleanly. */
export async function addColdFiles(
  store: StoreFiles,
  count: number,
  fileBytes = COLD_FILE_BYTES,
): Promise<void> {
  const manifest = decodeManifest(new Int32Array(new Uint8Array(store.read('manifest-0')).buffer))!;
  const [files, size, before] = [[...manifest.files], fileBytes / 4, manifest.nextNumber + count];
  const index = new KeyIndex();
  const group = index.groupOf(UNUSED_KEY, 0, UNUSED_KEY.length);
  for (let number = manifest.nextNumber; number < before; number++) {
    const entries = new Operations();
    entries.add(group, Math.imul(number, 0x9e3779b1), number, FILE_HEADER_WORDS, size - FILE_HEADER_WORDS);
    store.write(
      dataName(number),
      bytesOf(encodeHeader({ number, before, secret: manifest.secret })),
      fileBytes,
    );
    store.write(
      indexName(number),
      bytesOf(await encodeIndex(entries, index, { number, size }, async () => {})),
    );
    entries.release();
    files.push({ number, before, size, kept: size });
  }
  const padded = encodeManifest({
    ...manifest,
    files,
    nextNumber: before + 1,
    sequence: manifest.sequence + 1,
  });
  for (const name of ['manifest-0', 'manifest-1']) store.write(name, bytesOf(padded));
}

function bytesOf(words: Int32Array): Uint8Array {
  return new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
}
