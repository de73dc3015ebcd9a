/** The arguments of `update`, in the client and in a transaction. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite, KvError } from '../../base/errors.ts';
import { expiryOf, flagOf, type ReplaceOptions } from '../options/options.ts';
import { kindOf } from '../options/shown.ts';
import { CONFLICTING_EXPIRY } from '../requests/atomic-requests.ts';
import { keyBytes } from '../requests/operations.ts';
import { showKey } from '../transport/errors.ts';
import type { NewExpiry } from './pending-update.ts';

export type Change<Value, Result> = (value: Value | null) => Result | Promise<Result>;

const strictDecoder = new TextDecoder('utf-8', { ignoreBOM: true, fatal: true });

export function requireChange(change: unknown): void {
  if (typeof change !== 'function')
    throw definite('BAD_REQUEST', `update requires a function such as (value) => …, not ${kindOf(change)}`);
}

/** Adapts the callback of `update` to `updateBuffer`, which reports an invalid one. */
export function onText<T>(change: Change<string, T>, key: BytesLike): Change<Uint8Array, T> {
  return typeof change === 'function' ? (value) => change(strictTextOf(value, key)) : change;
}

/** `update` keeps the existing expiry by default. */
export function newExpiryOf(options: ReplaceOptions): NewExpiry {
  const { ttlMs, expiresAtMs } = options;
  const keepExpiry = flagOf(options.keepExpiry, 'keepExpiry');
  const isGiven = expiryOf(options) !== 0;
  if (isGiven && keepExpiry === true) throw definite('BAD_REQUEST', CONFLICTING_EXPIRY);
  return (keepExpiry ?? !isGiven) ? 'keep' : { ttlMs, expiresAtMs };
}

/** Rejects invalid UTF-8, which a decode and re-encode would corrupt. */
function strictTextOf(value: Uint8Array | null, key: BytesLike): string | null {
  try {
    return value === null ? null : strictDecoder.decode(value);
  } catch (cause) {
    const message = `the value of ${showKey(keyBytes(key))} is not valid UTF-8; use updateBuffer`;
    throw new KvError('BAD_REQUEST', message, { definite: true, cause });
  }
}
