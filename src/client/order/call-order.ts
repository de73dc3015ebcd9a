/**
 * Makes one client's calls on a key take effect in the order of the calls, by holding each back until the earlier ones have ended.
 *
 * A call on known keys joins their lines (`transport/wave.ts`). Listings, transactions and calls that wait only *follow*: they wait for
 * earlier waves, but no call waits for them.
 *
 * An update keeps its place while its callback runs, so the callback's own calls cannot join the same lines. They get lines of their
 * own, and follow the waves that are older than the update's. Every wait is thus for something older, which rules out a deadlock.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { copyBytes, distinctKeys, equalBytes } from '../../base/bytes.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import {
  BLOCK,
  CHANGE,
  COMMAND,
  DELETE,
  EVAL,
  GET,
  LIST,
  SCAN,
  SET,
  TRANSACT,
} from '../../wire/message-type.ts';
import { Pipeline } from '../transport/pipeline.ts';
import { Request } from '../transport/request.ts';
import { type OrderedCall, Wave, type WaveKind } from '../transport/wave.ts';
import { covers, keysOf, kindOf } from './footprint.ts';
import { readsOnlyValue } from './overwritten.ts';
import { atomicStateOf, canQueue, QUEUED_READS_MAX } from './queued-reads.ts';

/** Keeps a hash a small integer, which a Map stores without allocating. */
const HASH_MASK = 0x3fffffff;

/** The client, or one run of a callback. */
interface Scope {
  readonly lines: Map<number, Wave>;
  readonly parent: Scope | undefined;
  /** The position of the update's wave. */
  readonly position: number;
  isOpen: boolean;
}

/** A call that sends its own requests, with {@link CallOrder.unordered}. */
export interface Turn extends OrderedCall {
  heldUntilMs: number;
  readonly onReady: () => void;
}

export function newTurn(onReady: () => void, heldUntilMs = Number.POSITIVE_INFINITY): Turn {
  return { position: 0, wave: undefined, blockers: 0, heldUntilMs, onReady };
}

export interface WriteWatch {
  readonly hasWrite: boolean;
  end(): void;
}

/** The callbacks, of any clients, within which the current code runs. Each storage adds to the cost of every context, so there is one. */
const callbacks = new AsyncLocalStorage<ReadonlyMap<CallOrder, Scope>>();

export class CallOrder {
  readonly #clock: Clock;
  readonly #hasher: KeyHasher;
  readonly #onReady: (request: Request) => void;
  readonly #nodesQueueReads: () => boolean;
  readonly #root: Scope = { lines: new Map(), parent: undefined, position: 0, isOpen: true };
  readonly #renewals: Scope = { ...this.#root, lines: new Map() };
  readonly #ready: OrderedCall[] = [];
  readonly #watches = new Set<{ readonly hash: number; hasWrite: boolean }>();
  #position = 0;
  #openScopes = 0;
  #lastScopeEndMs = Number.NEGATIVE_INFINITY;
  #isUnordered = false;
  #isRenewing = false;
  #isReleasing = false;
  /** Lets a batch enter its remaining requests before another call passes them. */
  beforeNextCall: (() => void) | undefined = undefined;

  /** @param onReady called when a request that had blockers has none left. It may have ended meanwhile. */
  constructor(
    clock: Clock,
    hasher: KeyHasher,
    onReady: (request: Request) => void,
    nodesQueueReads: () => boolean,
  ) {
    this.#clock = clock;
    this.#hasher = hasher;
    this.#onReady = onReady;
    this.#nodesQueueReads = nodesQueueReads;
  }

  /** When a callback that holds back later calls last ran (monotonic). */
  get lastCallbackMs(): number {
    return this.#openScopes > 0 ? this.#clock.monotonicMs() : this.#lastScopeEndMs;
  }

  nextPosition(): number {
    const flush = this.beforeNextCall;
    this.beforeNextCall = undefined;
    flush?.();
    return ++this.#position;
  }

