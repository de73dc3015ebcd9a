/**
 * The format of a file with a password, a cluster secret or a backup key: text with one entry per line. The first two
 * kinds have two entries during a rotation. No problem that is reported here quotes the file.
 */
import { textOf } from './text-bytes.ts';

export type SecretKind = 'password' | 'cluster secret' | 'backup key';

export const SECRET_FILE_BYTES_MAX = 4096;
/**
 * A recorded handshake or a stolen backup lets anyone test guesses offline, so a cluster secret or a backup key must be
 * longer than a typical password.
 */
export const CLUSTER_SECRET_LENGTH_MIN = 32;
const ENTRIES_MAX = 2;
const CONTROL_CHARACTER = /(?!\t)\p{Cc}/u;

/**
 * Line ends, blank lines and byte order marks are not part of an entry. Spaces around a password are; those around a
 * cluster secret or a backup key are not.
 * @returns the one or two entries, or the problem as a clause that starts with "it".
 */
export function parseSecretText(bytes: Uint8Array, kind: SecretKind): readonly string[] | string {
  if (bytes.length > SECRET_FILE_BYTES_MAX)
    return `it has more than ${SECRET_FILE_BYTES_MAX} bytes; check that this is the right file`;
  const text = decode(bytes);
  if (text?.includes('\0'))
    return 'it contains NUL bytes, as UTF-16 without a byte order mark does; save it as UTF-8';
  // Two files that were concatenated each bring their own byte order mark.
  const lines = text?.split(/[\r\n]/).map((line) => line.replace(/^\uFEFF/, ''));
  if (lines === undefined || lines.some((line) => CONTROL_CHARACTER.test(line)))
    return `it is not plain text; save the ${kind} as one line of UTF-8`;
  const entries = lines.filter((line) => line.trim() !== '');
  if (entries.length === 0) return `it is empty; write the ${kind} on its first line`;
  // Otherwise a comment above the key would become the key.
  if (kind === 'backup key' && entries.length > 1) return `it has ${entries.length} lines; keep only the key`;
  if (entries.length > ENTRIES_MAX)
    return `it has ${entries.length} lines; keep one ${kind}, or two during a rotation`;
  if (kind === 'password') return entries;
  const secrets = entries.map((entry) => entry.trim());
  if (secrets.every((secret) => secret.length >= CLUSTER_SECRET_LENGTH_MIN)) return secrets;
  return `it has a secret of fewer than ${CLUSTER_SECRET_LENGTH_MIN} characters; create one with kvcli secret new`;
}

/** UTF-8, or UTF-16 with a byte order mark, which `>` writes in Windows PowerShell. Undefined for anything else. */
function decode(bytes: Uint8Array): string | undefined {
  const isLittleEndian = bytes[0] === 0xff && bytes[1] === 0xfe;
  const isBigEndian = bytes[0] === 0xfe && bytes[1] === 0xff;
  if (!isLittleEndian && !isBigEndian) return textOf(bytes);
  if (bytes.length % 2 !== 0) return undefined;
  const units = Buffer.from(bytes);
  return (isBigEndian ? units.swap16() : units).toString('utf16le');
}
