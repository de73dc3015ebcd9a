/** The client's public API. Its methods only build requests; `dispatcher.ts` routes, retries and completes them. */
import './async-dispose.ts';
import type { BytesLike, GivenList } from '../base/bytes.ts';
import type { EventsReport } from '../base/cluster-event.ts';
import { definite, KvError } from '../base/errors.ts';
import type { TopReport } from '../base/load-report.ts';
import type { CollectionType } from '../collections/collection.ts';
import type { ChangePlan } from '../membership/changes/change-plan.ts';
import {
  effectiveReadQuorum,
  effectiveReplicas,
  effectiveWriteQuorum,
  majority,
} from '../membership/config/cluster-config.ts';
import type { Clock } from '../ports/clock.ts';
import type { DiagnosticChannels } from '../ports/diagnostics.ts';
import type { Network } from '../ports/network.ts';
import type { Random } from '../ports/random.ts';
import type { KeyHasher } from '../ring/hash.ts';
import { SLOT_COUNT } from '../ring/slot.ts';
import type { Version } from '../version/version.ts';
import type { Body } from '../wire/body.ts';
import { Flusher } from '../wire/outbox.ts';
import { EVENTS_RPC, LOG_LEVEL_RPC, OWNERS_RPC, STATUS_RPC, TOP_RPC } from '../wire/requests/admin.ts';
import type { RequestOf } from '../wire/requests/client-rpc.ts';
import { SCAN_RPC } from '../wire/requests/list.ts';
import { SPACE_RPC, SPACE_TIMEOUT_MS, type SpaceReport, type SpaceRequest } from '../wire/requests/space.ts';
import {
  beginBackup,
  beginIncrement,
  type IncrementOutcome,
  type IncrementRequest,
  type RunningBackup,
} from './backup.ts';
import { Batch } from './batch.ts';
import { CollectionMethods } from './collections/collection-methods.ts';
import { traceClientMethods } from './diagnostics/client-methods.ts';
import { Diagnostics } from './diagnostics/diagnostics.ts';
import { Dispatcher } from './dispatcher.ts';
import { ExpiryWarning } from './expiry-warning.ts';
import { type FiniteIterator, withToArray } from './finite-iterator.ts';
import { countKeys, type ListEntry, type Listing, listKeys } from './list.ts';
import { MessagingClient } from './messaging-client.ts';
import type { AtMostOneExpiry } from './options/expiry-types.ts';
import type { CountOptions, ListOptions } from './options/list-options.ts';
import { checkNames } from './options/option-names.ts';
import {
  type ConnectOptions,
  checkAddress,
  flagOf,
  type LogLevelOptions,
  type OperationOptions,
  pageSizeOr,
  quorumOr,
  type ReadOptions,
  type RepairOptions,
  resolveAddresses,
  type ScanOptions,
  type SetOptions,
  signalOf,
  type TransactionOptions,
  type WriteOptions,
} from './options/options.ts';
import {
  type CollectionParts,
  type Parts,
  PartTransfers,
  type ReadPartsOptions,
  type WritePartsOptions,
} from './parts.ts';
import type { Transaction } from './recipes/transaction.ts';
import { Transactions } from './recipes/transaction-loop.ts';
import {
  type ClusterChange,
  clusterChangeRequest,
  type ImaginedJoin,
  planRequest,
} from './requests/cluster-changes.ts';
import {
  isAsyncIterable,
  type KeyValue,
  type KeyValues,
  keyValueOf,
  keyValuesOf,
  requireList,
} from './requests/iterables.ts';
import {
  bodyRequest,
  type Call,
  deleteRequest,
  encodable,
  getRequest,
  keyBytes,
  repairRequest,
  setRequest,
} from './requests/operations.ts';
import { type Entry, readBytes, readEntry, readExpiry, readPresence, readText } from './requests/replies.ts';
import { type RestoreStepOptions, restoreRequest } from './requests/restore-request.ts';
import type { ChosenValue, ValueChoice } from './requests/typed-value.ts';
import {
  type OwnersView,
  type RepairView,
  type RingView,
  ringView,
  type StatusView,
} from './requests/views.ts';
import { RingWatch } from './ring-watch.ts';
import { pageOf, type ScanEntry, type ScanPage, scanBody, scanPages } from './scan.ts';
import { AbortWatch } from './timing/abort-watch.ts';
import { NodePool } from './transport/node-pool.ts';
import type { ReplyReader, Request } from './transport/request.ts';
import { resolveSettings, type Settings } from './transport/settings.ts';
import { openView } from './views/bound-view.ts';
import type { Key } from './views/key-codec.ts';
import type { View, ViewOptions } from './views/view.ts';

