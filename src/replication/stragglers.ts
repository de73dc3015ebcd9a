/**
 * Bounds the wait of a request that asks several members at once, and can do without some of them. A frozen member counts as live for two
 * seconds, and its RPC fails only at its timeout. Safety never rests on this wait.
 */
import type { Clock, Timer } from '../ports/clock.ts';
import type { ReplyTimes } from './reply-times.ts';
import type { RoundTrips } from './round-trips.ts';

const STRAGGLER_MS = 100;
const STRAGGLER_ROUND_TRIPS = 2;

export interface AskedMember {
  readonly replyTimes: Pick<ReplyTimes, 'isStalled'>;
}

export class Stragglers {
  readonly #clock: Clock;
  readonly #roundTrips: RoundTrips;

  constructor(clock: Clock, roundTrips: RoundTrips) {
    this.#clock = clock;
    this.#roundTrips = roundTrips;
  }

  /** How long to wait for a member that is not needed. */
  get waitMs(): number {
    return this.#roundTrips.waitMs(STRAGGLER_MS, STRAGGLER_ROUND_TRIPS);
  }

  /**
   * Asks all members, and waits until every call has ended. Once there are enough replies, it waits only {@link waitMs} more, and not
   * for stalled members. The calls that are left over continue.
   * @param ask handles the member's reply or failure. If it rejects in time, so does the result.
   * @param isEnough checked whenever a call ends. By default, half of the calls must have ended.
   */
  askAll<Member extends AskedMember>(
    members: readonly Member[],
    ask: (member: Member) => Promise<unknown>,
    isEnough?: () => boolean,
  ): Promise<void> {
    const clock = this.#clock;
    const pending = new Set(members);
    const hasEnough = isEnough ?? (() => 2 * pending.size <= members.length);
    let timer: Timer | undefined;
    return new Promise<void>((resolve, reject) => {
      const onEnded = (member: Member): void => {
        if (!pending.delete(member)) return;
        if (pending.size === 0) return resolve();
        if (timer === undefined && !hasEnough()) return;
        if ([...pending].every(({ replyTimes }) => replyTimes.isStalled)) return resolve();
        // After a stall of this node, the replies may be waiting in a socket.
        timer ??= clock.setTimer(this.waitMs, () => clock.defer(resolve));
      };
      if (members.length === 0) resolve();
      for (const member of members)
        ask(member)
          .then(() => onEnded(member))
          .catch(reject);
    }).finally(() => {
      pending.clear();
      if (timer !== undefined) clock.clearTimer(timer);
    });
  }
}