  /** Call before the request enters its database. It may be sent once it has no `blockers`. */
  enter(request: Request): void {
    // Renewals must not be delayed, and change nothing that another call can see.
    if (this.#isUnordered || request.tried !== undefined) return;
    // A request that already has a position is part of a transaction.
    const isPart = request.position !== 0;
    switch (request.type) {
      case GET:
      case SET:
      case DELETE:
      case CHANGE:
        return isPart ? this.#follow(request) : this.#enterKey(request, request.key, kindOf(request));
      case COMMAND:
      case EVAL:
        return this.#enterKeys(request);
      case BLOCK:
      case LIST:
      case SCAN:
      case TRANSACT:
        return this.#follow(request);
    }
  }

  /** Enters a read or a set that starts later. Such a set shares no wave, since it could end before it has started. */
  reserve(request: Request): void {
    this.#enterKey(request, request.key, request.isRead ? 'read' : 'alone');
  }

  /** Calls `onReady` when it is the update's turn, possibly at once. */
  enterUpdate(turn: Turn, key: Uint8Array): void {
    this.#enterKey(turn, key, 'update');
    if (turn.blockers === 0) turn.onReady();
  }

  /** Call when a call has ended, whether or not it has run. */
  leave(call: OrderedCall): void {
    let { wave } = call;
    call.wave = undefined;
    for (; wave !== undefined; wave = wave.sibling)
      if (--wave.size === 0 && wave.previous === undefined) this.#end(wave);
    this.#release();
  }

  /** Removes the sets and gets that `request` was sent for. Each must then end, or be passed to {@link resume}. */
  takeOverwritten({ wave, blockers }: Request): Request[] | undefined {
    if (wave?.waiting === undefined || wave.kind !== 'set' || blockers > 0) return undefined;
    const overwritten = wave.waiting.filter((call) => call.wave === wave) as Request[];
    wave.waiting = undefined;
    return overwritten;
  }

  /** The set that stood for these has failed, so the next one takes its place. Without one, the gets are sent. */
  resume(overwritten: Request[]): void {
    const wave = overwritten[0]?.wave;
    if (wave === undefined) return;
    wave.waiting = overwritten;
    this.#run(wave);
  }

  /** The requests that `send` starts synchronously ignore the order. */
  unordered<T>(send: () => T): T {
    this.#isUnordered = true;
    try {
      return send();
    } finally {
      this.#isUnordered = false;
    }
  }

  /** The calls that `start` makes synchronously keep their order among such calls, but wait for no other. */
  asRenewal<T>(start: () => T): T {
    this.#isRenewing = true;
    try {
      return start();
    } finally {
      this.#isRenewing = false;
    }
  }

  /** Keeps a place for the calls on `key` that `prepare` makes later. They wait for earlier calls by themselves. */
  async keepPlace<T>(key: Uint8Array, prepare: () => Promise<T>): Promise<T> {
    const turn = newTurn(() => {});
    this.#enterKey(turn, key, 'alone');
    try {
      return await this.within(turn, prepare);
    } finally {
      this.leave(turn);
    }
  }

  /** Runs a callback in the place of its call. */
  async within<T>({ wave }: Turn, callback: () => T | Promise<T>): Promise<T> {
    const scope: Scope = { lines: new Map(), parent: this.#scope(), position: wave!.position, isOpen: true };
    this.#openScopes++;
    try {
      return await callbacks.run(new Map(callbacks.getStore()).set(this, scope), callback);
    } finally {
      scope.isOpen = false;
      this.#openScopes--;
      this.#lastScopeEndMs = this.#clock.monotonicMs();
      for (const last of scope.lines.values()) this.#keepPlaceFor(last);
    }
  }

  /** Notices the calls that may write `key`, from those that are pending until the watch ends. */
  watchWrites(key: Uint8Array): WriteWatch {
    const hash = this.#hash(key);
    const last = this.#scope().lines.get(hash);
    const watch = {
      hash,
      hasWrite: last !== undefined && (last.kind !== 'read' || last.previous !== undefined),
      end: () => void this.#watches.delete(watch),
    };
    this.#watches.add(watch);
    return watch;
  }

  #onWrite(key: Uint8Array): void {
    const hash = this.#hash(key);
    for (const watch of this.#watches) watch.hasWrite ||= watch.hash === hash;
  }

  /** A callback has ended before its calls on a key, so later calls on that key must wait for them. */
  #keepPlaceFor(last: Wave): void {
    const turn: Turn = newTurn(() => this.leave(turn));
    followLine(turn, last, Number.POSITIVE_INFINITY, false);
    this.#enterKey(turn, copyBytes(last.key), 'alone');
  }

  #scope(): Scope {
    if (this.#isRenewing) return this.#renewals;
    if (this.#openScopes === 0) return this.#root;
    let scope = callbacks.getStore()?.get(this) ?? this.#root;
    while (!scope.isOpen) scope = scope.parent!;
    return scope;
  }

  #hash(key: Uint8Array): number {
    this.#hasher.hash(key);
    return this.#hasher.lo & HASH_MASK;
  }

  #enterKey(call: OrderedCall, key: Uint8Array, kind: WaveKind): void {
    call.position = this.nextPosition();
    this.#join(call, key, kind);
  }

