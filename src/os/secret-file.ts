/** Reads a file with a password, a cluster secret or a backup key. */
import { definite } from '../base/errors.ts';
import { parseSecretText, SECRET_FILE_BYTES_MAX, type SecretKind } from '../base/secret-text.ts';
import { MISSING, readSmallFile } from './small-file.ts';

/** Neither a path nor a name with an extension. It may be the secret itself, so no message quotes it. */
const MAY_BE_SECRET = /^(?![./]|.*\.[a-z]{1,8}$)/s;

/**
 * Resolves with the file's one or two entries. The file may be a pipe.
 * @throws KvError `BAD_REQUEST`, with the path and the cause.
 */
export async function readSecretFile(path: string, kind: SecretKind): Promise<readonly string[]> {
  const bytes = await readSmallFile(path, SECRET_FILE_BYTES_MAX);
  const entries = typeof bytes === 'string' ? bytes : parseSecretText(bytes, kind);
  if (typeof entries !== 'string') return entries;
  if (bytes === MISSING && MAY_BE_SECRET.test(path))
    throw definite(
      'BAD_REQUEST',
      `the ${kind} file does not exist: pass the path of a file, not its content`,
    );
  throw definite('BAD_REQUEST', `cannot use the ${kind} file ${path}: ${entries}`);
}
