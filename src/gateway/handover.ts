/**
 * Atomic operations that another node carries out, because this one would only get in its way: see `ContendedKeys`. What waits for a key
 * goes there as one call, with an id. When no answer comes, this node carries the call out itself, and finds out by the id whether it has
 * taken place.
 *
 * So a call must not come late: its repetition would be forgotten by then. The receiver gives out stamps by its own clock, and takes nothing
 * that does not bear a recent one.
 */
import { copyBytes, latin1 } from '../base/bytes.js';
import { definite, type ErrorCode, indefinite, KvError, messageOf } from '../base/errors.js';
import { REQUEST_TIMEOUT_MS_DEFAULT, REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import type { Clock } from '../ports/clock.js';
import type { Random } from '../ports/random.js';
import type { FoundKey, KeyState } from '../replication/coordinator/atomic-operation.js';
import type { Coordinator } from '../replication/coordinator/coordinator.js';
import { KeyRef } from '../replication/key-ref.js';
import { FROM_NODE } from '../replication/origin.js';
import type { RemotePeer } from '../replication/peer.js';
import { CALL_ID_BYTES } from '../replication/replica/known-calls.js';
import type { KeyHasher } from '../ring/hash.js';
import { arrayField, type Body, bytesField, integerField } from '../wire/body.js';
import { CHANGES } from '../wire/message-type.js';
import type { Change } from './atomic/change.js';
import { changeOf, repeatable } from './change-request.js';
import { KeyStore } from './key-store.js';

export interface HandoverHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly hasher: KeyHasher;
  readonly coordinator: Coordinator;
}

interface Waiting {
  readonly change: Body;
  /** Monotonic. */
  readonly deadlineMs: number;
  readonly resolve: (answer: Body) => void;
  readonly reject: (error: unknown) => void;
  /** It may have taken place. */
  hasBegun: boolean;
}

/** What became of changes that took place together, in their order. */
interface Answers {
  readonly answers: readonly unknown[];
}

/** How long the other node is waited for. */
const PATIENCE_MS = 500;
const BUDGET_MS_MIN = 200;
const TOGETHER_MAX = 500;
/** Longer values are not sent from one node to another to be written there. */
const HANDED_BYTES_MAX = 1024;
/** When more wait, this node carries them out itself: there they count against its limits. */
const WAITING_MAX = 20_000;
const OVERDUE = 'the atomic operation did not begin in time';
/** How often those are looked for whose time is over; whoever carries them out says so himself, and better, if he can. */
const SWEEP_MS = 50;
/** Answers up to this size are kept at the replicas, to be given again. */
const KEPT_BYTES_MAX = 65_536;
/** A stamp is used for so long, and taken for longer: a call on its way is no older than the difference. */
const STAMP_USED_MS = 1000;
const STAMP_TAKEN_MS = 3000;

export class Handover {
  readonly #host: HandoverHost;
  readonly #key = new KeyRef();
  /** By key, what waits for the call that is under way. */
  readonly #queues = new Map<string, Waiting[]>();
  /** The last stamp of each node, and when it came (monotonic). */
  readonly #stamps = new WeakMap<RemotePeer, { readonly stamp: unknown; readonly atMs: number }>();
  /** Tells the stamps of this run of the node from others. */
  #run = 0;
  #waiting = 0;
  /** All that have not been answered. */
  readonly #open = new Set<Waiting>();
  #willSweep = false;

  constructor(host: HandoverHost) {
    this.#host = host;
  }

