/** The client's operations on whole collections, and how it sends the commands of `collections/`. */

import type { BytesLike } from '../base/bytes.ts';
import type { Value, ValueType } from '../collections/collection.ts';
import { waitArgumentOf } from '../collections/wait-argument.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import type { Version } from '../version/version.ts';
import type { Reply } from '../wire/resp/reply-reader.ts';
import { AtomicClient } from './atomic-client.ts';
import type { Converter } from './collections/results.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { ExpiryWarning } from './expiry-warning.ts';
import { completeReply, type LongRead } from './long-replies.ts';
import type { AtMostOneExpiry } from './options/expiry-types.ts';
import type { OperationOptions, ReadOptions, SetCollectionOptions, SetOptions } from './options/options.ts';
import { expiryFields, setCollectionRequest } from './requests/atomic-requests.ts';
import {
  type Command,
  commandRequest,
  EMPTY_REPLY,
  type FirstPiece,
  isExistsError,
} from './requests/command-request.ts';
import { collectionOf, type GivenCollection } from './requests/given-collection.ts';
import {
  existTogetherRequest,
  getTogetherRequest,
  type Pair,
  type ReadKey,
  setTogetherRequest,
} from './requests/many-keys.ts';
import { getRequest, setRequest } from './requests/operations.ts';
import { readAnyEntry, readHeader, readType } from './requests/replies.ts';
import {
  type RevocableOptions,
  revocableRequest,
  revocationRequest,
  revokes,
  revokingStamp,
} from './requests/revocable.ts';
import { limitsRequest, type StoreLimits } from './requests/store-limits.ts';
import { commitRequest } from './requests/transaction-requests.ts';
import type { AnyEntry } from './requests/typed-value.ts';
import type { IdTrace, ReplyReader } from './transport/request.ts';
import type { Settings } from './transport/settings.ts';
import { Waits } from './waits.ts';

const NONE = {};
/** How often a read starts over after losing the rest of a long reply. */
const RESTARTS_MAX = 2;

export class CollectionClient extends AtomicClient {
  protected readonly waits: Waits;
  readonly #longReads: Pick<LongRead, 'dispatcher' | 'restarts'>;

  protected constructor(
    dispatcher: Dispatcher,
    clock: Clock,
    random: Random,
    settings: Settings,
    expiryWarning: ExpiryWarning,
  ) {
    super(dispatcher, clock, random, settings, expiryWarning);
    this.#longReads = { dispatcher, restarts: Math.min(settings.retries, RESTARTS_MAX) };
    this.waits = new Waits({ dispatcher, clock, random, mayRetry: settings.retries > 0 });
  }

  /** The type of the key's value: `string`, `hash`, `set`, `zset`, `list` or `stream`; null if the key is absent. */
  type(key: BytesLike, options: ReadOptions = NONE): Promise<ValueType | null> {
    return this.#getAny(key, options, readType, true);
  }

  /** Reads a value of any type, with its version and expiry; null if the key is absent. */
  getAny(key: BytesLike, options: ReadOptions = NONE): Promise<AnyEntry | null> {
    return this.#getAny(key, options, readAnyEntry, false);
  }

  /**
   * Stores a whole collection, replacing a value of any type. Resolves with the new version, or null if the `if` condition
   * is not met.
   *
   * `await kv.setCollection('tags', { type: 'set', value: ['a', 'b'] }, { ttlMs: 60_000 })`
   *
   * @param collection the `contents` or the `collection` of an entry. Only a stream may be empty.
   * @throws KvError `TOO_LARGE` above the nodes' limit on a collection.
   */
  setCollection<Ms>(
    key: BytesLike,
    collection: GivenCollection,
    options: AtMostOneExpiry<SetCollectionOptions, Ms> = NONE,
  ): Promise<Version | null> {
    return this.runRequest(() =>
      setCollectionRequest(this.targetOf(key, options), collectionOf(collection).encode()),
    );
  }

