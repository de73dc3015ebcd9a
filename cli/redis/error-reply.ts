/** Converts a Redis error reply back into the error that the native protocol would have reported. */
import { type ErrorCode, KvError } from '../../src/base/errors.ts';
import { knownCode } from '../../src/client/transport/retry.ts';

/** The suffix of an error with an indeterminate outcome. */
export const INDEFINITE = /; it may have happened$/;

const CODES: ReadonlyMap<string, ErrorCode> = new Map([
  ['ERR', 'BAD_REQUEST'],
  ['NOAUTH', 'AUTH_REQUIRED'],
  ['WRONGPASS', 'AUTH_FAILED'],
  ['NOPERM', 'PERMISSION_DENIED'],
]);

export function errorOfReply(reply: Uint8Array): KvError {
  const text = Buffer.from(reply).toString();
  const [, word = 'ERR', message = text] = /^([A-Z_]+) (.*)$/s.exec(text) ?? [];
  const code = CODES.get(word) ?? knownCode(word);
  return new KvError(code, message.replace(INDEFINITE, ''), { definite: !INDEFINITE.test(text) });
}
