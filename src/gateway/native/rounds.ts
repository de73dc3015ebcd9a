/**
 * Keeps the order of the CHANGEs or EVALs that a client sends on one key without waiting for their replies. They form a *round*, in which each
 * has a position. Once one has failed in a way that the client retries, the later ones are skipped, and the client sends them again
 * behind it. The same happens to one that would overtake a request that waits for a transaction outside its key's queue.
 */
import { type ErrorCode, KvError } from '../../base/errors.ts';
import type { RoundPlace } from '../../scheduling/round-place.ts';
import type { Body } from '../../wire/body.ts';
import { ROUND } from '../../wire/requests/change.ts';
import { parse } from '../../wire/schema.ts';

/** As many as a connection has requests in flight. A client that is overtaken in a forgotten round reports an error. */
const ROUNDS_MAX = 4096;
/** The errors that are the operation's own result. */
const FINAL_CODES: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'TOO_LARGE',
  'WRONG_TYPE',
  'PERMISSION_DENIED',
  'NO_SPACE',
  'CONFLICT',
  'SCRIPT_FAILED',
];

interface Round {
  /** The lowest position that has failed or was skipped. */
  failedAt: number;
  /** The positions that wait for a transaction. */
  readonly displaced: Set<number>;
}

/** By number, the rounds of one connection that have had a setback. */
export type Rounds = Map<number, Round>;

/** Undefined if the body of the request names no round. */
export function placeIn(rounds: Rounds, body: Body | undefined): PlaceInRound | undefined {
  const round = parse(ROUND, body?.round);
  return round && new PlaceInRound(rounds, round);
}

export class PlaceInRound implements RoundPlace {
  readonly previous: number;
  readonly #rounds: Rounds;
  readonly #number: number;
  readonly #position: number;
  #isSkipped = false;

  constructor(rounds: Rounds, [number, position, previous]: readonly [number, number, number]) {
    this.previous = previous;
    this.#rounds = rounds;
    this.#number = number;
    this.#position = position;
  }

  /** The reply to the request, given the outcome of its operation. */
  async replyAfter(outcome: Promise<Body>): Promise<Body> {
    try {
      const reply = await outcome;
      if (reply.refused === true || reply.redirected === true || reply.tooLong === true) this.onFailed();
      return reply;
    } catch (error) {
      this.onError(error);
      if (error instanceof KvError && error.definite && this.#isSkipped) return { skipped: true };
      throw error;
    } finally {
      this.#rounds.get(this.#number)?.displaced.delete(this.#position);
    }
  }

  takeTurn(): boolean {
    const round = this.#rounds.get(this.#number);
    if (round === undefined) return true;
    round.displaced.delete(this.#position);
    const isEarlier = (position: number) => position < this.#position;
    this.#isSkipped = false;
    if (isEarlier(round.failedAt) || round.displaced.values().some(isEarlier)) this.onSkipped();
    return !this.#isSkipped;
  }

  onSkipped(): void {
    this.#isSkipped = true;
    this.onFailed();
  }

  onDisplaced(): void {
    this.#round().displaced.add(this.#position);
  }

  onError(error: unknown): void {
    if (!(error instanceof KvError && FINAL_CODES.includes(error.code))) this.onFailed();
  }

  onFailed(): void {
    const round = this.#round();
    round.failedAt = Math.min(round.failedAt, this.#position);
  }

  #round(): Round {
    const rounds = this.#rounds;
    const round = rounds.getOrInsertComputed(this.#number, () => ({
      failedAt: Number.POSITIVE_INFINITY,
      displaced: new Set(),
    }));
    if (rounds.size > ROUNDS_MAX) forgetOldest(rounds);
    return round;
  }
}

/** A request that waits for a transaction runs without being sent again, so its client could not notice that it was overtaken. */
function forgetOldest(rounds: Rounds): void {
  const oldest = rounds.entries().find(([, { displaced }]) => displaced.size === 0);
  if (oldest !== undefined) rounds.delete(oldest[0]);
}