/** The client's I/O dependencies. The simulator supplies virtual ones. */
export interface ClientPorts {
  readonly clock: Clock;
  readonly network: Network;
  readonly random: Random;
  /** Must not be shared with another client. */
  readonly hasher: KeyHasher;
  /** Reports a probable mistake of the caller that is not an error. */
  readonly warn?: (message: string) => void;
  /** Where the client publishes its calls, retries, conflicts and connections. */
  readonly channels?: DiagnosticChannels;
}

const NONE = {};
const NO_KEY = new Uint8Array(0);

/**
 * Like `connect`, but on the given ports. It takes no URLs, and whether it uses TLS depends on the network.
 *
 * @throws KvError `BAD_REQUEST` for an invalid address or option; `CONNECT_FAILED` or `TIMEOUT` if no node responds.
 */
export async function openClient(
  ports: ClientPorts,
  addresses: string | readonly string[],
  options: ConnectOptions = NONE,
): Promise<KvClient> {
  const client = new KvClient(ports, resolveAddresses(addresses), resolveSettings(options));
  try {
    await client.learn();
    return client;
  } catch (error) {
    const isJoining = error instanceof KvError && error.code === 'NOT_A_MEMBER';
    if (isJoining && options.allowJoining === true) return client;
    await client.close();
    throw error;
  }
}

/**
 * A connection to a cluster. Any number of operations may run concurrently: they are pipelined, and each is routed to a
 * replica of its key. Keys and values are strings (UTF-8) or bytes. Byte arrays are not copied, so do not modify them
 * until the promise settles. Keys are limited to 8192 bytes, and values to just under 16 MiB.
 *
 * Calls on one key take effect in the order of the calls, even if they are not awaited. No call waits for a transaction, a listing
 * or a call with `waitMs`, and a call that fails with an indeterminate error may still take effect after later ones. Callbacks run
 * in the `AsyncLocalStorage` context of the call that received them.
 *
 * A failed operation rejects with a {@link KvError}. `definite` is true if the operation did not take effect, and
 * `code` gives the cause:
 *
 * - `BAD_REQUEST`, `TOO_LARGE`: invalid arguments.
 * - `TIMEOUT`: no reply within `timeoutMs`. `ABORTED`: the signal fired. `CLOSED`: `close` was called.
 * - `CONNECT_FAILED`: no node is reachable. `CONNECTION_LOST`: the connection closed with the request in flight.
 * - `AUTH_REQUIRED`, `AUTH_FAILED`: no node accepts the login. `PERMISSION_DENIED`: the user may not do this.
 * - `QUORUM_UNAVAILABLE`, `QUORUM_TIMEOUT`, `QUORUM_CONTESTED`, `BUSY` and others: the node's error, after all retries.
 *
 * Reads and atomic operations are retried on other nodes after most failures, plain writes only after definite
 * failures. See the `retries` option.
 */
export class KvClient extends MessagingClient {
  readonly #ports: ClientPorts;
  readonly #settings: Settings;
  readonly #dispatcher: Dispatcher;
  readonly #pool: NodePool;
  readonly #ringWatch: RingWatch;
  readonly #expiryWarning: ExpiryWarning;
  readonly #transactions: Transactions;
  readonly #transfers: PartTransfers;
  /** Running `setMany` batches, which may be blocked on their sources. */
  readonly #batches = new Set<Batch>();
  readonly #aborts = new AbortWatch<Batch>((batch) => batch.onCancelled('ABORTED'));
  #closing: Promise<void> | undefined;

