/** Reads a password file or a cluster secret file. */
import { createReadStream } from 'node:fs';
import { definite, messageOf } from '../base/errors.js';
import { parseSecretText, SECRET_FILE_BYTES_MAX, type SecretKind } from '../base/secret-text.js';

const REASONS = new Map([
  ['ENOENT', 'it does not exist'],
  ['EACCES', 'this user has no permission to read it'],
  ['EISDIR', 'it is a directory'],
]);

/**
 * Resolves with the file's one or two entries. The file may be a pipe.
 * @throws KvError `BAD_REQUEST`, with the path and the cause.
 */
export async function readSecretFile(path: string, kind: SecretKind): Promise<readonly string[]> {
  const entries = await readStart(path).then(
    (bytes) => parseSecretText(bytes, kind),
    (error: NodeJS.ErrnoException) => REASONS.get(error.code ?? '') ?? messageOf(error),
  );
  if (typeof entries !== 'string') return entries;
  throw definite('BAD_REQUEST', `cannot use the ${kind} file ${path}: ${entries}`);
}

/** Reads at most one byte more than the limit. */
async function readStart(path: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  for await (const chunk of createReadStream(path, { end: SECRET_FILE_BYTES_MAX })) chunks.push(chunk);
  return Buffer.concat(chunks);
}
