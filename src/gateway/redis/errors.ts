/**
 * Error replies: Redis's texts where clients depend on them, and Quoral's error codes for failures that Redis does not
 * have.
 */
import {
  definite as definiteError,
  type ErrorCode,
  type KvError,
  requireKvError,
  WRONG_TYPE_MESSAGE,
} from '../../base/errors.ts';

export const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
export const WRONG_TYPE = `WRONGTYPE ${WRONG_TYPE_MESSAGE}`;
/** Definite: the command did not run. */
export const ABORTED =
  'ABORTED not executed, because it was pipelined behind a command whose outcome is unknown';
export const CLOSED = 'ABORTED not executed, because the connection is closed';
export const MAY_HAVE_HAPPENED = '; it may have happened';
/** These messages begin with their code in every protocol. */
const CODED_ERROR = /^(NOGROUP|BUSYGROUP|INVALIDOBJ) /;

const REDIS_CODES: Partial<Record<ErrorCode, string>> = {
  BAD_REQUEST: 'ERR',
  TOO_LARGE: 'ERR',
  WRONG_TYPE: 'WRONGTYPE',
  AUTH_REQUIRED: 'NOAUTH',
  AUTH_FAILED: 'WRONGPASS',
  PERMISSION_DENIED: 'NOPERM',
  NO_SPACE: 'OOM',
};

/** The codes that {@link errorOfText} restores. The last three can come from the lookup of a script or a function. */
const TEXT_CODES = [
  ...Object.keys(REDIS_CODES),
  'BUSY',
  'QUORUM_TIMEOUT',
  'QUORUM_UNAVAILABLE',
] as ErrorCode[];

/** Thrown by asynchronous commands. The message is the reply text, including its code. */
export class ReplyError extends Error {}

export function wrongArguments(fullName: string): string {
  return `ERR wrong number of arguments for '${fullName}' command`;
}

/** Formats a store error. An indeterminate error gets the suffix "it may have happened". */
export function errorText(code: ErrorCode, message: string, definite: boolean): string {
  if (code === 'BAD_REQUEST' && CODED_ERROR.test(message)) return message;
  const prefix = REDIS_CODES[code] ?? code;
  return definite ? `${prefix} ${message}` : `${prefix} ${message}${MAY_HAVE_HAPPENED}`;
}

/** The inverse of {@link errorText}, for a command that has changed nothing. A script's own text must not get here. */
export function errorOfText(text: string): KvError {
  const prefix = errorCodeOf(text);
  const code =
    prefix === 'ERR' ? 'BAD_REQUEST' : TEXT_CODES.find((each) => (REDIS_CODES[each] ?? each) === prefix);
  return definiteError(code ?? 'BAD_REQUEST', code === undefined ? text : text.slice(prefix.length + 1));
}

/** The code of an error reply. A script's error may start with anything, and then counts as `ERR`. */
export function errorCodeOf(text: string): string {
  const code = /^\w{1,32}(?= |$)/.exec(text)?.[0] ?? 'ERR';
  // A substring would keep the whole text in memory.
  return Buffer.from(code).toString();
}

/** The reply text for a thrown value. A bug is thrown again, for the connection's fault boundary. */
export function errorTextOf(error: unknown): string {
  if (error instanceof ReplyError) return error.message;
  const { code, message, definite } = requireKvError(error);
  return errorText(code, message, definite);
}
