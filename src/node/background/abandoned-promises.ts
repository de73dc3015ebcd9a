/**
 * Resolves Paxos promises abandoned by failed proposers. The next request for the key would also resolve one, but may
 * never come, and an outstanding promise makes a recovering replica wait for all its peers.
 *
 * The keys that the voting gate withholds are rewritten at the start and on every tick, because each has one voting replica less.
 */

import type { Clock } from '../../ports/clock.ts';
import { within } from '../../ports/pause.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { NodeParts } from '../node-parts.ts';

const INTERVAL_MS = 5000;
/** A start may withhold tens of thousands of keys, and the clients' operations would queue behind all their rewrites. */
export const REWRITES_MAX = 128;

export class AbandonedPromises implements BackgroundTask {
  readonly #parts: Pick<NodeParts, 'promises' | 'coordinator'>;
  readonly #clock: Clock;
  #nextMs = 0;
  /** The pass over the withheld keys that is in flight. */
  #pass: Promise<unknown> | undefined;

  constructor(parts: Pick<NodeParts, 'promises' | 'coordinator'>, clock: Clock) {
    this.#parts = parts;
    this.#clock = clock;
  }

  /**
   * Call it once the start is confirmed. If all replicas have restarted, they all withhold the same keys, and reads of those fail.
   * @returns when each has had one attempt, or after the timeout of a request.
   */
  async onConfirmed(): Promise<void> {
    const pass = this.#rewriteWithheld();
    if (pass !== undefined)
      await within(this.#clock, this.#parts.coordinator.roundTrips.requestTimeoutMs, pass);
  }

  onTick(nowMs: number): void {
    const { promises, coordinator } = this.#parts;
    void this.#rewriteWithheld();
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + INTERVAL_MS;
    for (const key of promises.overdueKeys()) void coordinator.rewrite(key);
    promises.evictEnded();
  }

  #rewriteWithheld(): Promise<unknown> | undefined {
    const { promises, coordinator } = this.#parts;
    if (this.#pass !== undefined || !promises.hasNonVotingKeys) return this.#pass;
    const keys = promises.nonVotingKeys();
    const rewriteInTurn = async (): Promise<void> => {
      for (const key of keys) await coordinator.rewrite(key);
    };
    this.#pass = Promise.all(Array.from({ length: REWRITES_MAX }, rewriteInTurn))
      // A rewrite never rejects, so this is a bug in the middle of a request.
      .catch((error: unknown) =>
        this.#clock.defer(() => {
          throw error;
        }),
      )
      .finally(() => {
        this.#pass = undefined;
      });
    return this.#pass;
  }
}