  static {
    traceClientMethods(KvClient.prototype, CollectionMethods.prototype, (kv) => kv.#dispatcher.diagnostics);
  }

  /**
   * Use {@link openClient} or `connect` instead. Until it has fetched the ring, a client sends every request to its
   * seeds.
   */
  constructor(ports: ClientPorts, seeds: readonly string[], settings: Settings) {
    const { clock, network, random, hasher } = ports;
    const { connectTimeoutMs, connectionsPerNode, login, zone } = settings;
    const diagnostics = ports.channels && new Diagnostics(ports.channels, settings);
    const dispatcher = new Dispatcher({ clock, random, hasher, settings, diagnostics });
    const expiryWarning = new ExpiryWarning(ports.warn);
    super(dispatcher, clock, random, settings, expiryWarning);
    this.#expiryWarning = expiryWarning;
    this.#ports = ports;
    this.#settings = settings;
    this.#dispatcher = dispatcher;
    this.#ringWatch = new RingWatch(clock, random, connectTimeoutMs);
    const io = { clock, network, flusher: new Flusher(clock), connectTimeoutMs, login };
    const nodeSettings = { io, random, connectionsPerNode, zone, diagnostics };
    this.#pool = new NodePool(seeds, hasher, nodeSettings, this.#dispatcher);
    this.#dispatcher.attach(this.#pool, this.#ringWatch);
    this.#ringWatch.attach(this.#dispatcher, this.#pool);
    this.watches.attach(this.#pool, this.#ringWatch);
    this.subscriptions.attach(this.#pool, this.#ringWatch);
    this.#transfers = new PartTransfers(dispatcher, clock);
    this.#transactions = new Transactions({
      db: settings.db,
      clock,
      random,
      expiryWarning,
      diagnostics,
      timeouts: dispatcher.timeouts,
      send: (request) => dispatcher.run(request),
      nextPosition: () => dispatcher.order.nextPosition(),
      readQuorum: () => this.#majorityIfNotDefault(),
    });
  }

  /** Fetches the ring, within `connectTimeoutMs`. */
  async learn(): Promise<void> {
    await this.#ringWatch.fetch();
  }

  /**
   * Returns a typed view of the keys that start with `name` and a colon. Its keys are tuples, and its values are JSON by default.
   * The types come from the options, or from type arguments as in `kv.view<Order, [string, number]>('order')`.
   *
   * `const orders = kv.view('order', { key: [String, Number], value: z.object({ seats: z.int() }) })`
   *
   * @throws KvError `BAD_REQUEST` for an invalid option, or a name that contains a colon.
   */
  view<Value = unknown, K extends Key = Key>(
    name: string,
    options?: ViewOptions<Value, K> & { readonly value?: undefined },
  ): View<Value, K>;
  /** Returns a typed view whose schema checks the values. Writes take the schema's input type, and reads return its output. */
  view<Value, K extends Key = Key, Input = Value>(
    name: string,
    options: ViewOptions<Value, K, Input>,
  ): View<Value, K, Input>;
  view(name: string, options: ViewOptions = NONE): View {
    return openView(this, this.#dispatcher.order, name, options);
  }

  /**
   * Reads a value as text; null if the key is absent. Invalid UTF-8 becomes U+FFFD, so use {@link getBuffer} for binary
   * data.
   */
  get(key: BytesLike, options: ReadOptions = NONE): Promise<string | null> {
    return this.#get(key, options, readText, false);
  }

  /** Reads a value as bytes; null if the key is absent. The caller owns the returned array. */
  getBuffer(key: BytesLike, options: ReadOptions = NONE): Promise<Uint8Array | null> {
    return this.#get(key, options, readBytes, false);
  }

  /** Reads a value with its version and expiry; null if the key is absent. */
  getEntry(key: BytesLike, options: ReadOptions = NONE): Promise<Entry | null> {
    return this.#get(key, options, readEntry, false);
  }

  /** Checks whether the key exists, without sending its value to the client. */
  exists(key: BytesLike, options: ReadOptions = NONE): Promise<boolean> {
    return this.#get(key, options, readPresence, true);
  }

  /**
   * The remaining time to live in ms: null if the key is absent, `Infinity` if it does not expire. Computed with the
   * client's clock, and never negative.
   */
  async ttl(key: BytesLike, options: ReadOptions = NONE): Promise<number | null> {
    const expiryMs = await this.#get(key, options, readExpiry, true);
    if (expiryMs === null) return null;
    return expiryMs === 0 ? Number.POSITIVE_INFINITY : Math.max(0, expiryMs - this.#ports.clock.wallMs());
  }

  /**
   * Stores a value, replacing any previous value and expiry. Resolves with the new version once W replicas have logged
   * it.
   */
  set<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<SetOptions, Ms> = NONE,
  ): Promise<Version> {
    this.#expiryWarning.check(options);
    return this.#run(() => setRequest(key, value, options, this.timeoutMs));
  }

  /**
   * Deletes a key. Resolves with whether it existed: of several concurrent callers, exactly one gets true.
   * With the option `w`, or if the cluster's W is below a majority, it is a plain write instead. That saves a round trip
   * and an fsync, but concurrent callers may all get true.
   */
  delete(key: BytesLike, options: WriteOptions = NONE): Promise<boolean> {
    return this.#run(() => deleteRequest(key, options, this.timeoutMs));
  }

  /**
   * Reads many keys as text, in the order of `keys`, with null for absent keys. Each key is a separate pipelined read,
   * so the result is not a snapshot and can show half of a transaction; for a snapshot, read in a {@link transaction}.
   * `timeoutMs` applies to each key.
   *
   * @throws KvBatchError if any read failed, after all have completed.
   */
  getMany<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options: ReadOptions = NONE,
  ): Promise<(string | null)[]> {
    return this.#getMany(keys, options, readText);
  }

  /** Like {@link getMany}, but returns bytes. */
  getManyBuffers<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options: ReadOptions = NONE,
  ): Promise<(Uint8Array | null)[]> {
    return this.#getMany(keys, options, readBytes);
  }

