/**
 * One caller's access to the store, with its default quorums and timeout. Every method validates the key and checks
 * the caller's access first.
 *
 * `get` and `put` are the hot path: they respond through callbacks, and in database 0 allocate nothing. The other data methods return
 * promises, and take the request's context (`call-context.ts`).
 */

import { copyBytes, latin1, latin1Bytes } from '../base/bytes.ts';
import { databaseOf, storedKey, storedLengthProblem } from '../base/databases.ts';
import { type DeletedKeys, oneDeletedKey } from '../base/deleted-keys.ts';
import { assert, definite, type KvError, overloadedError } from '../base/errors.ts';
import { FROM_FRAME, FROM_NODE, FROM_REDIS, type Origin } from '../base/origin.ts';
import { requireMembership } from '../membership/availability.ts';
import { majority, quorumOf } from '../membership/config/cluster-config.ts';
import type { DeleteWatch } from '../monitoring/events/delete-watch.ts';
import type { FoundKey } from '../ops/key-view.ts';
import { encodedBytesMax } from '../ops/sequence.ts';
import { accessOf, type Operation, type ResultOf } from '../ops/table.ts';
import type { Coordinator } from '../replication/coordinator.ts';
import { READ_BYTES_MAX } from '../replication/groups/limits.ts';
import type { Responder } from '../replication/peer.ts';
import { PromiseResponder } from '../replication/promise-responder.ts';
import type { KeyRef } from '../ring/key-ref.ts';
import { slotOf } from '../ring/slot.ts';
import type { MemoryAccount } from '../scheduling/memory/account.ts';
import { type Payer, RequestTerms } from '../scheduling/request-terms.ts';
import { ResultMemory } from '../scheduling/result-memory.ts';
import type { Claims } from '../transactions/contention/claims.ts';
import type { Lister } from '../transactions/listings/listing.ts';
import type { TransactionOutcome, TransactionRequest } from '../transactions/request.ts';
import type { SnapshotOptions } from '../transactions/snapshot.ts';
import type { Transactions } from '../transactions/transactions.ts';
import type { Version } from '../version/version.ts';
import type { Body } from '../wire/body.ts';
import type { OWNERS_RPC } from '../wire/requests/admin.ts';
import type { ReplyOf } from '../wire/requests/client-rpc.ts';
import type { ClientLabel } from './access/client-label.ts';
import { labelOf } from './access/client-label.ts';
import { hostOf } from './access/denial-log.ts';
import { READ, WRITE } from './access/key-access.ts';
import { KeyChecks } from './access/key-checks.ts';
import * as permissions from './access/permission.ts';
import type { Caller } from './access/principal.ts';
import type { CallContext, CallResponder, ExecuteOptions } from './call-context.ts';
import type { DatabaseKeyCounts, KeyCount, KeyCounts } from './cluster/key-counts.ts';
import type { MemberLookup } from './cluster/member-lookup.ts';
import { type ClusterBackend, ClusterSession } from './cluster-session.ts';
import { putAtomically } from './execution/atomic-put.ts';
import { hasDeleted, mayDelete } from './execution/delete-results.ts';
import { isUnreadable, mayDeleteExactly } from './execution/exact-delete.ts';
import { type Executed, type Execution, pathOf } from './execution/executor.ts';
import type { Forwarding } from './execution/forwarding.ts';
import type { WriteOrder } from './execution/write-order.ts';
import { FaultBoundary } from './fault-boundary.ts';
import { Group, type GroupedCommand } from './groups/group.ts';
import {
  atLeastMajority,
  type KeyObserver,
  observedOperation,
  observedResponder,
  observedTransaction,
} from './observer/observed.ts';
import type { ProgramNode } from './program-node.ts';
import { type Guard, OpenWrites, type ResponderGuards } from './responder-guards.ts';
import { TransferSteps } from './transfers/transfer-steps.ts';
import type { WaiterBarriers } from './waiter-barriers.ts';
import { WaiterGate } from './waiter-gate.ts';

