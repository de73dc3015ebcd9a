/** Reads a small file that the operator names, such as a secret or a certificate. */
import { createReadStream } from 'node:fs';
import { messageOf } from '../base/errors.ts';

export const MISSING = 'it does not exist';

const REASONS = new Map([
  ['ENOENT', MISSING],
  ['EACCES', 'this user has no permission to read it'],
  ['EISDIR', 'it is a directory'],
]);

/** Resolves with at most one byte more than `bytesMax`, or with the reason why the file is unreadable. It may be a pipe. */
export async function readSmallFile(path: string, bytesMax: number): Promise<Buffer | string> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of createReadStream(path, { end: bytesMax })) chunks.push(chunk);
  } catch (error) {
    return REASONS.get((error as NodeJS.ErrnoException).code ?? '') ?? messageOf(error);
  }
  return Buffer.concat(chunks);
}
