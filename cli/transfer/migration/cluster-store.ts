/** The cluster's side of a migration: which keys and expiries it accepts, and how Redis's databases map to its own. */

import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { DATABASE_COUNT, databaseOf, storedKey, storedLengthProblem } from '../../../src/base/databases.ts';
import { KvError } from '../../../src/base/errors.ts';
import { EXPIRY_MS_MAX, REQUEST_TIMEOUT_MS_MAX } from '../../../src/base/limits.ts';
import { Semaphore } from '../../../src/base/semaphore.ts';
import { isSystemKey } from '../../../src/base/system-keys.ts';
import type { StoreLimits } from '../../../src/client/requests/store-limits.ts';
import { Collection } from '../../../src/collections/collection.ts';
import type { CliClient, RequestOptions } from '../../client.ts';
import { errorLine, viewError } from '../../output/error-view.ts';
import type { OnBytes } from '../../output/large-values.ts';
import { readOptions, type Session } from '../../session.ts';
import { clientKey, type Retries, scanCluster, withAttempts } from '../cluster-keys.ts';
import { readWhole } from '../cluster-values.ts';
import { ClusterWriter } from '../cluster-writer.ts';
import { closeValue } from '../large/spooled-collection.ts';
import { withoutFieldTtls } from '../large/timed-hash.ts';
import { RemoteClock } from '../remote-clock.ts';
import { isTransient } from '../retry.ts';
import { CAPPED_FROM_MS } from './difference.ts';
import { KeyProblem } from './findings.ts';
import { ClusterFeed } from './follow/cluster-feed.ts';
import { KeyRefused } from './key-refused.ts';
import {
  type ChangeFeed,
  covers,
  type Guard,
  type KeyState,
  type Scope,
  type StoreKey,
  type Target,
} from './store.ts';

export interface ClusterOptions {
  /** Received just now. */
  readonly limits: StoreLimits;
  readonly scope: Scope;
  readonly retries: Retries;
  readonly isSource: boolean;
  /** A read omits the TTLs of fields. */
  readonly dropsFieldTtls?: boolean;
}

/** For a dry run without a cluster. */
export const DEFAULT_LIMITS: StoreLimits = {
  fieldOrder: true,
  collectionBytesMax: undefined,
  nowMs: undefined,
};

const BYTES_IN_FLIGHT_MAX = 32 * 1024 * 1024;
/** A value's size is known only once it has been read, so a read counts as the largest recent value, which fades by this factor. */
const ESTIMATE_DECAY = 0.9;
const ESTIMATE_BYTES_INITIAL = 1024 * 1024;
const PAGE_KEYS = 500;
/** The two clocks drift apart in a run of days. */
const CLOCK_INTERVAL_MS = 60_000;
const DELETE_ATTEMPTS_MAX = 10;

export class ClusterStore implements Target {
  readonly name = 'the cluster';
  readonly replaces = true;
  readonly keyCount = undefined;
  readonly clock: RemoteClock;
  readonly #session: Session;
  readonly #options: ClusterOptions;
  readonly #reads = new Semaphore(1);
  readonly #retries: Retries;
  readonly #readOptions: RequestOptions;
  #client: CliClient | undefined;
  #writer: ClusterWriter | undefined;
  #feed: ClusterFeed | undefined;
  #estimateBytes = ESTIMATE_BYTES_INITIAL;
  #clockReadAtMs: number;

  constructor(session: Session, options: ClusterOptions) {
    const { clock } = session;
    this.#session = session;
    this.#options = options;
    this.#readOptions = { timeoutMs: REQUEST_TIMEOUT_MS_MAX, ...readOptions(session.settings) };
    const onRetry = (error: unknown) => {
      options.retries.onRetry(error);
      this.#feed?.onRequestFailed(error);
    };
    this.#retries = { ...options.retries, onRetry };
    this.#clockReadAtMs = clock.monotonicMs();
    this.clock = new RemoteClock(clock, options.limits.nowMs ?? clock.wallMs());
  }

  /** The database that stands for a database of Redis. */
  databaseFor(inRedis: number): number {
    return this.#session.db ?? inRedis;
  }

  async *pages(): AsyncGenerator<StoreKey[]> {
    const { scope } = this.#options;
    const prefix = scope.prefix === '' ? {} : { prefix: latin1Bytes(scope.prefix) };
    const page: StoreKey[] = [];
    for await (const { db = 0, key } of scanCluster(this.#session, this.#retries, prefix)) {
      const found = this.#inScope(db, latin1(key));
      if (found !== undefined && page.push(found) === PAGE_KEYS) yield page.splice(0);
    }
    yield page;
  }

  async has(key: StoreKey): Promise<boolean> {
    const bytes = this.#locate(key);
    if (bytes instanceof KeyProblem) return false;
    return this.#readSettled(bytes, (client) => client.exists(bytes, this.#readOptions));
  }

  async read(key: StoreKey, use: (state: KeyState) => Promise<void>, onBytes?: OnBytes): Promise<boolean> {
    const bytes = this.#locate(key);
    if (bytes instanceof KeyProblem) return false;
    return this.#reads.run(1, async () => {
      const entry = await this.#readSettled(bytes, (client) =>
        readWhole(client, bytes, this.#readOptions, onBytes),
      );
      this.#estimateBytes = Math.max(
        entry?.value.length ?? 0,
        Math.floor(this.#estimateBytes * ESTIMATE_DECAY),
      );
      this.#reads.resize(BYTES_IN_FLIGHT_MAX / this.#estimateBytes);
      if (entry === null) return false;
      const endsAtMs = (entry.expiresAtMs ?? Number.POSITIVE_INFINITY) - this.clock.offsetMs;
      let { value } = entry;
      try {
        if (this.#options.dropsFieldTtls) value = await withoutFieldTtls(value);
        await use({ value, endsAtMs });
      } finally {
        closeValue(value);
        closeValue(entry.value);
      }
      return true;
    });
  }

