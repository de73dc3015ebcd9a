/** Operations on a key's expiry. */
import { definite } from '../base/errors.ts';
import { expiryField } from './fields.ts';
import { ABSENT } from './key-view.ts';
import type { Done, NoArgs, OperationType } from './operation-type.ts';

/** As in Redis: only if the key has no expiry, if it has one, if the new one is later, or if it is earlier. */
export type ExpiryCondition = 'NX' | 'XX' | 'GT' | 'LT';

const CONDITIONS: readonly unknown[] = ['NX', 'XX', 'GT', 'LT'];

/** All conditions must hold. An expiry that has passed deletes the key. */
export const EXPIRE: OperationType<
  { readonly expiry: number; readonly if?: readonly ExpiryCondition[] },
  Done
> = {
  command: { name: 'pexpireat', category: 'keyspace', isFast: true },
  access: 'blind',
  isChangeRequest: true,
  events: () => ['expire'],
  parse(body, nowMs) {
    const conditions: unknown[] =
      typeof body.if === 'string' ? [body.if] : Array.isArray(body.if) ? body.if : [];
    if (!conditions.every((each) => CONDITIONS.includes(each)))
      throw definite('BAD_REQUEST', `an expiry condition must be one of ${CONDITIONS.join(', ')}`);
    const expiry = expiryField(body, nowMs);
    if (expiry === undefined) throw definite('BAD_REQUEST', 'expire needs a ttl or an expiry');
    return { expiry, if: conditions as ExpiryCondition[] };
  },
  apply({ expiry, if: conditions = [] }, { value, expiryMs }, nowMs) {
    if (value === undefined || !conditions.every((each) => holdsForExpiry(each, expiryMs, expiry)))
      return { result: { done: false } };
    return { next: expiry <= nowMs ? ABSENT : { value, expiryMs: expiry }, result: { done: true } };
  },
};

/** Removes the expiry. `done` is true only if there was one. */
const PERSIST: OperationType<NoArgs, Done> = {
  command: { name: 'persist', category: 'keyspace', isFast: true },
  access: 'blind',
  isChangeRequest: true,
  events: () => ['persist'],
  parse: () => ({}),
  apply(_args, { value, expiryMs }) {
    if (value === undefined || expiryMs === 0) return { result: { done: false } };
    return { next: { value, expiryMs: 0 }, result: { done: true } };
  },
};

export const EXPIRY_OPERATIONS = {
  expire: EXPIRE,
  persist: PERSIST,
};

/** @param current 0 for no expiry. */
export function holdsForExpiry(condition: ExpiryCondition, current: number, wanted: number): boolean {
  if (condition === 'NX') return current === 0;
  if (condition === 'XX') return current !== 0;
  // A key without an expiry counts as expiring infinitely late.
  const currentMs = current === 0 ? Number.POSITIVE_INFINITY : current;
  return condition === 'GT' ? wanted > currentMs : wanted < currentMs;
}