  /**
   * Has a change carried out by another node, if that is the better place for it.
   * @param change as in CHANGE.
   * @returns the answer, as to CHANGE; undefined: this node is to do it.
   */
  carryOut(key: Uint8Array, change: Body): Promise<Body> | undefined {
    if (this.#placeOf(key) === undefined || this.#waiting >= WAITING_MAX) return undefined;
    const budgetMs = integerField(change, 'budget', 0, REQUEST_TIMEOUT_MS_MAX) || REQUEST_TIMEOUT_MS_DEFAULT;
    if (!canBeHandedOver(change) || budgetMs < BUDGET_MS_MIN) return undefined;
    this.#waiting++;
    return new Promise((resolve, reject) => {
      const name = latin1(key);
      const deadlineMs = this.#host.clock.monotonicMs() + budgetMs;
      const waiting = { change, deadlineMs, resolve, reject, hasBegun: false };
      this.#open.add(waiting);
      this.#sweepLater();
      const queue = this.#queues.get(name);
      if (queue !== undefined) queue.push(waiting);
      else void this.#carryOutAll(name, copyBytes(key), waiting);
    });
  }

  #sweepLater(): void {
    if (this.#willSweep || this.#open.size === 0) return;
    this.#willSweep = true;
    this.#host.clock.setTimer(SWEEP_MS, () => this.#sweep());
  }

  /** What waits together has different deadlines, and so has what waits for that. */
  #sweep(): void {
    this.#willSweep = false;
    const overdueMs = this.#host.clock.monotonicMs() - SWEEP_MS;
    for (const waiting of this.#open) {
      if (waiting.deadlineMs > overdueMs) continue;
      const error = waiting.hasBegun ? indefinite : definite;
      this.#answer(waiting, () => waiting.reject(error('QUORUM_TIMEOUT', OVERDUE)));
    }
    this.#sweepLater();
  }

  /** Unless it has been answered. */
  #answer(waiting: Waiting, tell: () => void): void {
    if (this.#open.delete(waiting)) tell();
  }

  #placeOf(key: Uint8Array): RemotePeer | undefined {
    const { coordinator, hasher } = this.#host;
    if (!coordinator.hasContendedKeys) return undefined;
    hasher.hash(key);
    this.#key.set(key, 0, key.length, hasher.hi, hasher.lo);
    return coordinator.betterPlaceOf(this.#key);
  }