export type { Responder } from '../replication/peer.ts';
export { PromiseResponder };

export interface Backend extends ClusterBackend {
  readonly forwarding: Forwarding;
  readonly transactions: Pick<
    Transactions,
    'run' | 'readTogether' | 'claims' | 'limits' | 'longQueue' | 'newPrecedence' | 'counters'
  >;
  readonly memberLookup: Pick<MemberLookup, 'owners'>;
  readonly barriers: WaiterBarriers;
  /** Lists keys for one transaction of the session. */
  readonly listerOf: (session: ClusterSession & { requireDatabase(database: number): void }) => Lister;
  readonly keyCounts: Pick<KeyCounts, 'count' | 'countDatabases'>;
  readonly deletes: Pick<DeleteWatch, 'add'>;
  readonly guards: ResponderGuards;
  readonly programNode: ProgramNode;
}

/** The version of a plain write, and whether the accepting replicas held a value before. */
export interface Written extends Version {
  readonly existed: boolean;
}

export class ServiceSession extends ClusterSession {
  readonly origin: Origin;
  readonly forwarded: Caller['forwarded'];
  /** Monotonic. */
  readonly openedMs: number;
  /** The name that the client has given itself; empty if none. */
  clientName = '';
  /** Receives what the caller's responders and watch sinks throw. */
  readonly faults: FaultBoundary;
  /** The defaults of the methods that return promises; 0 leaves the choice to the cluster. */
  r = 0;
  w = 0;
  timeoutMs = 0;
  /** The selected database, which a context has by default. Watched keys, hot keys and the slow log always have stored keys. */
  database = 0;
  /** The default terms of the caller's requests. Its gateway adds the connection's account, and the protocol's kind of timeout. */
  terms: Payer;
  /** For a caller that has several writes to a key in flight. */
  writeOrder: WriteOrder | undefined;
  /** For a caller that caches keys. Its reads and writes then use at least a majority. */
  observer: KeyObserver | undefined;
  readonly gate: WaiterGate;
  readonly checks: KeyChecks;
  readonly #backend: Backend;
  readonly #coordinator: Coordinator;
  readonly #claims: Claims;
  readonly #openWrites = new OpenWrites();
  /** The reply to a plain write has its version and whether the key existed, except in the Redis protocol. */
  readonly #wantsVersions: boolean;

  constructor(backend: Backend, caller: Caller, faults = new FaultBoundary(backend.log, caller.address)) {
    super(backend, caller);
    this.faults = faults;
    this.origin = caller.forwarded === undefined ? caller.origin : FROM_NODE;
    this.forwarded = caller.forwarded;
    this.openedMs = backend.executor.clock.monotonicMs();
    this.#backend = backend;
    this.#coordinator = backend.executor.coordinator;
    // Only the native gateway starts requests that have not passed the admission line.
    const stage = this.origin === FROM_FRAME ? 'new' : 'admitted';
    this.terms = new RequestTerms(this.origin, this.#coordinator.memory.nodeAccount, 'chosen', stage);
    this.#claims = backend.transactions.claims;
    this.gate = new WaiterGate(backend.barriers, backend.executor.clock);
    this.checks = new KeyChecks(this.access, this.checksCommands);
    this.#wantsVersions = caller.origin !== FROM_REDIS;
  }

  get account(): MemoryAccount {
    return this.terms.account;
  }

  label(): ClientLabel {
    return labelOf(this.access, this.clientName);
  }

  /** What this caller's programs need of the node. */
  get programNode(): ProgramNode {
    return this.#backend.programNode;
  }

  /** Whether its R, or else the cluster's, is exactly a majority. */
  get readsMajority(): boolean {
    return this.#readSurplus() === 0;
  }

  /** Whether that R is below a majority. */
  get readsMinority(): boolean {
    return this.#readSurplus() < 0;
  }

  #readSurplus(): number {
    const { placement } = this.#coordinator;
    const replicas = placement.owners(0).length;
    return (this.r || quorumOf(placement.readQuorum, replicas)) - majority(replicas);
  }