  async requireStorable(key: StoreKey, _state: KeyState): Promise<void> {
    this.#require(key);
  }

  async write(
    key: StoreKey,
    { value, endsAtMs }: KeyState,
    _guard: Guard,
    onBytes?: OnBytes,
  ): Promise<'written'> {
    // Below the feature level that keeps their order, all hashes are sorted.
    const isSorted = value instanceof Collection && !this.#options.limits.fieldOrder;
    const write = { key: this.#require(key), value: isSorted ? value.sorted() : value };
    const expiry = () => {
      if (!Number.isFinite(endsAtMs)) return {};
      if (endsAtMs + this.clock.offsetMs > CAPPED_FROM_MS) return { expiresAtMs: EXPIRY_MS_MAX };
      return { ttlMs: Math.max(1, Math.ceil(endsAtMs - this.#session.clock.monotonicMs())) };
    };
    await this.#ask('writes', (writer) => writer.store(write, expiry, onBytes));
    return 'written';
  }

  async delete(key: StoreKey, guard: Guard): Promise<'written' | 'refused'> {
    const bytes = this.#require(key);
    for (let attempt = 0; attempt < DELETE_ATTEMPTS_MAX; attempt++) {
      const header = await this.#readSettled(bytes, (client) => client.getHeader(bytes, this.#readOptions));
      if (header === null) return 'written';
      if (!(await guard())) return 'refused';
      if (await this.#ask('writes', (writer) => writer.delete(bytes, header.version))) return 'written';
    }
    return 'refused';
  }

  async check(): Promise<void> {
    const { clock } = this.#session;
    const isDue = clock.monotonicMs() - this.#clockReadAtMs >= CLOCK_INTERVAL_MS;
    if (!isDue || this.#options.limits.nowMs === undefined) return;
    const askedAtMs = clock.monotonicMs();
    this.#clockReadAtMs = askedAtMs;
    // The requests on keys report a cluster that is down.
    const limits = await (await this.#session.client()).storeLimits().catch(() => undefined);
    if (limits?.nowMs !== undefined) this.clock.update(limits.nowMs, askedAtMs);
  }

  async openFeed(): Promise<ChangeFeed> {
    this.#feed = await ClusterFeed.open(this.#session, (database, name) => this.#inScope(database, name));
    if (this.#options.isSource) this.#feed.pin(await this.#session.client());
    return this.#feed;
  }

  /** Converts a key of the cluster. Undefined if the migration does not cover it. */
  #inScope(database: number, name: string): StoreKey | undefined {
    const { scope } = this.#options;
    const key = { database: scope.database ?? database, name };
    return this.databaseFor(key.database) === database && covers(scope, key) ? key : undefined;
  }

  /** The key to give to the client, or why the cluster cannot have it. */
  #locate({ database: inRedis, name }: StoreKey): Uint8Array | KeyProblem {
    const [database, key] = [this.databaseFor(inRedis), latin1Bytes(name)];
    if (database >= DATABASE_COUNT) {
      const remedy = `copy it into another with redis://HOST/${inRedis} and --db, or from a file with --source-db ${inRedis} and --db`;
      return new KeyProblem('database', `Quoral has databases 0 to ${DATABASE_COUNT - 1} only; ${remedy}`);
    }
    const stored = storedKey(database, key);
    const problem = storedLengthProblem(database, stored.length);
    if (problem !== undefined) return new KeyProblem('key', problem.message);
    if (isSystemKey(stored) || databaseOf(stored) !== database)
      return new KeyProblem('key', 'the key starts with bytes that Quoral reserves');
    return clientKey(this.#session, database, key);
  }

  #require(key: StoreKey): Uint8Array {
    const bytes = this.#locate(key);
    if (bytes instanceof KeyProblem) throw bytes;
    return bytes;
  }

  /** What a read finds proves nothing while an earlier write can still take effect. */
  #readSettled<T>(key: Uint8Array, read: (client: CliClient) => Promise<T>): Promise<T> {
    return this.#ask('reads', async (writer, client) => {
      await writer.settle(key);
      return read(client);
    });
  }

  /** Sends a request, with retries. @throws KeyProblem */
  async #ask<T>(
    effect: 'reads' | 'writes',
    request: (writer: ClusterWriter, client: CliClient) => Promise<T>,
  ): Promise<T> {
    this.#client ??= await this.#session.client();
    this.#writer ??= new ClusterWriter(this.#session, this.#client);
    const [writer, client] = [this.#writer, this.#client];
    try {
      return await withAttempts(this.#session, this.#retries, () => request(writer, client));
    } catch (error) {
      if (!(error instanceof KvError) || error.code === 'ABORTED') throw error;
      const Problem = error.definite && !isTransient(error) ? KeyRefused : KeyProblem;
      throw new Problem('cluster', errorLine(viewError(error, effect), effect));
    }
  }
}
