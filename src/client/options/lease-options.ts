/** The options of leases, elections and self-renewing locks. */
import { integerOr, type OperationOptions, timeoutOr } from './options.ts';

export const LEASE_TTL_MS_DEFAULT = 10_000;
const TTL_MS_MIN = 100;
const TTL_MS_MAX = 86_400_000;

/** Options of `lease` and `election`. */
export interface LeaseOptions {
  /** How long a key outlasts its last renewal, in ms: 100 to 86,400,000. Default: 10,000. */
  readonly ttlMs?: number | undefined;
  /** The timeout of each request. Default: the client's. */
  readonly timeoutMs?: number | undefined;
}

/** Options of `lock` for a lock that renews itself. `signal` ends only the wait. */
export interface RenewingLockOptions extends LeaseOptions, OperationOptions {
  readonly renew: true;
  /** How long to wait in ms if the lock is held, or the cluster is unavailable. Default: 0. */
  readonly waitMs?: number | undefined;
}

export interface LeaseSettings {
  readonly ttlMs: number;
  readonly timeoutMs: number | undefined;
}

/** @throws KvError `BAD_REQUEST` */
export function leaseSettingsOf({ ttlMs, timeoutMs }: LeaseOptions): LeaseSettings {
  return {
    ttlMs: integerOr(ttlMs, LEASE_TTL_MS_DEFAULT, TTL_MS_MIN, TTL_MS_MAX, 'ttlMs'),
    timeoutMs: timeoutOr(timeoutMs, 0) || undefined,
  };
}