  protected async runCommand<T>(build: () => Command, convert: Converter<T>): Promise<T> {
    const command = build();
    const wait = waitArgumentOf(command.name, command.args);
    if (wait !== undefined) return convert(await this.waits.run(command, wait));
    const { timeoutMs } = this.targetOf('', command.options);
    const request = commandRequest(command, timeoutMs);
    if (command.isEmpty) return convert(EMPTY_REPLY);
    const { dispatcher } = this.#longReads;
    dispatcher.beginOperation();
    try {
      const reply = await this.runRequest<Reply | FirstPiece>(() => request);
      if (reply.type !== 'piece') return convert(reply);
      return convert(await completeReply(reply, { ...this.#longReads, command, timeoutMs }));
    } catch (error) {
      if (isExistsError(command, error)) return convert(EMPTY_REPLY);
      throw error;
    } finally {
      dispatcher.endOperation();
    }
  }

  /** For kvcli. Not for applications: it may change between releases. */
  storeLimits(): Promise<StoreLimits> {
    return this.runRequest(limitsRequest);
  }

  /** For kvcli: an entry without its value. */
  getHeader(key: BytesLike, options: ReadOptions = NONE): Promise<AnyEntry | null> {
    return this.#getAny(key, options, readHeader, true);
  }

  /** For kvcli: sets the expiry, or removes it if none is given. Resolves with whether the key had this version. */
  async compareAndExpire(key: Uint8Array, version: Version, options: SetOptions = NONE): Promise<boolean> {
    const expiry = expiryFields(options);
    const commit = {
      conditions: [{ key, if: [version.time, version.node] }],
      operations: [{ key, op: expiry === undefined ? 'persist' : 'expire', ...expiry }],
    };
    const { timeoutMs = this.targetOf(key, options).timeoutMs, signal } = options;
    return (await this.runRequest(() => commitRequest(commit, undefined, { timeoutMs, signal }))) === true;
  }

  /** For kvcli: stores all values in one transaction. */
  setTogether(pairs: readonly Pair[], options: SetOptions): Promise<unknown> {
    return this.runRequest(() => setTogetherRequest(pairs, options, this.timeoutMs));
  }

  /** For kvcli: the entries at one instant. Resolves with null unless the keys of `earlier` are unchanged then. */
  getTogether(
    keys: readonly Uint8Array[],
    earlier: readonly ReadKey[],
    options: OperationOptions,
  ): Promise<(AnyEntry | null)[] | null> {
    return this.runRequest(() => getTogetherRequest({ keys, earlier }, options, this.timeoutMs));
  }

  /** For kvcli: whether each key exists, at one instant. */
  existTogether(keys: readonly Uint8Array[], options: OperationOptions): Promise<boolean[]> {
    return this.runRequest(() => existTogetherRequest(keys, options, this.timeoutMs));
  }

  /** For kvcli: stores a value atomically, or deletes the key for null. Resolves with whether the condition held. */
  writeRevocably(
    key: Uint8Array,
    value: Value | null,
    options: RevocableOptions,
    trace: IdTrace,
  ): Promise<boolean> {
    return this.runRequest(() => revocableRequest(this.targetOf(key, options), value, trace));
  }

  /** For kvcli: a plain write with a bound on its version time. @throws KvError `CONFLICT` if its node cannot keep a bound. */
  setBounded(key: Uint8Array, value: Uint8Array, options: SetOptions, trace: IdTrace): Promise<unknown> {
    return this.runRequest(() => {
      const request = setRequest(key, value, options, this.targetOf(key, options).timeoutMs);
      request.trace = trace;
      return request;
    });
  }

  /** For kvcli: writes the key again unchanged. Resolves with whether the failed write can no longer take effect. */
  async revoke(key: Uint8Array, failed: IdTrace, options: OperationOptions): Promise<boolean> {
    const trace: IdTrace = { retryStampMin: revokingStamp(failed) };
    await this.runRequest(() => revocationRequest(this.targetOf(key, options), trace));
    return trace.id !== undefined && revokes(trace.id, failed);
  }

  #getAny<T>(key: BytesLike, options: ReadOptions, readReply: ReplyReader<T>, noValue: boolean): Promise<T> {
    return this.runRequest(() => {
      const target = this.targetOf(key, options);
      const request = getRequest(target.key, options, readReply, target.timeoutMs);
      request.anyType = true;
      request.noValue = noValue;
      return request;
    });
  }
}
