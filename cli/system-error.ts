/** Operating system errors: extracts their codes, and formats failed file operations. */

import { messageOf } from '../src/base/errors.ts';
import { withErrnoName } from '../src/os/errno.ts';
import { redacted } from './secret-words.ts';
import { UsageError } from './usage-error.ts';

const FILE_REASONS = new Map([
  ['ENOENT', 'no such file or directory'],
  ['EACCES', 'permission denied'],
  ['EISDIR', 'is a directory'],
  ['ENOSPC', 'no space left on device'],
  ['EDQUOT', 'disk quota exceeded'],
  ['EROFS', 'read-only file system'],
]);

/** The operating system's code, such as `ECONNREFUSED`, of an error or of its cause. */
export function systemCode(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code, cause } = withErrnoName(error) as Error & { code?: unknown };
  if (typeof code === 'string' && /^E[A-Z_]+$/.test(code) && code !== 'EPOCH_MISMATCH') return code;
  const inner = error instanceof AggregateError ? error.errors[0] : undefined;
  return systemCode(cause) ?? systemCode(inner);
}

/** For example `cannot read data.ndjson: no such file or directory`. */
export function fileError(action: 'read' | 'write', path: string, error: unknown): UsageError {
  const reason = FILE_REASONS.get(systemCode(error) ?? '') ?? messageOf(error);
  return new UsageError(`cannot ${action} ${redacted(path)}: ${reason}`, { cause: error });
}
