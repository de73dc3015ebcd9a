/** Lists the keys in the files of a log engine at once. The engine's own iterator would need time to pass. */
import { latin1 } from '../../src/base/bytes.ts';
import { FILE_HEADER_WORDS } from '../../src/storage/log/data-file.ts';
import {
  ENTRY,
  entryLength,
  flagsAt,
  HASHED,
  HEADER_WORDS,
  keyLengthAt,
} from '../../src/storage/log/log-entry.ts';
import type { VirtualFiles } from './virtual-directory.ts';

/** @returns as latin1 strings the keys of all entries, also of outdated ones. It verifies nothing, so ask the engine for each. */
export function loggedKeys({ files }: VirtualFiles): Set<string> {
  const keys = new Set<string>();
  for (const [name, { bytes }] of files) {
    if (!name.endsWith('.data')) continue;
    const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >>> 2);
    for (let at = FILE_HEADER_WORDS; at + HEADER_WORDS <= words.length;) {
      const [flags, end, start] = [flagsAt(words, at), at + entryLength(words, at), (at + HEADER_WORDS) * 4];
      const isEntry = (flags & ENTRY) !== 0 && end <= words.length;
      if (isEntry && (flags & HASHED) === 0)
        keys.add(latin1(bytes.subarray(start, start + keyLengthAt(words, at))));
      at = isEntry ? end : at + 1;
    }
  }
  return keys;
}
