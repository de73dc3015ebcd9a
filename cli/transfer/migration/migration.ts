/**
 * One pass over the keys of a source, which copies, checks or compares each. A key with a problem is recorded and does not
 * stop the pass. A failure of the source does, because its remaining keys are unknown.
 */

import { latin1, latin1Bytes } from '../../../src/base/bytes.js';
import { DATABASE_COUNT } from '../../../src/base/databases.js';
import { KvError } from '../../../src/base/errors.js';
import { formatCount } from '../../../src/base/quantity.js';
import { VALUE_TYPES, type ValueType } from '../../../src/collections/collection.js';
import { errorLine, viewError } from '../../output/error-view.js';
import type { Progress } from '../../output/progress.js';
import { nextTurn, readOptions, type Session } from '../../session.js';
import { levelError, type Retries, scanCluster, withAttempts } from '../cluster-keys.js';
import { readWhole, storeValue } from '../cluster-values.js';
import { InFlight } from '../in-flight.js';
import { closeValue, typeOfAny } from '../large/spooled-collection.js';
import { KeyReader } from '../redis/key-reader.js';
import { errorOf, integerIn, stringIn } from '../redis/pipeline.js';
import type { RedisServer } from '../redis/server.js';
import type { Target } from '../redis/target.js';
import { CONSECUTIVE_FAILURES_MAX } from '../retry.js';
import { differenceOf } from './difference.js';
import { type Findings, KeyProblem } from './findings.js';
import type { KeyState, StoreKey } from './store.js';

export type Mode = 'import' | 'dry-run' | 'verify';

export interface MigrationOptions {
  readonly mode: Mode;
  /** The database in the source's URL. */
  readonly database: number | undefined;
  /** The source has only a part of the keys, so the cluster may have others. */
  readonly isShard: boolean;
  /** The maximum number of keys in flight. */
  readonly concurrency: number;
  readonly attempts: number;
  /** Stop at the first finding. */
  readonly strict: boolean;
  readonly ttlToleranceMs: number;
}

export interface MigrationParts {
  readonly session: Session;
  readonly source: RedisServer;
  readonly target: Target;
  readonly findings: Findings;
  readonly progress: Progress;
}

export class Migration {
  /** The keys that SCAN has returned, and that have been handled. */
  keys = 0;
  /** The keys that were stored, could be stored or match, by type. */
  readonly passed = new Map<ValueType, number>();
  /** The keys that expired or were deleted between the scan and the copy. */
  gone = 0;
  resent = 0;
  /** Why the pass ended early. */
  stopped: string | undefined;
  readonly #parts: MigrationParts;
  readonly #options: MigrationOptions;
  readonly #reader: KeyReader;
  readonly #inFlight: InFlight;
  readonly #retries: Retries;
  #consecutiveFailures = 0;

