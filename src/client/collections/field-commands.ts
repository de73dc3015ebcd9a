/** Builds the hash commands that list their fields after `FIELDS`. Each function throws a definite KvError for an invalid argument. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { type ExpireOptions, expiryOf, flagOf } from '../options/options.ts';
import { CONFLICTING_EXPIRY, EXPIRY_CONDITIONS } from '../requests/atomic-requests.ts';
import type { CommandArgument, GivenCommand } from '../requests/command-request.ts';
import { choiceOf, onEach } from './arguments.ts';

/** When fields expire. The expiry of the key stays as it is. */
export interface FieldExpiryOptions {
  /** The fields expire after this many ms. */
  readonly ttlMs?: number | undefined;
  /** The fields expire at this time, in ms since 1970. A time in the past deletes them. */
  readonly expiresAtMs?: number | undefined;
}

/** The condition applies to each field. */
export type HashExpireOptions = FieldExpiryOptions & Pick<ExpireOptions, 'if'>;

export interface HashSetExpiringOptions extends FieldExpiryOptions {
  /** Each field keeps the TTL that it has. */
  readonly keepExpiry?: boolean | undefined;
  /** Writes only if all the fields are absent, or all are present. */
  readonly if?: 'absent' | 'present' | undefined;
}

const FIELD_CONDITIONS = { absent: 'FNX', present: 'FXX' } as const;

/** @param count of the fields, if `items` also has their values. */
export function onFields(
  name: string,
  key: BytesLike,
  items: readonly CommandArgument[],
  flags: readonly string[] = [],
  count = items.length,
): GivenCommand {
  return { ...onEach(name, key, items, [...flags, 'FIELDS', `${count}`]), isOnFields: true };
}

export function expireCommand(
  key: BytesLike,
  fields: readonly CommandArgument[],
  options: HashExpireOptions,
): GivenCommand {
  const [unit, time] = expiryFlags(options);
  const condition = options.if === undefined ? [] : [choiceOf(options.if, EXPIRY_CONDITIONS, 'if')];
  return onFields(unit === 'PX' ? 'hpexpire' : 'hpexpireat', key, fields, [time, ...condition]);
}

export function setExpiringCommand(
  key: BytesLike,
  pairs: readonly (readonly CommandArgument[])[],
  options: HashSetExpiringOptions,
): GivenCommand {
  const keepsExpiry = flagOf(options?.keepExpiry, 'keepExpiry');
  if (keepsExpiry && expiryOf(options) !== 0) throw definite('BAD_REQUEST', CONFLICTING_EXPIRY);
  const flags = keepsExpiry ? ['KEEPTTL'] : expiryFlags(options);
  if (options.if !== undefined)
    flags.push(FIELD_CONDITIONS[choiceOf(options.if, ['absent', 'present'], 'if')]);
  return onFields('hsetex', key, pairs.flat(), flags, pairs.length);
}

export function expiryFlags(options: FieldExpiryOptions): [unit: string, time: string] {
  const time = expiryOf(options ?? {});
  if (time === 0)
    throw definite('BAD_REQUEST', 'specify when the fields expire, with { ttlMs } or { expiresAtMs }');
  return [options.expiresAtMs === undefined ? 'PX' : 'PXAT', `${time}`];
}
