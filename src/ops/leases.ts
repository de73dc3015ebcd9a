/**
 * Operations on leased keys (`src/docs/leases.md`). The owner id of such a key is its kept version: whatever leaves the
 * contents alone copies it, and every write drops it.
 */
import { definite } from '../base/errors.ts';
import type { Body } from '../wire/body.ts';
import { expiryField, valueField } from './fields.ts';
import { UNKNOWN_VERSION } from './key-view.ts';
import {
  conditionField,
  holds,
  isVersionPair,
  SET,
  type SetArgs,
  setValue,
  type VersionPair,
} from './keys.ts';
import type { Done, Exists, OperationType } from './operation-type.ts';

/** A `set` whose version outlasts rewrites of the record. */
const SET_LEASED: OperationType<SetArgs, Done> = {
  command: SET.command,
  access: 'blind',
  grows: true,
  isChangeRequest: true,
  events: () => ['set', 'expire'],
  parse: (body, nowMs) => ({
    value: valueField(body),
    expiry: requireExpiry(body, nowMs),
    if: conditionField(body),
  }),
  apply(args, found, nowMs) {
    const { next, result } = setValue(args.value, args, found, nowMs);
    return { next: next?.value === undefined ? next : { ...next, keptVersion: UNKNOWN_VERSION }, result };
  },
};

/** Postpones the expiry of one version, and keeps that version. A renewal that arrives late never undoes a newer one. */
const RENEW: OperationType<{ readonly if: VersionPair; readonly expiry: number }, Done & Exists> = {
  command: SET.command,
  access: 'blind',
  isChangeRequest: true,
  events: () => ['expire'],
  parse(body, nowMs) {
    if (!isVersionPair(body.if)) throw definite('BAD_REQUEST', 'renew needs a version as its "if" condition');
    return { if: body.if, expiry: requireExpiry(body, nowMs) };
  },
  apply({ if: version, expiry }, found) {
    const result = { done: holds(version, found), exists: found.value !== undefined };
    if (!result.done || found.expiryMs === 0 || found.expiryMs >= expiry) return { result };
    return { next: { ...found, expiryMs: expiry, keptVersion: found.version }, result };
  },
};

export const LEASE_OPERATIONS = {
  setLeased: SET_LEASED,
  renew: RENEW,
};

/** These run only as atomic operations of their own, because a transaction's writes get new versions. */
export function isLeaseOperation({ op }: Body): boolean {
  return op === 'setLeased' || op === 'renew';
}

function requireExpiry(body: Body, nowMs: number): number {
  const expiry = expiryField(body, nowMs);
  if (expiry === undefined) throw definite('BAD_REQUEST', 'a leased key needs a ttl or an expiry');
  return expiry;
}