  constructor(parts: MigrationParts, options: MigrationOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#reader = new KeyReader(parts.source, parts.session, {
      collectionBytesMax: parts.target.collectionBytesMax,
      isDryRun: options.mode === 'dry-run',
    });
    // The reader bounds the bytes.
    this.#inFlight = new InFlight({ tasksMax: options.concurrency, bytesMax: 0 });
    this.#retries = { attempts: options.attempts, onRetry: () => this.resent++ };
  }

  /** @throws UsageError, before anything is written, if the cluster's feature level is too low for the source. */
  async run(): Promise<void> {
    const { mode, isShard } = this.#options;
    if (mode === 'import' && !this.#parts.target.anyType) await this.#requirePlainSource();
    await this.#finish(this.#startSourceKeys());
    if (mode === 'verify' && !isShard && this.stopped === undefined)
      await this.#finish(this.#startClusterKeys());
    await this.#finish(this.#parts.source.check());
  }

  async #requirePlainSource(): Promise<void> {
    const { source, target } = this.#parts;
    for await (const page of source.pages()) {
      const database = page[0]?.database;
      if (database === undefined || target.databaseFor(database) >= DATABASE_COUNT) continue;
      if (target.databaseFor(database) !== 0) throw levelError('the source');
      const replies = await source.send(
        database,
        page.map(({ name }) => ['TYPE', name]),
      );
      const types = replies.filter(({ type }) => type !== 'error').map(stringIn);
      if (VALUE_TYPES.some((type) => type !== 'string' && types.includes(type)))
        throw levelError('the source');
    }
  }

  async #finish(starting: Promise<void>): Promise<void> {
    await starting.catch((error: unknown) => this.#stop(error));
    await this.#inFlight.idle();
    if (this.#parts.session.signal.aborted) this.stopped = 'interrupted';
  }

  async #startSourceKeys(): Promise<void> {
    for await (const page of this.#parts.source.pages())
      for (const key of page) if (!(await this.#start(key, () => this.#onSourceKey(key)))) return;
  }

  async #startClusterKeys(): Promise<void> {
    const { session, target } = this.#parts;
    const { database: only, ttlToleranceMs } = this.#options;
    for await (const { db = 0, key: bytes, expiresAtMs } of scanCluster(session, this.#retries, {})) {
      if (only !== undefined && target.databaseFor(only) !== db) continue;
      // It may have expired in the source already.
      if (target.endOf(expiresAtMs) - session.clock.monotonicMs() <= ttlToleranceMs) continue;
      const key = { database: only ?? db, name: latin1(bytes) };
      if (!(await this.#start(key, () => this.#onClusterKey(key)))) return;
    }
  }

  /** Resolves with false if the pass has stopped. A key that SCAN repeats waits for its earlier copy. */
  async #start(key: StoreKey, task: () => Promise<void>): Promise<boolean> {
    await this.#inFlight.room(0);
    if (this.stopped !== undefined) return false;
    this.#inFlight.start(latin1Bytes(key.name), 0, () =>
      task()
        .catch((error: unknown) => this.#onProblem(key, error))
        .then(() => this.#parts.source.checkIfDue())
        .catch((error: unknown) => this.#stop(error)),
    );
    return true;
  }

  async #onSourceKey(key: StoreKey): Promise<void> {
    const { target, progress } = this.#parts;
    try {
      const copyKey = target.keyOf(key);
      if (!(await this.#reader.read(key, (found) => this.#onValue(copyKey, found)))) this.gone += 1;
    } finally {
      this.keys += 1;
      progress.update(this.keys, this.keys);
    }
  }

  async #onValue(key: Uint8Array, found: KeyState): Promise<void> {
    const { mode } = this.#options;
    const type = typeOfAny(found.value);
    this.#parts.target.requireStorable(found);
    if (mode === 'verify') await this.#compare(key, found);
    if (mode === 'import' && !(await this.#ask(() => this.#store(key, found)))) this.gone += 1;
    else this.passed.set(type, (this.passed.get(type) ?? 0) + 1);
  }

  /** Sends the remaining TTL, so that no two clocks have to agree. Resolves with false if none remains. */
  async #store(key: Uint8Array, { value, endsAtMs }: KeyState): Promise<boolean> {
    const { session } = this.#parts;
    const client = await session.client();
    const ttlMs = Math.ceil(endsAtMs - session.clock.monotonicMs());
    if (ttlMs <= 0) return false;
    await storeValue(session, client, { key, value, ...(Number.isFinite(ttlMs) && { ttlMs }) });
    return true;
  }

  async #compare(key: Uint8Array, found: KeyState): Promise<void> {
    const { session, target } = this.#parts;
    const client = await session.client();
    const entry = await this.#ask(() =>
      readWhole(client, key, readOptions(session.settings, session.signal)),
    );
    const copy =
      entry === null ? undefined : { value: entry.value, endsAtMs: target.endOf(entry.expiresAtMs) };
    const comparison = {
      nowMs: session.clock.monotonicMs(),
      toleranceMs: this.#options.ttlToleranceMs,
      pause: () => nextTurn(session),
    };
    const difference = await differenceOf(found, copy, comparison).finally(() => closeValue(copy?.value));
    if (difference !== undefined) throw difference;
  }

  async #onClusterKey({ database, name }: StoreKey): Promise<void> {
    const { source } = this.#parts;
    if (source.survey.databases.some(({ number }) => number === database)) {
      const [reply] = await source.send(database, [['EXISTS', name]]);
      if (reply?.type === 'error')
        throw new KeyProblem('source', `the source replied with ${errorOf(reply)}`);
      if (integerIn(reply) > 0) return;
    }
    throw new KeyProblem('extra', 'only in the cluster');
  }

  /** Sends a request to the cluster, with retries. @throws KeyProblem */
  async #ask<T>(request: () => Promise<T>): Promise<T> {
    try {
      const result = await withAttempts(this.#parts.session, this.#retries, request);
      this.#consecutiveFailures = 0;
      return result;
    } catch (error) {
      if (!(error instanceof KvError) || error.code === 'ABORTED') throw error;
      if (++this.#consecutiveFailures === CONSECUTIVE_FAILURES_MAX)
        this.stopped ??= `the cluster failed ${formatCount(CONSECUTIVE_FAILURES_MAX)} requests in a row`;
      const effect = this.#options.mode === 'import' ? 'writes' : 'reads';
      throw new KeyProblem('cluster', errorLine(viewError(error, effect), effect));
    }
  }

  #onProblem(key: StoreKey, error: unknown): Promise<void> {
    if (!(error instanceof KeyProblem)) throw error;
    if (this.#options.strict) this.stopped ??= 'a key has a problem (--strict)';
    return this.#parts.findings.add(key, error);
  }

  #stop(error: unknown): void {
    const view = viewError(error, 'reads');
    this.stopped ??= errorLine(view, 'reads') + (view.advice === undefined ? '' : `; ${view.advice}`);
  }
}