  /**
   * Stores many entries with the same options and resolves with their number. Each key is a separate pipelined write,
   * **atomic per key only**: if some fail, the others stay written. A key that occurs twice ends up with its last
   * value.
   *
   * The source may be an object, a Map, an array, a generator or an async iterable of any length. It is consumed with
   * backpressure.
   *
   * @throws KvBatchError if any write failed, after all started writes have completed. It lists the failed keys
   *   (`failures`) and counts the others (`succeeded`). After 1000 failures, an abort or a close, the rest of the
   *   source is not read.
   */
  async setMany<Ms>(entries: KeyValues, options: AtMostOneExpiry<SetOptions, Ms> = NONE): Promise<number> {
    this.#expiryWarning.check(options);
    const batch = new Batch(this.#dispatcher, this.#settings.inFlightMax);
    const toRequest = (entry: KeyValue) => {
      const [key, value] = keyValueOf(entry);
      return setRequest(key, value, options, this.timeoutMs);
    };
    // Each key reports other invalid options, in a KvBatchError.
    if (options === null) checkNames(options, 'set');
    const signal = signalOf(options);
    if (signal !== undefined) this.#aborts.add(signal, batch);
    this.#batches.add(batch);
    try {
      const running = batch.run(keyValuesOf(entries), toRequest, (entry) =>
        Array.isArray(entry) ? keyOrNone(entry[0]) : NO_KEY,
      );
      if (signal?.aborted === true) batch.onCancelled('ABORTED');
      return await running;
    } finally {
      this.#batches.delete(batch);
      if (signal !== undefined) this.#aborts.remove(signal, batch);
    }
  }

  /**
   * Runs `callback` as a strictly serializable transaction on any keys, and resolves with its result. Its writes are
   * committed together, and only if nothing that it read has changed. Otherwise it runs again, so it must have no side
   * effects. An error that it throws is passed on once its reads have proved consistent, and nothing is written.
   *
   * `await kv.transaction(async (tx) => tx.set('copy', (await tx.get('original')) ?? ''))`
   *
   * @throws KvError `CONFLICT` if all `attempts` conflicted; `TIMEOUT`; `TOO_LARGE` above 4096 keys or 16 MiB. If the error
   *   is not `definite`, all writes or none have taken effect, and the commit was not sent again.
   */
  transaction<T>(
    callback: (tx: Transaction) => T | Promise<T>,
    options: TransactionOptions = NONE,
  ): Promise<T> {
    return this.#transactions.run(callback, options);
  }

  /**
   * Iterates over all keys, or those with a prefix, in no particular order. A key that exists throughout the
   * scan is returned at least once. A key written during the scan may or may not be returned.
   *
   * `for await (const { keyText, value } of kv.scan({ prefix: 'user:', values: true })) …`
   */
  scan<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ScanOptions & ValueChoice<Values, AnyType>,
  ): FiniteIterator<ScanEntry & ChosenValue<Values, AnyType>>;
  scan<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ScanOptions & ValueChoice<Values, AnyType>,
  ): FiniteIterator<ScanEntry>;
  scan(options: ScanOptions = NONE): FiniteIterator<ScanEntry> {
    const fetchPage = (cursor: Uint8Array | undefined) =>
      this.tracePage('scan', undefined, () => this.#scanPage(options, cursor));
    return withToArray(scanPages(fetchPage, options));
  }

  /**
   * Iterates over the keys with a prefix or in a range, in byte order, at a cost that follows the result. A key that exists
   * throughout is returned exactly once. A listing is no snapshot.
   *
   * `await kv.list({ prefix: 'job:', reverse: true, limit: 10 }).toArray()`
   */
  list<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ListOptions & ValueChoice<Values, AnyType>,
  ): Listing<ListEntry & ChosenValue<Values, AnyType>>;
  list<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ListOptions & ValueChoice<Values, AnyType>,
  ): Listing;
  list(options: ListOptions = NONE): Listing {
    return listKeys(
      (call) => this.tracePage('list', undefined, () => this.#run(() => this.#bodyRequest(call, options))),
      options,
    );
  }

  /** Counts the keys that {@link list} would return, in time proportional to their number. */
  count(options: CountOptions = NONE): Promise<number> {
    return countKeys((call) => this.#run(() => this.#bodyRequest(call, options)), options);
  }

  /** Fetches the cluster configuration and the live members from any node, and updates the client's routing. */
  async ring(options: OperationOptions = NONE): Promise<RingView> {
    checkNames(options, 'ask');
    const view = ringView(await this.#ringWatch.fetch(options));
    return { ...view, members: view.members.map((member) => this.#pool.locate(member)) };
  }

  /** Fetches the status of the node with this name or address; by default, of any node. */
  status(node?: string, options: OperationOptions = NONE): Promise<StatusView> {
    return this.#run(() => {
      checkNames(options, 'ask');
      const request = this.#bodyRequest({ rpc: STATUS_RPC, body: {} }, options);
      if (node !== undefined) request.pinned = this.#nodeOf(node);
      return request;
    });
  }

  /**
   * Runs anti-entropy now between a node, given by name or address, and its live peers, for all its slots or for one.
   * The node's `status` shows the progress under `antiEntropy.repair`.
   *
   * @throws KvError `BUSY` if a repair is already running on the node; `BAD_REQUEST` for an invalid slot.
   */
  repair(node: string, options: RepairOptions = NONE): Promise<RepairView> {
    return this.#run(() => {
      const request = repairRequest(options);
      request.pinned = this.#nodeOf(node);
      return request;
    });
  }

  /**
   * Returns the log level (`debug`, `info`, `warn` or `error`) of a node, given by name or address. The `level` option
   * sets it first, until the node restarts.
   *
   * @throws KvError `BAD_REQUEST` for an unknown level.
   */
  logLevel(node: string, options: LogLevelOptions = NONE): Promise<string> {
    return this.#run(() => {
      checkNames(options, 'logLevel');
      const body = encodable({ level: options.level });
      const request = this.#bodyRequest({ rpc: LOG_LEVEL_RPC, body, result: ({ level }) => level }, options);
      request.pinned = this.#nodeOf(node);
      return request;
    });
  }

  /**
   * Requests a cluster change: removes or replaces a member, changes a weight, a zone, N, R or W, or
   * controls rebalancing. Resolves with the epoch of the configuration that commits the change. Data moves afterwards,
   * and `status` shows the progress under `move`.
   *
   * @throws KvError `BAD_REQUEST` or `QUORUM_UNAVAILABLE` if the change is not possible. The message gives the reason.
   */
  changeCluster(change: ClusterChange, options: OperationOptions = NONE): Promise<number> {
    return this.#run(() => clusterChangeRequest(change, options));
  }

  /**
   * A dry run of {@link changeCluster}: reports the data that would move between members, or rejects with the same
   * error.
   */
  planChange(change: ClusterChange | ImaginedJoin, options: OperationOptions = NONE): Promise<ChangePlan> {
    return this.#run(() => planRequest(change, options));
  }

  /** The report of `kvcli top --by`, gathered by this node. Not for applications: it may change between releases. */
  top(node: string, body: RequestOf<typeof TOP_RPC>, options: OperationOptions = NONE): Promise<TopReport> {
    return this.#run(() => {
      checkNames(options, 'ask');
      const request = this.#bodyRequest({ rpc: TOP_RPC, body }, options);
      request.pinned = this.#nodeOf(node);
      return request;
    });
  }

  /** The report of `kvcli events`, gathered by this node. Not for applications: it may change between releases. */
  events(
    node: string,
    body: RequestOf<typeof EVENTS_RPC>,
    options: OperationOptions = NONE,
  ): Promise<EventsReport> {
    return this.#run(() => {
      checkNames(options, 'ask');
      const request = this.#bodyRequest({ rpc: EVENTS_RPC, body }, options);
      request.pinned = this.#nodeOf(node);
      return request;
    });
  }

  /** The report of `kvcli du`, through this node or any. Not for applications: it may change between releases. */
  space(
    node: string | undefined,
    body: SpaceRequest,
    options: OperationOptions = NONE,
  ): Promise<SpaceReport> {
    return this.#run(() => {
      const request = bodyRequest({ rpc: SPACE_RPC, body }, options, SPACE_TIMEOUT_MS);
      if (node !== undefined) request.pinned = this.#nodeOf(node);
      return request;
    });
  }

  /** One step of `kvcli restore`. Not for applications: the steps may change between releases. */
  restoreStep(body: Body, options: RestoreStepOptions = NONE): Promise<Body> {
    return this.#run(() => restoreRequest(body, options));
  }

  /** For kvcli: whether the cluster's R and W are at least a majority, which a transaction always needs. */
  usesMajorities(): boolean {
    const { config } = this.#pool;
    if (config === undefined) return true;
    const quorum = Math.min(effectiveReadQuorum(config), effectiveWriteQuorum(config));
    return quorum >= majority(effectiveReplicas(config));
  }

  /** Sends all new operations to one node, or routes them again. For kvcli, not for applications: it may change between releases. */
  pinTo(node: string | undefined): void {
    this.#dispatcher.pinned = node === undefined ? undefined : this.#nodeOf(node);
  }

  /** Begins a `kvcli backup`. Not for applications: it may change between releases. */
  beginBackup(follower?: string): Promise<RunningBackup> {
    return beginBackup(this.#dispatcher, follower);
  }

  /** Continues a `kvcli backup --follow`. Not for applications: it may change between releases. */
  beginIncrement(request: IncrementRequest): Promise<IncrementOutcome> {
    return beginIncrement(this.#dispatcher, request);
  }

  /**
   * Opens one version of a collection of any size; undefined if the key is absent. The caller must close it. `timeoutMs`
   * applies to each request. For kvcli. Not for applications: it may change between releases.
   */
  readParts(key: BytesLike, options: ReadPartsOptions = NONE): Promise<CollectionParts | undefined> {
    return this.#transfers.read(key, options);
  }

  /**
   * Like `setCollection`, for any size. The parts must be sorted, section after section. `timeoutMs` applies to each
   * request. For kvcli. Not for applications: it may change between releases.
   */
  writeParts(
    key: BytesLike,
    type: CollectionType,
    parts: Parts,
    options: WritePartsOptions = NONE,
  ): Promise<Version | null> {
    return this.#transfers.write(key, type, parts, options);
  }

  /** Returns the replicas of a key in preference order. */
  owners(key: BytesLike, options: OperationOptions = NONE): Promise<OwnersView> {
    return this.#run(() => {
      checkNames(options, 'ask');
      return this.#bodyRequest(
        {
          rpc: OWNERS_RPC,
          key: keyBytes(key),
          body: {},
          result: (view) =>
            view.slot < SLOT_COUNT
              ? { ...view, owners: view.owners.map((owner) => this.#pool.locate(owner)) }
              : undefined,
        },
        options,
      );
    });
  }

  /**
   * Ends all watches, waits and renewals, rejects new operations with `CLOSED`, waits for pending operations to complete or time out, and
   * closes all connections. Idempotent; never rejects.
   */
  close(): Promise<void> {
    this.stopRenewals();
    for (const batch of this.#batches) batch.onCancelled('CLOSED');
    this.#transfers.close();
    this.watches.close();
    this.subscriptions.close();
    this.#closing ??= Promise.all([
      this.waits.close(),
      new Promise<void>((resolve) => this.#dispatcher.drain(resolve)),
    ]).then(() => {
      this.#dispatcher.stop();
      this.#pool.close(definite('CLOSED', 'the client is closed'));
    });
    return this.#closing;
  }

  /** Closes the client at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  protected override tracePage<T>(
    method: string,
    key: BytesLike | undefined,
    fetch: () => Promise<T>,
  ): Promise<T> {
    return this.#dispatcher.diagnostics?.trace(method, key, fetch) ?? fetch();
  }

  #get<T>(key: BytesLike, options: ReadOptions, readReply: ReplyReader<T>, noValue: boolean): Promise<T> {
    try {
      const request = getRequest(key, options, readReply, this.timeoutMs);
      request.noValue = noValue;
      return this.#dispatcher.run(request) as Promise<T>;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #getMany<T>(
    keys: Iterable<BytesLike>,
    options: ReadOptions,
    readReply: ReplyReader<T>,
  ): Promise<T[]> {
    const results: T[] = [];
    const batch = new Batch(this.#dispatcher, this.#settings.inFlightMax, (index, result) => {
      results[index] = result as T;
    });
    const toRequest = (key: BytesLike) => getRequest(key, options, readReply, this.timeoutMs);
    await batch.run(isAsyncIterable(keys) ? keys : requireList(keys, 'keys'), toRequest, keyOrNone);
    return results;
  }

  async #scanPage(options: ScanOptions, cursor: Uint8Array | undefined): Promise<ScanPage> {
    checkNames(options, 'scan');
    const values = flagOf(options.values, 'values') === true;
    const body = scanBody({
      prefix: options.prefix === undefined ? undefined : keyBytes(options.prefix),
      cursor,
      limit: pageSizeOr(options.pageSize),
      values,
      r: quorumOr(options.r, 'r'),
      allDatabases: flagOf(options.allDatabases, 'allDatabases'),
    });
    return this.#run(() =>
      this.#bodyRequest({ rpc: SCAN_RPC, body, result: (reply) => pageOf(reply, values) }, options),
    );
  }

  #bodyRequest<Q, R>(call: Call<Q, R>, options: OperationOptions): Request {
    return bodyRequest(call, options, this.timeoutMs);
  }

  /** A majority of a key's replicas, if the cluster's default R is smaller. */
  #majorityIfNotDefault(): number | undefined {
    const { config } = this.#pool;
    if (config === undefined) return undefined;
    const quorum = majority(effectiveReplicas(config));
    return effectiveReadQuorum(config) < quorum ? quorum : undefined;
  }

  #nodeOf(nameOrAddress: string) {
    const isMember = this.#pool.config?.members.some((member) => member.name === nameOrAddress);
    if (!isMember) checkAddress(nameOrAddress);
    return this.#pool.nodeOf(nameOrAddress);
  }

  /** Builds and runs a request, turning validation errors into rejections. `T` is the result type of its reader. */
  #run<T>(make: () => Request): Promise<T> {
    try {
      return this.#dispatcher.run(make()) as Promise<T>;
    } catch (error) {
      return Promise.reject(error as KvError);
    }
  }
}

/** The key to report in a failure; empty if the key is invalid. */
function keyOrNone(key: BytesLike): Uint8Array {
  try {
    return keyBytes(key);
  } catch {
    return NO_KEY;
  }
}