  #enterKeys(request: Request): void {
    const keys = distinctKeys(keysOf(request));
    if (keys.length === 0) return this.#follow(request);
    if (keys.length === 1) return this.#enterKey(request, keys[0]!, kindOf(request));
    request.position = this.nextPosition();
    const byHash = new Map(keys.map((key) => [this.#hash(key), key]));
    for (const key of byHash.values()) this.#join(request, key, 'alone');
  }

  #join(call: OrderedCall, key: Uint8Array, kind: WaveKind): void {
    if (this.#watches.size > 0 && kind !== 'read') this.#onWrite(key);
    const scope = this.#scope();
    const hash = this.#hash(key);
    let wave = scope.lines.get(hash);
    for (let inner = scope; inner.parent !== undefined; inner = inner.parent)
      followLine(call, inner.parent.lines.get(hash), inner.position, kind === 'read');
    if (wave !== undefined && this.#admits(wave, call, kind) && equalBytes(wave.key, key)) {
      // The first caller may reuse its bytes once its own call has ended.
      if (wave.size === 1) wave.key = copyBytes(key);
      if (kind === 'atomic') wave.kind = kind;
      else if (kind === 'read' && isAtomic(wave.kind)) queueRead(wave, call as Request);
    } else {
      wave = new Wave(scope.lines, hash, key, kind, call.position);
      wave.sibling = call.wave;
      if (wave.previous === undefined) this.#run(wave);
    }
    call.wave = wave;
    wave.size++;
    if (wave.previous === undefined) return;
    call.blockers++;
    wave.waiting ??= [];
    wave.waiting.push(call);
  }

  #admits(wave: Wave, call: OrderedCall, kind: WaveKind): boolean {
    if (wave.dependents !== undefined || wave.size === 0 || kind === 'alone') return false;
    const isWaiting = wave.previous !== undefined;
    if (kind === 'set' || (kind === 'read' && wave.kind === 'set' && readsOnlyValue(call as Request)))
      return wave.kind === 'set' && isWaiting && haveSameTerms(wave.waiting![0] as Request, call as Request);
    if (kind === 'read' && isAtomic(wave.kind)) return isWaiting && this.#mayQueue(wave, call as Request);
    if (kind === wave.kind && (kind === 'read' || kind === 'increment' || kind === 'script')) return true;
    if (kind !== wave.kind && !(isAtomic(kind) && isAtomic(wave.kind))) return false;
    // Requests that leave together get the same stamp, so a node that refuses the id of one also refuses those after it.
    return isWaiting || wave.pipeline!.startMs === this.#clock.monotonicMs();
  }

  /** Within a callback, the writes of the wave may wait for outer calls that the read would pass. */
  #mayQueue({ lines, queuedReads, hasLongReads }: Wave, read: Request): boolean {
    if (lines !== this.#root.lines || queuedReads === QUEUED_READS_MAX || hasLongReads) return false;
    return canQueue(read) && this.#nodesQueueReads();
  }

  #follow(request: Request): void {
    request.position ||= this.nextPosition();
    const { type, isRead } = request;
    if (this.#watches.size > 0 && !isRead) for (const key of keysOf(request)) this.#onWrite(key);
    let before = request.position;
    let hashes: number[] | undefined;
    for (let scope: Scope | undefined = this.#scope(); scope !== undefined; scope = scope.parent) {
      const { lines } = scope;
      if (lines.size > 0 && (type === LIST || type === SCAN || type === EVAL || type === COMMAND)) {
        for (const last of lines.values())
          if (coversLine(request, last)) followLine(request, last, before, isRead);
      } else if (lines.size > 0) {
        hashes ??= keysOf(request).map((key) => this.#hash(key));
        for (const hash of hashes) followLine(request, lines.get(hash), before, isRead);
      }
      before = Math.min(before, scope.position);
    }
  }

  /** Ends a wave, and the following ones whose calls have all ended while they waited. */
  #end(first: Wave): void {
    for (let wave = first; ;) {
      if (wave.dependents !== undefined) for (const call of wave.dependents) this.#unblock(call);
      const { next } = wave;
      if (next === undefined) return void wave.lines.delete(wave.hash);
      next.previous = undefined;
      if (next.size > 0) return this.#run(next);
      wave = next;
    }
  }

  #run(wave: Wave): void {
    if (isAtomic(wave.kind) || wave.kind === 'script' || wave.kind === 'update')
      wave.pipeline = new Pipeline(this.#clock.monotonicMs());
    const { waiting } = wave;
    if (waiting === undefined) return;
    if (wave.kind === 'set') {
      const last = waiting.findLastIndex((call) => call.wave !== undefined && (call as Request).type === SET);
      if (last >= 0) return this.#unblock(waiting.splice(last, 1)[0]!);
    }
    wave.waiting = undefined;
    for (const call of waiting) this.#unblock(call);
  }

  #unblock(call: OrderedCall): void {
    if (--call.blockers === 0) this.#ready.push(call);
  }

