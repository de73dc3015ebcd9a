/**
 * One caller's access to the store, with its default quorums and timeout. Every method validates the key and checks
 * the caller's access first.
 *
 * `get` and `put` are the hot path: they respond through callbacks and allocate nothing. The other data methods return
 * promises.
 */

import { copyBytes, latin1Bytes } from '../base/bytes.js';
import { assert, type KvError } from '../base/errors.js';
import { KEY_BYTES_MAX, keyLengthProblem, requireKey } from '../base/limits.js';
import { FROM_REDIS, type Origin } from '../base/origin.js';
import type { FoundKey } from '../ops/key-view.js';
import { encodedBytesMax } from '../ops/sequence.js';
import { accessOf, type Operation, type ResultOf } from '../ops/table.js';
import type { Log, LogFields } from '../ports/log.js';
import type { HotKeyView } from '../replication/coordinator/hot-keys.js';
import type { Coordinator } from '../replication/coordinator.js';
import type { Responder } from '../replication/peer.js';
import { PromiseResponder } from '../replication/promise-responder.js';
import type { KeyRef } from '../ring/key-ref.js';
import { slotOf } from '../ring/slot.js';
import type { Claims } from '../transactions/contention/claims.js';
import type { TransactionOutcome, TransactionRequest } from '../transactions/request.js';
import type { Transactions } from '../transactions/transactions.js';
import type { ViewAccess } from '../transactions/view.js';
import type { Version } from '../version/version.js';
import type { Body } from '../wire/body.js';
import type { Authenticator } from './access/authenticator.js';
import { CallerAccess } from './access/caller-access.js';
import { type KeyAccess, keyAccessOf, READ, WRITE } from './access/key-access.js';
import * as permissions from './access/permission.js';
import type { Caller } from './access/principal.js';
import { UserAdmin } from './access/user-admin.js';
import type {
  Administration,
  BackupService,
  KeyCount,
  Keyspace,
  Monitor,
  ScanPage,
  ScanPageRequest,
} from './cluster.js';
import type { Collections } from './collections.js';
import type { Executed, Executor, RetryIdentity } from './executor.js';
import type { Forwarding } from './forwarding.js';
import { RestoreSteps } from './restore/restore-steps.js';
import type { SlowEntry, SlowLog } from './slow-log.js';
import { scanVisible, visibleKeys } from './visible-scan.js';
import type { Watch, WatchOptions, WatchSink, WatchTarget } from './watch/events.js';
import { poll } from './watch/polling.js';

export type { Responder } from '../replication/peer.js';
export { PromiseResponder };

export interface Backend {
  readonly executor: Executor;
  readonly collections: Collections;
  readonly forwarding: Forwarding;
  readonly transactions: Pick<Transactions, 'run' | 'read' | 'readTogether' | 'claims'>;
  readonly keyspace: Keyspace;
  readonly monitor: Monitor;
  readonly administration: Administration;
  readonly backups: BackupService;
  readonly hotKeys: { top(count: number): HotKeyView };
  readonly slowLog: SlowLog;
  readonly authenticator: Authenticator;
  readonly log: Log;
}

export interface ExecuteOptions {
  /** Overrides the session's R for a read. */
  readonly r?: number;
  /** Overrides the session's timeout. */
  readonly timeoutMs?: number;
  /** The version must be that of exactly this write. Other writes that wait for the key then need a step of their own. */
  readonly wantsVersion?: boolean;
  readonly identity?: RetryIdentity | undefined;
}

/** The version of a plain write, and whether the accepting replicas held a value before. */
export interface Written extends Version {
  readonly existed: boolean;
}

export class ServiceSession {
  readonly origin: Origin;
  readonly access: CallerAccess;
  /** The defaults of the methods that return promises; 0 leaves the choice to the cluster. */
  r = 0;
  w = 0;
  timeoutMs = 0;
  readonly #backend: Backend;
  readonly #coordinator: Coordinator;
  readonly #claims: Claims;
  /**
   * The Redis gateway checks each command by its own name, before the command reaches this session. For the other
   * protocols, each method checks the permission of the equivalent command. Keys are checked here for all.
   */
  readonly #checksCommands: boolean;
  /** The reply to a plain write has its version and whether the key existed, except in the Redis protocol. */
  readonly #wantsVersions: boolean;

