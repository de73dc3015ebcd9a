/** Names the kinds of file that are mistaken for a backup, from their first bytes. */
import { constants, gunzipSync } from 'node:zlib';
import { hasPrefix } from '../../src/base/bytes.ts';
import { MAGIC } from './layout.ts';

/** Enough for a gzip header with a file name, and the start of the data. */
export const EXAMINED_BYTES = 4096;

const MAGIC_NAME = 'QUORAL-BAK';
const EXPORT = /^(\{"key(Base64)?":|\xef\xbb\xbfkey[,\t])/;
const IS_EXPORT = 'is an export, not a backup; load it with "kvcli import"';
const NOT_A_BACKUP = 'is not a Quoral backup; check that it was written by "kvcli backup"';

/** The predicate of a sentence about a file that does not start with the magic bytes. */
export function describeOtherFile(start: Buffer): string {
  const text = start.toString('latin1');
  if (EXPORT.test(text)) return IS_EXPORT;
  if (text.startsWith('\x1f\x8b')) return describeGzipFile(start);
  // PowerShell's `>` writes UTF-16, and a text-mode transfer changes line ends.
  if (
    text
      .slice(0, 4 * MAGIC.length)
      .replaceAll('\0', '')
      .includes(MAGIC_NAME)
  )
    return 'is damaged: its first bytes were changed, as by a transfer in text mode; copy it again as binary, or use another backup';
  return NOT_A_BACKUP;
}

function describeGzipFile(start: Buffer): string {
  let inner: Buffer;
  try {
    inner = gunzipSync(start, { finishFlush: constants.Z_SYNC_FLUSH });
  } catch {
    return NOT_A_BACKUP;
  }
  if (hasPrefix(inner, MAGIC))
    return 'is a backup that was compressed again with gzip; unpack it with gunzip first';
  return EXPORT.test(inner.toString('latin1', 0, 64)) ? IS_EXPORT : NOT_A_BACKUP;
}
