/**
 * Groups that wait on this replica for the holds of older ones, before they take any of their own. A hold lasts a round trip or two, whereas a
 * refusal ends the prefix, and so costs its connection two more fsyncs.
 *
 * Only a younger group waits for an older one, so waits form no cycle. To the protocol, a wait is a delayed GROUP_STAGE.
 */
import type { Clock } from '../../ports/clock.ts';
import type { Holds } from '../replica/holds.ts';
import type { RoundTrips } from '../round-trips.ts';
import type { HeldGroup } from './held-group.ts';
import { holdWaitMs } from './limits.ts';

interface Waiting {
  readonly group: HeldGroup;
  readonly untilMs: number;
  readonly resume: () => void;
}

export class WaitingGroups {
  readonly #clock: Clock;
  readonly #holds: Holds;
  readonly #roundTrips: RoundTrips;
  readonly #waiting = new Set<Waiting>();
  /** Those whose key has become free. */
  readonly #woken: Waiting[] = [];
  #isResuming = false;

  constructor({ clock, holds, roundTrips }: { clock: Clock; holds: Holds; roundTrips: RoundTrips }) {
    this.#clock = clock;
    this.#holds = holds;
    this.#roundTrips = roundTrips;
  }

  /** Calls `resume` once, now or when the group's turn has come or its time is up. */
  add(group: HeldGroup, resume: () => void): void {
    if (this.#holds.size === 0) return resume();
    const waiting = { group, untilMs: this.#clock.monotonicMs() + holdWaitMs(this.#roundTrips), resume };
    this.#waiting.add(waiting);
    this.#examine(waiting);
  }

  #examine(waiting: Waiting): void {
    if (!this.#waiting.has(waiting)) return;
    const { stage, number, isUndecided } = waiting.group;
    if (isUndecided && this.#clock.monotonicMs() < waiting.untilMs) {
      const wake = () => void this.#woken.push(waiting);
      for (stage.rewind(); stage.nextKey();)
        if (this.#holds.tryWait(stage.key, stage.nextRecord(), number, wake)) return;
    }
    this.#waiting.delete(waiting);
    waiting.resume();
  }

  /** A group has released all its holds. The oldest of the groups that have waited for it go first. */
  onReleased(): void {
    if (this.#isResuming) return;
    this.#isResuming = true;
    while (this.#woken.length > 0)
      for (const waiting of this.#woken.splice(0).sort((a, b) => a.group.number - b.group.number))
        this.#examine(waiting);
    this.#isResuming = false;
  }

  onSweep(nowMs: number): void {
    for (const waiting of [...this.#waiting]) if (nowMs >= waiting.untilMs) this.#examine(waiting);
  }
}
