/** The cluster's side of a migration: which keys and expiries it accepts, and where a key of the source goes. */

import { latin1Bytes } from '../../../src/base/bytes.js';
import { DATABASE_COUNT, databaseOf, storedKey, storedLengthProblem } from '../../../src/base/databases.js';
import { COLLECTION_BYTES_MAX_DEFAULT, EXPIRY_MS_MAX } from '../../../src/base/limits.js';
import { isSystemKey } from '../../../src/base/system-keys.js';
import type { StoreLimits } from '../../../src/client/requests/store-limits.js';
import { COLLECTIONS_LEVEL, STREAMS_LEVEL } from '../../../src/membership/config/feature-level.js';
import type { Session } from '../../session.js';
import { clientKey } from '../cluster-keys.js';
import { typeOfAny } from '../large/spooled-collection.js';
import { KeyProblem } from '../migration/findings.js';
import type { KeyState, StoreKey } from '../migration/store.js';

/** For a dry run without a cluster. */
export const DEFAULT_LIMITS: StoreLimits = {
  anyType: true,
  parts: true,
  collectionBytesMax: undefined,
  nowMs: undefined,
};

export class Target {
  readonly anyType: boolean;
  readonly collectionBytesMax: number;
  readonly #takesStreams: boolean;
  readonly #session: Session;
  /** The cluster's clock minus kvcli's monotonic one. */
  readonly #clockOffsetMs: number;

  /** @param limits received just now. */
  constructor(session: Session, limits: StoreLimits) {
    const { clock } = session;
    this.anyType = limits.anyType;
    this.collectionBytesMax = limits.collectionBytesMax ?? COLLECTION_BYTES_MAX_DEFAULT;
    this.#takesStreams = limits.parts === true;
    this.#session = session;
    this.#clockOffsetMs = (limits.nowMs ?? clock.wallMs()) - clock.monotonicMs();
  }

  /** The database that receives a database of the source. */
  databaseFor(source: number): number {
    return this.#session.db ?? source;
  }

  /** The key to give to the client. @throws KeyProblem */
  keyOf({ database: source, name }: StoreKey): Uint8Array {
    const [database, key] = [this.databaseFor(source), latin1Bytes(name)];
    if (database >= DATABASE_COUNT) {
      const remedy = `copy it into another with redis://HOST/${source} and --db`;
      throw new KeyProblem('database', `Quoral has databases 0 to ${DATABASE_COUNT - 1} only; ${remedy}`);
    }
    if (database !== 0 && !this.anyType) throw levelProblem('databases other than 0');
    const stored = storedKey(database, key);
    const problem = storedLengthProblem(database, stored.length);
    if (problem !== undefined) throw new KeyProblem('key', problem.message);
    if (isSystemKey(stored) || databaseOf(stored) !== database)
      throw new KeyProblem('key', 'the key starts with bytes that Quoral reserves');
    return clientKey(this.#session, database, key);
  }

  /** @throws KeyProblem */
  requireStorable({ value, endsAtMs }: KeyState): void {
    if (typeOfAny(value) === 'stream' && !this.#takesStreams) throw levelProblem('streams', STREAMS_LEVEL);
    if (!(value instanceof Uint8Array) && !this.anyType) throw levelProblem('collections');
    if (!Number.isFinite(endsAtMs) || endsAtMs + this.#clockOffsetMs <= EXPIRY_MS_MAX) return;
    const latest = new Date(EXPIRY_MS_MAX).toISOString().slice(0, 10);
    throw new KeyProblem('expiry', `it expires after ${latest}; shorten or remove its TTL`);
  }

  /** Converts an expiry in the cluster to kvcli's monotonic clock. Infinite for none. */
  endOf(expiresAtMs: number | null): number {
    return expiresAtMs === null ? Number.POSITIVE_INFINITY : expiresAtMs - this.#clockOffsetMs;
  }
}

function levelProblem(features: string, level = COLLECTIONS_LEVEL): KeyProblem {
  return new KeyProblem('level', `${features} need cluster feature level ${level}`);
}
