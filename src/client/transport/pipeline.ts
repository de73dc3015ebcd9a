/**
 * Sends the atomic operations or scripts of a wave in rounds. A round uses one connection, whose operations on a key the node applies in the
 * order of their arrival, and in shared batches. After an attempt has failed, the requests that are still to be sent stall until no
 * other is in flight or backing off. They then form the next round, in the order of their calls. The node skips those that were already
 * sent behind the failed one (`gateway/native/rounds.ts`), unless it is of 0.8.0.
 */
import type { ClientConnection } from './client-node.ts';
import { STALLED } from './request-state.ts';

interface Piped {
  readonly position: number;
  readonly state: unknown;
}

/** How long a round takes further requests. A busy key must still follow the routing, and fail over in time. */
const ROUND_MS_MAX = 100;
const NONE: readonly Piped[] = [];

export class Pipeline {
  /** That of the current round, while further requests may join it. */
  connection: ClientConnection | undefined = undefined;
  /** The number of the current round, unique within the client. */
  round = 0;
  /** The admitted requests that are not stalled. */
  active = 0;
  /** Operations other than increments can join the wave only at this time (monotonic), at which it began to run. */
  startMs: number;
  /** When a request last succeeded (monotonic). */
  progressMs = Number.NEGATIVE_INFINITY;
  /** The highest position of a write that has been sent. A read beyond it may start over, since it cannot see a later write. */
  lastWriteSent = 0;
  #stalled: Piped[] = [];
  #lastSucceeded = 0;
  #roundStartMs = 0;
  /** The sequence number of the current round's latest request. */
  #lastSequence = 0;

  constructor(startMs: number) {
    this.startMs = startMs;
  }

  /** Stalls an active request, unless it can join the current round or begin one. */
  stalls(request: Piped, nowMs: number): boolean {
    if (this.active === 1 && this.#stalled.length === 0) {
      this.closeRound();
      this.#roundStartMs = nowMs;
      return false;
    }
    if (this.connection?.isUp === true && nowMs - this.#roundStartMs < ROUND_MS_MAX) return false;
    this.closeRound();
    this.active--;
    this.#stalled.push(request);
    return true;
  }

  closeRound(): void {
    this.connection = undefined;
    this.#lastSequence = 0;
  }

  /**
   * Call when an atomic operation is sent. The node cannot order one without an id, so that ends its round, except among increments.
   * @returns the sequence number of the request whose receipt it needs before it writes; 0 for none.
   */
  onAtomicSent(sequence: number | undefined, isAmongIncrements: boolean): number {
    const previous = this.#lastSequence;
    this.#lastSequence = sequence ?? 0;
    if (!isAmongIncrements) {
      if (sequence === undefined) this.closeRound();
      return previous;
    }
    // The receipt of the last increment no longer shows that all have run.
    if (sequence === undefined || previous !== 0) this.startMs = Number.NEGATIVE_INFINITY;
    return 0;
  }

  onWriteSent({ position }: Piped): void {
    this.lastWriteSent = Math.max(this.lastWriteSent, position);
  }

  /** Removes the stalled requests if their round can begin. */
  nextRound(): readonly Piped[] {
    if (this.active > 0 || this.#stalled.length === 0) return NONE;
    const round = this.#stalled.filter(({ state }) => state === STALLED);
    this.#stalled = [];
    return round.sort((a, b) => a.position - b.position);
  }

  onSucceeded({ position }: Piped, nowMs: number): void {
    this.progressMs = nowMs;
    this.#lastSucceeded = Math.max(this.#lastSucceeded, position);
  }

  /** Whether a later request has taken effect. */
  isOvertaken({ position }: Piped): boolean {
    return position < this.#lastSucceeded;
  }
}
