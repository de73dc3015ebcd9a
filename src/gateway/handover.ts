/**
 * Forwards atomic operations on a contended key to its first live replica, so that coordinators stop overtaking each other (see
 * `ContendedKeys`). The operations that wait for a key travel as one request. If no reply arrives, this node retries that request itself.
 */

import { copyBytes, latin1 } from '../base/bytes.js';
import { definite, type ErrorCode, indefinite, KvError } from '../base/errors.js';
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../base/limits.js';
import type { Body } from '../wire/body.js';
import type { RetryIdentity } from './atomic/change.js';
import { budgetOf, type ChangeHost } from './change-request.js';
import { executeBatch, FORWARD_TIMEOUT_MS, type Forwarder, forwardingTarget } from './forwarded-batch.js';

interface Waiting {
  readonly change: Body;
  /** Monotonic. */
  readonly deadlineMs: number;
  readonly resolve: (answer: Body) => void;
  readonly reject: (error: unknown) => void;
  /** It may have taken place. */
  hasBegun: boolean;
}

const BUDGET_MS_MIN = 200;
const TOGETHER_MAX = 500;
/** Longer values are not sent from one node to another to be written there. */
const HANDED_BYTES_MAX = 1024;
/** When more wait, this node carries them out itself: there they count against its limits. */
const WAITING_MAX = 20_000;
const OVERDUE = 'the atomic operation did not begin in time';
/** How often those are looked for whose time is over; whoever carries them out says so himself, and better, if he can. */
const SWEEP_MS = 50;

export class Handover {
  readonly #host: ChangeHost;
  readonly #forwarder: () => Forwarder;
  /** By key, what waits for the call that is under way. */
  readonly #queues = new Map<string, Waiting[]>();
  #waiting = 0;
  /** All that have not been answered. */
  readonly #open = new Set<Waiting>();
  #willSweep = false;

  /** @param forwarder gives the forwarder that the cluster's feature level allows. */
  constructor(host: ChangeHost, forwarder: () => Forwarder) {
    this.#host = host;
    this.#forwarder = forwarder;
  }

  /**
   * Has a change carried out by another node, if that is the better place for it.
   * @param change as in CHANGE.
   * @returns the answer, as to CHANGE; undefined: this node is to do it.
   */
  carryOut(key: Uint8Array, change: Body): Promise<Body> | undefined {
    if (forwardingTarget(this.#host, key) === undefined || this.#waiting >= WAITING_MAX) return undefined;
    const budgetMs = budgetOf(change) || REQUEST_TIMEOUT_MS_DEFAULT;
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
      const answers = await this.#together(key, changes, Math.min(...deadlinesMs), Math.max(...deadlinesMs));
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
  ): Promise<readonly unknown[]> {
    const { clock } = this.#host;
    const here = async (identity: RetryIdentity | undefined) => {
      const budgetMs = Math.max(1, lastMs - clock.monotonicMs());
      return (await executeBatch(this.#host, key, changes, { budgetMs, identity }))
        .answers as readonly unknown[];
    };
    const timeoutMs = Math.min(FORWARD_TIMEOUT_MS, Math.ceil((firstMs - clock.monotonicMs()) / 2));
    const answers = await this.#forwarder().forward({
      key,
      changes,
      timeoutMs,
      retryHere: (identity) => here(identity).catch(throwInDoubt),
    });
    return answers ?? here(undefined);
  }
}

/** However a retry fails, the forwarded attempt may have taken effect. */
function throwInDoubt(error: unknown): never {
  throw error instanceof KvError ? indefinite(error.code, error.message, error) : error;
}

/** Whether it may take place together with others: its client does not ask again, and does not care which version it makes. */
function canBeHandedOver({ op, id, request, value }: Body): boolean {
  if (
    id !== undefined ||
    request !== undefined ||
    (value instanceof Uint8Array && value.length > HANDED_BYTES_MAX)
  )
    return false;
  return op === 'increment' || op === 'add' || op === 'append' || op === 'overwrite';
}
