/**
 * Names for operating system errors. libuv knows only some of them, depending on its version. Node reports the others
 * with the code `UNKNOWN` or `Unknown system error -122`, so a comparison with their names would never match.
 */
import { constants } from 'node:os';

/** Linux file systems report corrupt metadata with this error, which is missing even from `os.constants`. */
const LINUX_ERRNOS = process.platform === 'linux' ? { EUCLEAN: 117 } : {};
const UNNAMED_CODE = /^unknown/i;
const UNNAMED_MESSAGE = /^(?:UNKNOWN: unknown error|Unknown system error -\d+: Unknown system error -\d+)/;

/** Corrects the `code` and the message of a system error that Node has no name for. Returns its argument. */
export function withErrnoName<E>(error: E): E {
  if (!(error instanceof Error)) return error;
  const { code = '', errno = 0 } = error as NodeJS.ErrnoException;
  if (!UNNAMED_CODE.test(code)) return error;
  const errnos = Object.entries({ ...constants.errno, ...LINUX_ERRNOS });
  const [name] = errnos.find(([, number]) => number === -errno) ?? [];
  if (name === undefined) return error;
  return Object.assign(error, { code: name, message: error.message.replace(UNNAMED_MESSAGE, name) });
}

/** A rejection handler that applies {@link withErrnoName}. */
export function throwNamed(error: unknown): never {
  throw withErrnoName(error);
}