  constructor(backend: Backend, caller: Caller) {
    this.origin = caller.origin;
    this.access = new CallerAccess(caller, backend.authenticator, backend.log);
    this.#backend = backend;
    this.#coordinator = backend.executor.coordinator;
    this.#claims = backend.transactions.claims;
    this.#checksCommands = caller.origin !== FROM_REDIS;
    this.#wantsVersions = caller.origin !== FROM_REDIS;
  }

  /** Reads a key's record. The key is copied. */
  get(key: KeyRef, r: number, timeoutMs: number, responder: Responder, token: number): void {
    const problem = this.#problemWith(permissions.GET, READ, key.bytes, key.start, key.length);
    if (problem === undefined) this.#coordinator.get(key, r, timeoutMs, responder, token);
    else responder.onError(token, problem.code, problem.message, true);
  }

  /**
   * A plain write of `value[start, start + length)`; `value` undefined deletes the key. Key and value are copied.
   * @param expiryMs milliseconds since 1970, 0 for none.
   */
  put(
    key: KeyRef,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    w: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
  ): void {
    const permission = value === undefined ? permissions.DEL : permissions.SET;
    const problem = this.#problemWith(permission, WRITE, key.bytes, key.start, key.length);
    if (problem !== undefined) responder.onError(token, problem.code, problem.message, true);
    else if (!this.#claims.holdsWrite(key.hashLo, length))
      this.#put(key, value, start, length, expiryMs, w, timeoutMs, responder, token);
    else
      this.#putAfterClaims(
        key.copy(),
        value?.subarray(start, start + length),
        expiryMs,
        w,
        timeoutMs,
        responder,
        token,
      );
  }