  /** A call that fails at once releases the next within the same loop. */
  #release(): void {
    if (this.#isReleasing || this.#ready.length === 0) return;
    this.#isReleasing = true;
    for (const call of this.#ready) {
      if (call instanceof Request) this.#onReady(call);
      else (call as Turn).onReady();
    }
    this.#ready.length = 0;
    this.#isReleasing = false;
  }
}

/** Whether a set or a get can share the outcome of a set. A set with an absolute expiry may leave no value to get. */
function haveSameTerms(a: Request, b: Request): boolean {
  return (
    a.quorum === b.quorum &&
    a.expiryAbsolute === b.expiryAbsolute &&
    a.signal === b.signal &&
    a.timeoutMs === b.timeoutMs
  );
}

function coversLine(request: Request, last: Wave): boolean {
  for (let wave: Wave | undefined = last; wave !== undefined; wave = wave.previous)
    if (covers(request, wave.key)) return true;
  return false;
}

function queueRead(wave: Wave, read: Request): void {
  wave.kind = 'atomic';
  wave.queuedReads++;
  read.atomic = atomicStateOf(read);
}

function isAtomic(kind: WaveKind): boolean {
  return kind === 'atomic' || kind === 'increment';
}

/** Makes a call wait for the last wave of a line that began before `position`, and that it does not commute with. */
function followLine(call: OrderedCall, last: Wave | undefined, position: number, isRead: boolean): void {
  let wave = last;
  while (wave !== undefined && (wave.position >= position || (isRead && wave.kind === 'read')))
    wave = wave.previous;
  if (wave === undefined) return;
  call.blockers++;
  wave.dependents ??= [];
  wave.dependents.push(call);
}