  /** The session's timeout, or else the cluster's default. */
  get effectiveTimeoutMs(): number {
    return this.timeoutMs || this.#coordinator.roundTrips.requestTimeoutMs;
  }

  /** The context of a request that begins now. */
  context({ database = this.database, terms = this.terms }: Partial<CallContext> = {}): CallContext {
    return { database, terms };
  }

  /** Reads a key's record. The key is copied. */
  get(given: KeyRef, r: number, timeoutMs: number, unguarded: CallResponder, token: number): void {
    const responder = this.#backend.guards.guard(unguarded, this.faults);
    const key = this.#storedRef(given, unguarded.database ?? this.database);
    const problem = this.checks.problemWith(permissions.GET, READ, key.bytes, key.start, key.length);
    if (problem !== undefined) return responder.onError(token, problem.code, problem.message, true);
    const quorum = this.observer === undefined ? r : this.#observe(responder, key, r, 'readQuorum');
    if (this.gate.holdsRead(key)) this.#getLater(key.copy(), quorum, timeoutMs, responder, token);
    else this.#coordinator.get(key, quorum, timeoutMs, responder, token);
  }

  #getLater(key: KeyRef, r: number, timeoutMs: number, responder: Responder, token: number): void {
    const start = () => this.#coordinator.get(key, r, timeoutMs, responder, token);
    void this.gate.beforeRead(key, timeoutMs).then(start);
  }

  /** Lets the observer see the result of a plain read or write. @returns the quorum to use. */
  #observe(guard: Guard, key: KeyRef, quorum: number, kind: 'readQuorum' | 'writeQuorum'): number {
    guard.responder = observedResponder(this.observer!, key, guard.responder!);
    return atLeastMajority(quorum, kind, this.#coordinator.placement);
  }

  /**
   * A plain write of `value[start, start + length)`; `value` undefined deletes the key. Key and value are copied.
   * @param expiryMs milliseconds since 1970, 0 for none.
   */
  put(
    given: KeyRef,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    givenW: number,
    timeoutMs: number,
    unguarded: CallResponder,
    token: number,
    timeMax = 0,
  ): void {
    const responder = this.#backend.guards.guard(unguarded, this.faults);
    const key = this.#storedRef(given, unguarded.database ?? this.database);
    const w = this.observer === undefined ? givenW : this.#observe(responder, key, givenW, 'writeQuorum');
    const permission = value === undefined ? permissions.DEL : permissions.SET;
    this.#openWrites.add(responder, key);
    if (value === undefined) this.#countAsDelete(responder, key);
    const problem = this.checks.problemWith(permission, WRITE, key.bytes, key.start, key.length);
    if (problem !== undefined) responder.onError(token, problem.code, problem.message, true);
    else if (!this.#claims.holdsWrite(key, length) && !this.gate.holdsWrite(key))
      this.#put(key, value, start, length, expiryMs, w, timeoutMs, responder, token, timeMax);
    else
      this.#putLater(
        key.copy(),
        value?.subarray(start, start + length),
        expiryMs,
        w,
        timeoutMs,
        responder,
        token,
        timeMax,
      );
  }

  #putLater(
    key: KeyRef,
    value: Uint8Array | undefined,
    expiryMs: number,
    w: number,
    timeoutMs: number,
    responder: Guard,
    token: number,
    timeMax: number,
  ): void {
    const copy = value && copyBytes(value);
    const length = copy?.length ?? 0;
    const { clock } = this.#backend.executor;
    const sinceMs = clock.monotonicMs();
    const put = (): void => {
      responder.heldMs = Math.round(clock.monotonicMs() - sinceMs);
      this.#put(key, copy, 0, length, expiryMs, w, timeoutMs, responder, token, timeMax);
    };
    const fail = (error: KvError) => responder.onError(token, error.code, error.message, true);
    void this.gate.put(key, timeoutMs, async () => {
      if (!this.#claims.holdsWrite(key, length)) return put();
      await this.#claims.released(key, length, timeoutMs, responder.terms).then(put, fail);
    });
  }

  #put(
    key: KeyRef,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    w: number,
    timeoutMs: number,
    responder: Guard,
    token: number,
    timeMax: number,
  ): void {
    const wantsVersion = this.#wantsVersions || this.observer?.wantsOwnVersions === true;
    // An atomic delete of an absent key writes nothing, and so would have no version of its own. Forwarding would drop a bound.
    if (
      w !== 0 ||
      timeMax !== 0 ||
      value === undefined ||
      !this.#coordinator.prefersAtomicWrite(key, wantsVersion)
    )
      return this.#coordinator.put(
        key,
        value,
        start,
        length,
        expiryMs,
        w,
        timeoutMs,
        responder,
        token,
        timeMax,
      );
    const execution = { terms: responder.terms, timeoutMs, wantsVersion, reservesNothing: true };
    const write = { key, value: value.subarray(start, start + length), expiryMs, execution };
    putAtomically(this.#backend.forwarding, this.#backend.executor, write, responder, token);
  }

  /** {@link put} as a promise. */
  write(
    key: Uint8Array,
    value: Uint8Array | undefined,
    expiryMs = 0,
    context = this.context(),
  ): Promise<Written> {
    return new Promise((resolve, reject) => {
      const responder = Object.assign(new PromiseResponder(context.terms, reject), context);
      responder.onWritten = (_token, time, node, existed) => resolve({ time, node, existed });
      this.put(
        this.#backend.executor.keyRef(key),
        value,
        0,
        value?.length ?? 0,
        expiryMs,
        this.w,
        this.timeoutMs,
        responder,
        0,
      );
    });
  }

  /**
   * Deletes a key. Of concurrent deletes, exactly one reports that it existed, unless they must be plain writes (`exact-delete.ts`).
   * An exact one has no version of its own, because it may share its record with other operations. The key is copied.
   */
  delete(given: KeyRef, w: number, timeoutMs: number, unguarded: CallResponder, token: number): void {
    if (!mayDeleteExactly(w, this.#coordinator.placement))
      return this.put(given, undefined, 0, 0, 0, w, timeoutMs, unguarded, token);
    assert(this.observer === undefined, 'a caller that caches keys executes its deletes as operations');
    const responder = this.#backend.guards.guard(unguarded, this.faults);
    const key = this.#storedRef(given, unguarded.database ?? this.database).copy();
    const problem = this.checks.problemWith(permissions.DEL, WRITE, key.bytes, key.start, key.length);
    if (problem !== undefined) return responder.onError(token, problem.code, problem.message, true);
    this.#countAsDelete(responder, key);
    const { clock } = this.#backend.executor;
    const startMs = clock.monotonicMs();
    const execution = {
      terms: responder.terms,
      timeoutMs,
      reservesNothing: true,
      countsAs: 'delete',
    } as const;
    const elapsedMs = () => Math.round(clock.monotonicMs() - startMs);
    const onDone = ({ result }: Executed): void => {
      responder.onElapsed(elapsedMs(), 'delete', key);
      responder.onWritten(token, 0, 0, result.done === true);
    };
    const onFailed = (error: KvError): void => {
      responder.heldMs = elapsedMs();
      if (isUnreadable(error)) return this.#put(key, undefined, 0, 0, 0, 0, timeoutMs, responder, token, 0);
      responder.onElapsed(0, 'delete', key);
      responder.onError(token, error.code, error.message, error.definite);
    };
    const start = () => this.#dispatch(key.key(), { op: 'delete' }, 0, execution).then(onDone, onFailed);
    // A plain write may take its version a round later, as while a replica is down.
    const written = this.#openWrites.endOf(key);
    this.gate.delete(key, timeoutMs, () => written?.then(start) ?? start());
  }

  /** Counts the keys that one request has deleted, for the event history. @param elapsedMs since the request began. */
  onDeleted(deleted: DeletedKeys, elapsedMs = 0): void {
    const { user, address, name } = this.label();
    this.#backend.deletes.add({ user, host: hostOf(address), address, name }, deleted, elapsedMs);
  }

  #countAsDelete(guard: Guard, key: KeyRef): void {
    const deleted = oneDeletedKey(key.id());
    guard.onReplaced = () => this.onDeleted(deleted);
  }

  #countDelete(name: string, operation: Operation, executing: Promise<Executed<unknown>>): void {
    executing.then(
      ({ result }) => hasDeleted(operation, result) && this.onDeleted(oneDeletedKey(name)),
      () => {}, // The caller gets the error.
    );
  }

  /** {@link delete} as a promise. @returns whether the key existed. */
  remove(key: Uint8Array, context = this.context()): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const responder = Object.assign(new PromiseResponder(context.terms, reject), context);
      responder.onWritten = (_token, _time, _node, existed) => resolve(existed);
      this.delete(this.#backend.executor.keyRef(key), this.w, this.timeoutMs, responder, 0);
    });
  }

  /** Whether the cluster's feature level and the quorums allow groups. */
  get canGroup(): boolean {
    return this.#coordinator.groups.allows(this.r, this.w);
  }

  /** For commands that must take effect in order. */
  newGroup(): Group {
    return new Group({
      groups: this.#coordinator.groups,
      executor: this.#backend.executor,
      faults: this.faults,
      observer: () => this.observer,
      admit: (command, key, valueBytes, responder) => this.#admitToGroup(command, key, valueBytes, responder),
      countDelete: (name, operation, executing) => this.#countDelete(name, operation, executing),
      receiverOf: (responder, key, isDelete) => {
        const guard = this.#backend.guards.guard(responder, this.faults);
        if (isDelete === true) this.#countAsDelete(guard, key);
        if (this.observer !== undefined) guard.responder = observedResponder(this.observer, key, responder);
        return guard;
      },
    });
  }

  /** A group waits for nothing, so it takes no command that {@link get}, {@link put} or {@link delete} would hold back. */
  #admitToGroup(
    command: GroupedCommand,
    given: KeyRef,
    valueBytes: number,
    { database }: Pick<CallResponder, 'database'>,
  ): KeyRef | undefined {
    // An observer needs the version of a delete.
    if (!this.canGroup || (command === 'delete' && this.observer !== undefined)) return undefined;
    const key = this.#storedRef(given, database ?? this.database);
    if (typeof command !== 'string') return this.#admitsOperation(key, command, valueBytes) ? key : undefined;
    const isRead = command === 'get';
    const permission = isRead ? permissions.GET : command === 'set' ? permissions.SET : permissions.DEL;
    if (
      this.checks.problemWith(permission, isRead ? READ : WRITE, key.bytes, key.start, key.length) !==
      undefined
    )
      return undefined;
    const mustWait = isRead
      ? this.gate.holdsRead(key)
      : this.gate.holdsWrite(key) ||
        this.#claims.holdsWrite(key, valueBytes) ||
        this.#coordinator.prefersAtomicWrite(key, false);
    return mustWait ? undefined : key;
  }

  #admitsOperation(key: KeyRef, operation: Operation, bytes: number): boolean {
    if (this.checks.operationProblem(key.key(), operation) !== undefined) return false;
    if (accessOf(operation) === 'read') return !this.gate.holdsRead(key);
    return !this.gate.holdsWrite(key) && !this.#claims.holdsWrite(key, bytes, operation.op === 'renew');
  }

  /** Executes an operation of the table. The key is copied; the operation must not change afterwards. */
  execute<O extends Operation>(
    given: Uint8Array,
    operation: O,
    options: ExecuteOptions = {},
  ): Promise<Executed<ResultOf<O>>> {
    const key = storedKey(options.context?.database ?? this.database, given);
    const problem = this.checks.operationProblem(key, operation);
    if (problem !== undefined) return Promise.reject(problem);
    const executing =
      this.observer === undefined
        ? this.#execute(key, operation, options)
        : this.#executeObserved(key, operation, options);
    if (mayDelete(operation)) this.#countDelete(latin1(key), operation, executing);
    return executing;
  }

  /** @throws KvError unless a read of this stored key may run as an atomic operation, which reads a majority and writes a receipt. */
  requireQueuedRead(key: Uint8Array): void {
    this.checks.requireKey(WRITE, key);
    const { placement } = this.#coordinator;
    const replicas = placement.owners(slotOf(this.#backend.executor.keyRef(key).hashHi)).length;
    if (quorumOf(this.r || placement.readQuorum, replicas) > majority(replicas))
      throw definite('CONFLICT', 'a read in a round cannot have a quorum above a majority');
  }

  #executeObserved<O extends Operation>(key: Uint8Array, operation: O, options: ExecuteOptions) {
    const r = atLeastMajority(options.r ?? this.r, 'readQuorum', this.#coordinator.placement);
    return observedOperation(this.observer!, latin1(key), operation, (more) =>
      this.#execute(key, operation, { ...options, ...more, r }),
    );
  }

  #execute<O extends Operation>(
    key: Uint8Array,
    operation: O,
    options: Omit<ExecuteOptions, 'wantsVersion'> & Pick<Execution, 'wantsVersion' | 'onApplied'>,
  ): Promise<Executed<ResultOf<O>>> {
    const { terms } = options.context ?? this;
    const { r = this.r, timeoutMs = this.timeoutMs, wantsVersion, identity, givesUp } = options;
    const execution = {
      terms,
      timeoutMs,
      wantsVersion,
      identity,
      givesUp,
      order: this.writeOrder,
      onApplied: options.onApplied,
    };
    if (this.gate.isOpen) return this.#dispatch(key, operation, r, execution);
    const waiting = { isRead: pathOf(operation, identity) === 'read', timeoutMs };
    return this.gate.execute(key, operation, waiting, (at, part) => this.#dispatch(at, part, r, execution));
  }

  #dispatch<O extends Operation>(key: Uint8Array, operation: O, r: number, execution: Execution) {
    const { executor, forwarding } = this.#backend;
    if (pathOf(operation, execution.identity) === 'read') return executor.read(key, operation, r, execution);
    const claims = this.#claims;
    if (claims.isEmpty) return forwarding.write(key, operation, execution);
    const ref = executor.keyRef(key);
    const bytes = encodedBytesMax(operation);
    if (!claims.holdsWrite(ref, bytes, operation.op === 'renew'))
      return forwarding.write(key, operation, execution);
    const copy = copyBytes(key);
    const released = claims.released(ref, bytes, execution.timeoutMs, execution.terms);
    return released.then(() => forwarding.write(copy, operation, execution));
  }

  /**
   * Runs a function on any keys as one strictly serializable step. The caller needs some access to each declared key,
   * and the view checks each use of a key. The keys must not change afterwards.
   * @throws KvError, or what the function throws.
   */
  async transact<R>(
    request: TransactionRequest<R>,
    context = this.context(),
  ): Promise<TransactionOutcome<R>> {
    const { database, terms } = context;
    const keys = request.keys.map((key) => storedKey(database, key));
    const givenMs = request.timeoutMs ?? this.timeoutMs;
    if (givenMs !== 0 && givenMs <= terms.waitedMs) throw overloadedError();
    const timeoutMs = givenMs === 0 ? 0 : givenMs - terms.waitedMs;
    const result = new ResultMemory(terms, { isWrite: request.isReadOnly !== true, timeoutMs });
    const watched = Array.from(request.watched?.keys() ?? [], latin1Bytes);
    const check = (key: Uint8Array): void => {
      const mayWrite = this.access.mayAccess(WRITE, key);
      this.checks.requireKey(mayWrite && request.isReadOnly !== true ? WRITE : READ, key);
    };
    const { work } = this.#coordinator;
    const checking = work.forEachOfMany(keys.concat(watched), check);
    if (checking !== undefined) await checking;
    if (request.keyNames !== undefined)
      await work.forEachOfMany([...request.keyNames], (name) => check(latin1Bytes(name)));
    const run: typeof request.run = (view) => view.inDatabase(database, () => request.run(view));
    return result.run((memory) => {
      const { transactions } = this.#backend;
      const stored = { ...request, keys, run, timeoutMs: memory.timeoutMs };
      const caller = {
        terms,
        access: this.checks,
        memory,
        lister: () => this.#backend.listerOf(this),
        client: this,
        deleter: this,
      };
      if (this.observer === undefined) return transactions.run(stored, caller);
      return observedTransaction(this.observer, stored, (observed) => transactions.run(observed, caller));
    });
  }

  /** Reads distinct keys at one instant. @returns undefined if they keep changing, and only a transaction can read them. */
  async readTogether(
    given: readonly Uint8Array[],
    options: SnapshotOptions = {},
    { database } = this.context(),
  ): Promise<FoundKey[] | undefined> {
    this.require(permissions.GET);
    const keys = given.map((key) => storedKey(database, key));
    for (const key of keys) this.checks.requireKey(READ, key);
    const found = await this.#backend.transactions.readTogether(keys, this.timeoutMs, options);
    if (this.observer !== undefined)
      for (const [i, { version }] of found?.entries() ?? []) this.observer?.onRead(latin1(keys[i]!), version);
    return found;
  }

  /** Whether this node knows that the key's record is too large for a group. It reads no file. */
  hasLargeRecord(given: KeyRef): boolean {
    return this.#coordinator.diskBytesOf(this.#storedRef(given, this.database)) > READ_BYTES_MAX;
  }

  /** The error if the caller may not use the database. */
  databaseProblem(database: number): KvError | undefined {
    return this.checks.databaseProblem(database);
  }

  /** @throws the {@link databaseProblem}, if any. */
  requireDatabase(database: number): void {
    const problem = this.databaseProblem(database);
    if (problem !== undefined) throw problem;
  }

  /** @throws KvError `NOT_A_MEMBER`. */
  requireMembership(): void {
    requireMembership(this.#coordinator.placement);
  }

  /** Counts all keys of the database, also those that the caller may not read. */
  async countKeys({ database } = this.context(), waitMs?: number): Promise<KeyCount> {
    this.require(permissions.COUNT_KEYS);
    this.requireMembership();
    return this.#backend.keyCounts.count(database, this.r, waitMs);
  }

  async countDatabases(): Promise<DatabaseKeyCounts> {
    this.require(permissions.COUNT_KEYS);
    this.requireMembership();
    return this.#backend.keyCounts.countDatabases();
  }

  /** Clients route by this, so it needs only a login. */
  async owners(key: Uint8Array, { database } = this.context()): Promise<ReplyOf<typeof OWNERS_RPC>> {
    this.require();
    const stored = storedKey(database, key);
    const problem = storedLengthProblem(databaseOf(stored), stored.length);
    if (problem !== undefined) throw problem;
    return this.#backend.memberLookup.owners(stored);
  }

  /** One step of a download or upload in parts, on a stored key. Resolves with the reply to PARTS. */
  transfer(key: Uint8Array, body: Body, context = this.context()): Promise<Body> {
    return new TransferSteps(this.#backend, this, context).run(key, body);
  }

  #storedRef(key: KeyRef, database: number): KeyRef {
    return database === 0 ? key : this.#backend.executor.keyRef(storedKey(database, key.key()));
  }
}
