/**
 * Limits inbound connections. Each uses a file descriptor, and storage fails when none is left, so the limit
 * falls as the data files grow in number (`storage/space/descriptors.ts`).
 *
 * Above the limit, only peers are admitted; they identify themselves in their first message. More than an eighth above
 * the limit, every connection is rejected.
 */
import type { Log } from '../ports/log.ts';
import { MEMBERS_SHARE } from '../storage/space/descriptors.ts';

/** Which callers may use a new connection: any, cluster members only, or none. */
export type Admission = 'all' | 'members' | 'none';

/** The default of Redis's `maxclients`. */
const CLIENTS_MAX_DEFAULT = 10_000;
/** The warning is logged again only after usage has dropped below this fraction of the limit. */
const WARN_AGAIN_SHARE = 9 / 10;

export class ConnectionLimit {
  /** Connections rejected since startup. */
  rejected = 0;
  readonly #log: Log;
  readonly #maxOf: () => number | undefined;
  #open = 0;
  #hasWarned = false;

  constructor(log: Log, maxOf: () => number | undefined = () => undefined) {
    this.#log = log;
    this.#maxOf = maxOf;
  }

  /** Maximum number of open connections. */
  get max(): number {
    return this.#maxOf() ?? CLIENTS_MAX_DEFAULT;
  }

  get open(): number {
    return this.#open;
  }

  /** Counts a connection as open until {@link leave}. */
  enter(): Admission {
    this.#open++;
    if (this.#open <= this.max) return 'all';
    return this.#open <= this.max * (1 + MEMBERS_SHARE) ? 'members' : 'none';
  }

  leave(): void {
    this.#open--;
    if (this.#open < this.max * WARN_AGAIN_SHARE) this.#hasWarned = false;
  }

  onRejected(): void {
    this.rejected++;
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#log.warn('connection limit reached; raise the open file limit (ulimit -n)', { max: this.max });
  }
}