  #putAfterClaims(
    key: KeyRef,
    value: Uint8Array | undefined,
    expiryMs: number,
    w: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
  ): void {
    const copy = value && copyBytes(value);
    const length = copy?.length ?? 0;
    void this.#claims.released(key.hashLo, length, timeoutMs).then(
      () => this.#put(key, copy, 0, length, expiryMs, w, timeoutMs, responder, token),
      (error: KvError) => responder.onError(token, error.code, error.message, true),
    );
  }

  #put(
    key: KeyRef,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    w: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
  ): void {
    // An atomic delete of an absent key writes nothing, and so would have no version of its own.
    if (w === 0 && value !== undefined && this.#coordinator.prefersAtomicWrite(key, this.#wantsVersions))
      this.#putAtomically(key, value.subarray(start, start + length), expiryMs, timeoutMs, responder, token);
    else this.#coordinator.put(key, value, start, length, expiryMs, w, timeoutMs, responder, token);
  }

  #putAtomically(
    key: KeyRef,
    value: Uint8Array,
    expiryMs: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
  ): void {
    const wantsVersion = this.#wantsVersions;
    const operation: Operation = {
      op: 'set',
      value: copyBytes(value),
      expiry: expiryMs || undefined,
      get: wantsVersion,
      anyType: wantsVersion || undefined,
    };
    const execution = { origin: this.origin, timeoutMs, wantsVersion };
    this.#backend.forwarding.write(copyBytes(key.key()), operation, execution).then(
      ({ result, version }: Executed) =>
        responder.onWritten(token, version.time, version.node, (result.before ?? null) !== null),
      (error: KvError) => responder.onError(token, error.code, error.message, error.definite),
    );
  }

  /** {@link put} as a promise. */
  write(key: Uint8Array, value: Uint8Array | undefined, expiryMs = 0): Promise<Written> {
    return new Promise((resolve, reject) => {
      const responder = new PromiseResponder(this.origin, reject);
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

  /** Executes an operation of the table. The key is copied; the operation must not change afterwards. */
  execute<O extends Operation>(
    key: Uint8Array,
    operation: O,
    options: ExecuteOptions = {},
  ): Promise<Executed<ResultOf<O>>> {
    const permission = permissions.permissionOf(operation);
    const problem = this.#problemWith(permission, keyAccessOf(operation), key, 0, key.length);
    if (problem !== undefined) return Promise.reject(problem);
    const { r = this.r, timeoutMs = this.timeoutMs, wantsVersion, identity } = options;
    const execution = { origin: this.origin, timeoutMs, wantsVersion, identity };
    const { executor, forwarding } = this.#backend;
    if (accessOf(operation) === 'read') return executor.read(key, operation, r, execution);
    const claims = this.#claims;
    if (claims.isEmpty) return forwarding.write(key, operation, execution);
    const [{ hashLo }, bytes] = [executor.keyRef(key), encodedBytesMax(operation)];
    if (!claims.holdsWrite(hashLo, bytes)) return forwarding.write(key, operation, execution);
    const copy = copyBytes(key);
    return claims.released(hashLo, bytes, timeoutMs).then(() => forwarding.write(copy, operation, execution));
  }

  /**
   * Runs a function on any keys as one strictly serializable step. The caller needs some access to each declared key,
   * and the view checks each use of a key. The keys must not change afterwards.
   * @throws KvError, or what the function throws.
   */
  async transact<R>(request: TransactionRequest<R>): Promise<TransactionOutcome<R>> {
    const { grants } = this.access.principal;
    for (const key of [...request.keys, ...[...(request.watched?.keys() ?? [])].map(latin1Bytes)]) {
      const mayWrite = key.length <= KEY_BYTES_MAX && grants?.allowsKey(WRITE, key) === true;
      this.#requireKey(mayWrite && request.isReadOnly !== true ? WRITE : READ, key);
    }
    const access: ViewAccess = {
      requireRead: (key) => this.#requireKey(READ, key),
      requireWrite: (key) => this.#requireKey(WRITE, key),
      requireOperation: (key, operation) => {
        const permission = permissions.permissionOf(operation);
        const problem = this.#problemWith(permission, keyAccessOf(operation), key, 0, key.length);
        if (problem !== undefined) throw problem;
      },
    };
    const timeoutMs = request.timeoutMs ?? this.timeoutMs;
    return this.#backend.transactions.run({ ...request, timeoutMs }, { origin: this.origin, access });
  }

  /**
   * Reads distinct keys so that the result shows no transaction in part.
   * @param seenMarks the keys' marks in a complete earlier pass, which saves one.
   */
  async readTogether(
    keys: readonly Uint8Array[],
    seenMarks?: readonly (Version | undefined)[],
  ): Promise<FoundKey[]> {
    this.#require(permissions.GET);
    for (const key of keys) this.#requireKey(READ, key);
    return this.#backend.transactions.readTogether(keys, seenMarks, this.timeoutMs);
  }

  /** One page of the keys that the caller may read. */
  async scan(request: ScanPageRequest): Promise<ScanPage> {
    this.#require(permissions.SCAN);
    const { keyspace, executor } = this.#backend;
    const isVisible = (key: Uint8Array): boolean => this.access.maySee(key);
    const scan = (page: ScanPageRequest) => keyspace.scan({ ...page, isHidden: (key) => !isVisible(key) });
    const { grants } = this.access.principal;
    if (grants?.allowsAllKeys(READ) === true) return visibleKeys(await scan(request), isVisible);
    return scanVisible(request, {
      scan,
      isVisible,
      isPrefixVisible: grants?.allowsPrefix(READ, request.prefix) === true,
      slotOf: (key) => slotOf(executor.keyRef(key).hashHi),
    });
  }

  /**
   * Delivers the target's current state, and then its changes. A prefix shows only the keys that the caller may read.
   * The target is copied.
   * @throws KvError if access is denied, or the node has too many watches.
   */
  watch(target: WatchTarget, sink: WatchSink, { values = true }: WatchOptions = {}): Watch {
    this.#require('key' in target ? permissions.GET : permissions.SCAN);
    if ('key' in target) this.#requireKey(READ, target.key);
    const own = 'key' in target ? { key: copyBytes(target.key) } : { prefix: copyBytes(target.prefix) };
    return poll(this.#backend, this, own, sink, values);
  }

  /** Counts all keys, also those that the caller may not read. */
  async countKeys(): Promise<KeyCount> {
    this.#require(permissions.COUNT_KEYS);
    return this.#backend.keyspace.countKeys();
  }

  /** Clients route by this, so it needs only a login. */
  async owners(key: Uint8Array): Promise<Body> {
    this.#require();
    return this.#backend.keyspace.owners(requireKey(key));
  }

  /** Clients route by this, so it needs only a login. */
  async ring(): Promise<Body> {
    this.#require();
    return this.#backend.monitor.ring();
  }

  /** See {@link Keyspace.recentVersionTime}. It reveals nothing about any key, so it needs no permission. */
  recentVersionTime(): number {
    return this.#backend.keyspace.recentVersionTime();
  }

  /** @throws KvError if access is denied. */
  monitor(): Monitor {
    this.#require(permissions.STATUS);
    return this.#backend.monitor;
  }

  /** The busiest keys that the caller may read. @throws KvError if access is denied. */
  hotKeys(count: number): HotKeyView {
    this.#require(permissions.STATUS);
    const view = this.#backend.hotKeys.top(Number.POSITIVE_INFINITY);
    return { ...view, keys: view.keys.filter(({ key }) => this.access.maySee(key)).slice(0, count) };
  }

  /** The slow commands, newest first, except those on keys that the caller may not read. @throws KvError if access is denied. */
  slowCommands(): SlowEntry[] {
    this.#require(permissions.SLOW_LOG);
    const { slowLog } = this.#backend;
    return slowLog.latest(slowLog.length).filter(({ key }) => key === undefined || this.access.maySee(key));
  }

  /** Each method checks its own permission, and logs the action if it changes anything. */
  admin(): Administration {
    const { administration } = this.#backend;
    const begin = (permission: permissions.Permission, fields?: Body): void => {
      this.#require(permission);
      if (fields !== undefined && this.#checksCommands)
        this.access.audit(permission.name, shortFields(fields));
    };
    return {
      repair: async (slot) => {
        begin(permissions.REPAIR, { slot });
        return administration.repair(slot);
      },
      changeCluster: async (body) => {
        begin(
          permissions.CHANGE_CLUSTER,
          body.plan === true ? undefined : { change: body.change, member: body.name },
        );
        return administration.changeCluster(body);
      },
      logLevel: async (level) => {
        if (level === undefined) begin(permissions.GET_CONFIG);
        else begin(permissions.SET_CONFIG, { logLevel: level });
        return administration.logLevel(level);
      },
      requestStop: () => {
        begin(permissions.SHUTDOWN, {});
        administration.requestStop();
      },
    };
  }

  /**
   * A backup contains every key, and the users' password hashes.
   * @throws KvError if access is denied.
   */
  backups(): BackupService {
    const { access } = this;
    const problem = access.commandProblem(permissions.BACKUP) ?? access.allKeysProblem(READ);
    if (problem !== undefined) throw problem;
    const { backups } = this.#backend;
    return {
      begin: () => {
        access.audit(permissions.BACKUP.name, {});
        return backups.begin();
      },
      page: (id, cursor) => backups.page(id, cursor),
      keep: (id) => backups.keep(id),
      end: (id, isComplete) => backups.end(id, isComplete),
    };
  }

  /** One step of a restore. Resolves with the reply to RESTORE. */
  restore(body: Body): Promise<Body> {
    return new RestoreSteps(this.#backend, this.access).run(body);
  }

  /** For the ACL commands, which the Redis gateway has authorized. */
  users(): UserAdmin {
    assert(!this.#checksCommands, 'only the Redis gateway manages users');
    this.#require();
    return new UserAdmin(this.#backend.authenticator, this.access.address);
  }

  #problemWith(
    permission: permissions.Permission,
    access: KeyAccess,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): KvError | undefined {
    const problem = this.#checksCommands ? this.access.commandProblem(permission) : undefined;
    return problem ?? keyLengthProblem(length) ?? this.access.keyProblem(access, bytes, start, length);
  }

  /** @throws KvError if the key is invalid, or the caller lacks this access to it. */
  #requireKey(access: KeyAccess, key: Uint8Array): void {
    const problem = keyLengthProblem(key.length) ?? this.access.keyProblem(access, key);
    if (problem !== undefined) throw problem;
  }

  /** @throws KvError if the caller is not logged in, or lacks the permission. */
  #require(permission?: permissions.Permission): void {
    const { access } = this;
    const problem =
      permission !== undefined && this.#checksCommands
        ? access.commandProblem(permission)
        : access.loginProblem();
    if (problem !== undefined) throw problem;
  }
}

/** The numbers and strings among a request's fields, which are not validated yet, in a size fit for a log line. */
function shortFields(fields: Body): LogFields {
  const entries = Object.entries(fields).filter(
    ([, value]) => typeof value === 'string' || typeof value === 'number',
  );
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value).slice(0, 64)]));
}