  async #carryOutAll(name: string, key: Uint8Array, first: Waiting): Promise<void> {
    const queue: Waiting[] = [];
    this.#queues.set(name, queue);
    for (let next = [first]; next.length > 0; next = queue.splice(0, TOGETHER_MAX)) {
      this.#waiting -= next.length;
      const now = this.#host.clock.monotonicMs();
      for (const waiting of next)
        if (waiting.deadlineMs <= now)
          this.#answer(waiting, () => waiting.reject(definite('QUORUM_TIMEOUT', OVERDUE)));
      const together = next.filter(({ deadlineMs }) => deadlineMs > now);
      if (together.length > 0) await this.#carryOutTogether(key, together);
    }
    this.#queues.delete(name);
  }

  async #carryOutTogether(key: Uint8Array, together: readonly Waiting[]): Promise<void> {
    for (const waiting of together) waiting.hasBegun = true;
    try {
      const changes = together.map(({ change }) => change);
      const deadlinesMs = together.map(({ deadlineMs }) => deadlineMs);
      const { answers } = await this.#together(
        key,
        changes,
        Math.min(...deadlinesMs),
        Math.max(...deadlinesMs),
      );
      for (const [i, waiting] of together.entries()) {
        const answer = answers[i] as Body;
        this.#answer(waiting, () => {
          if (answer.code === undefined) waiting.resolve(answer);
          else waiting.reject(definite(answer.code as ErrorCode, String(answer.message)));
        });
      }
    } catch (error) {
      for (const waiting of together) this.#answer(waiting, () => waiting.reject(error));
    }
  }

  /** @param firstMs when the first of them has to be answered. @param lastMs the last one. */
  async #together(
    key: Uint8Array,
    changes: readonly Body[],
    firstMs: number,
    lastMs: number,
  ): Promise<Answers> {
    const { clock, random } = this.#host;
    const id = new Uint8Array(CALL_ID_BYTES);
    for (let i = 0; i < CALL_ID_BYTES; i += 4) new DataView(id.buffer).setUint32(i, random.u32());
    const startMs = clock.monotonicMs();
    let isOpen = false;
    try {
      const patienceMs = Math.min(PATIENCE_MS, Math.ceil((firstMs - startMs) / 2));
      const answers = await this.#ask(key, changes, id, patienceMs);
      if (answers !== undefined) return answers;
    } catch (error) {
      isOpen = !(error instanceof KvError && error.definite);
    }
    try {
      const budgetMs = Math.max(1, lastMs - clock.monotonicMs());
      return await this.#here(key, changes, id, budgetMs, startMs, isOpen);
    } catch (error) {
      if (!isOpen || !(error instanceof KvError)) throw error;
      throw new KvError(error.code, error.message, { definite: false, cause: error });
    }
  }

  /** Undefined: it has not been done, nor will it be. */
  async #ask(
    key: Uint8Array,
    changes: readonly Body[],
    id: Uint8Array,
    patienceMs: number,
  ): Promise<Answers | undefined> {
    const { clock } = this.#host;
    // The first time it gets a stamp only.
    for (let attempt = 0; attempt < 2; attempt++) {
      const place = this.#placeOf(key);
      if (place === undefined) return undefined;
      const known = this.#stamps.get(place);
      const isRecent = known !== undefined && clock.monotonicMs() - known.atMs < STAMP_USED_MS;
      const body = { key, id, changes, stamp: isRecent ? known.stamp : null };
      const atMs = clock.monotonicMs();
      const answer = await place.call(CHANGES, body, patienceMs);
      this.#stamps.set(place, { stamp: answer.stamp, atMs });
      const answers = arrayField(answer, 'answers');
      if (answers?.length === changes.length) return { answers };
    }
    return undefined;
  }

  /** CHANGES: another node would have this one carry them out. */
  async onChanges(body: Body): Promise<Body> {
    const [key, id, changes] = [bytesField(body, 'key'), bytesField(body, 'id'), arrayField(body, 'changes')];
    if (key === undefined || id?.length !== CALL_ID_BYTES || changes?.every(isMap) !== true)
      throw definite('BAD_REQUEST', 'malformed CHANGES');
    if (!this.#isRecent(body.stamp)) return { stamp: this.#stamp() };
    const { answers } = await this.#here(
      key,
      changes as readonly Body[],
      id,
      PATIENCE_MS,
      this.#host.clock.monotonicMs(),
      false,
    );
    return { stamp: this.#stamp(), answers };
  }

  #stamp(): readonly [number, number] {
    if (this.#run === 0) this.#run = this.#host.random.u32() || 1;
    return [this.#run, Math.floor(this.#host.clock.monotonicMs())];
  }

  /** Whether a call that bears this stamp was sent a moment ago. */
  #isRecent(stamp: unknown): boolean {
    if (!Array.isArray(stamp)) return false;
    const [run, atMs] = stamp as unknown[];
    if (run !== this.#run || typeof atMs !== 'number') return false;
    return this.#host.clock.monotonicMs() - atMs < STAMP_TAKEN_MS;
  }

  /** @param isRepeated somebody else may have tried it, since `sentMs`. */
  async #here(
    key: Uint8Array,
    changes: readonly Body[],
    id: Uint8Array,
    budgetMs: number,
    sentMs: number,
    isRepeated: boolean,
  ): Promise<Answers> {
    const session = { r: 0, w: 0, budgetMs };
    const store = new KeyStore({ host: this.#host, origin: FROM_NODE, session });
    const call = repeatable<Answers>(id, [key, changes], { sentMs, isRepeated }, KEPT_BYTES_MAX);
    const { answer, version } = await store.change(key, together(changes, this.#host.clock), false, call);
    const pair = [version.time, version.node];
    return { answers: answer.answers.map((each) => ({ version: pair, ...(each as Body) })) };
  }
}

/** Whether it may take place together with others: its client does not ask again, and does not care which version it makes. */
function canBeHandedOver({ op, id, value }: Body): boolean {
  if (id !== undefined || (value instanceof Uint8Array && value.length > HANDED_BYTES_MAX)) return false;
  return op === 'increment' || op === 'add' || op === 'append' || op === 'overwrite';
}

function isMap(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

/** One change after the other, each with an answer of its own, or with why it cannot be done. */
function together(changes: readonly Body[], clock: Clock): Change<Answers> {
  return (found, nowMs) => {
    let state: FoundKey = found;
    let next: KeyState | undefined;
    const answers = changes.map((change): Body => {
      try {
        const done = changeOf(change, clock.wallMs())(state, nowMs);
        if (done.next !== undefined) {
          next = done.next;
          state = { value: next.value, expiryMs: next.expiryMs, version: found.version };
        }
        return done.answer;
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        return { code: error.code, message: messageOf(error) };
      }
    });
    return { next, answer: { answers } };
  };
}
