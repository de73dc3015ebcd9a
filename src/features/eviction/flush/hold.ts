/**
 * The hold of a flush, on the node that runs it (`src/docs/eviction.md`): it finds the fence's time, and confirms that no live member ran
 * an atomic operation between its report and the fence.
 */

import { definite } from '../../../base/errors.ts';
import { type FlushScope, holdMsOf } from '../../../replication/coordinator/flush-fences.ts';
import type { Placement, ReplicaPeer } from '../../../replication/peer.ts';
import type { ReplyOf } from '../../../wire/peer-rpc.ts';
import type { FlushParts } from './quorum-rounds.ts';
import { Coverage, type QuorumRounds, Retry } from './quorum-rounds.ts';
import { EXTRA_HOLD_MS_MAX, type FenceStep, FLUSH_FENCE, FLUSH_HOLD, isBehindFence } from './rpcs.ts';

/** All attempts of a flush share one instance, so that a later attempt knows which members were slow. */
export class Hold {
  /** Whether a member may have taken the fence of some attempt. */
  mayHaveFenced = false;
  readonly #parts: FlushParts;
  readonly #rounds: QuorumRounds;
  readonly #r: number;
  /** The members that an attempt has missed. Later attempts ask them first, so that the others' holds do not lapse meanwhile. */
  readonly #slow = new Set<ReplicaPeer>();
  /** The members whose reports the last attempt used to choose the fence's time. */
  #reported = new Set<ReplicaPeer>();
  #lastId = '';

  constructor(parts: FlushParts, rounds: QuorumRounds, r: number) {
    this.#parts = parts;
    this.#rounds = rounds;
    this.#r = r;
  }

  get members(): ReplicaPeer[] {
    return [...this.#reported];
  }

  /** @returns the fence's time. @throws KvError */
  async take(scope: FlushScope, placement: Placement): Promise<number | Retry> {
    const rounds = this.#rounds;
    await rounds.awaitReturn(this.members);
    const request = { epoch: placement.epoch, ...scope };
    const coverage = new Coverage(placement, this.#r);
    const reported = new Set<ReplicaPeer>();
    let time = 0;
    const record = (member: ReplicaPeer, reply: ReplyOf<typeof FLUSH_HOLD>) => {
      reported.add(member);
      coverage.add(member, reply.nonVoting);
      time = Math.max(time, reply.time);
    };
    const { clock, coordinator } = this.#parts;
    const extraMs = Math.min(EXTRA_HOLD_MS_MAX, 2 * (await this.#slowRoundTripMs()));
    this.#lastId = scope.id;
    const [failure] = await rounds.askEach(this.#liveSlow(), FLUSH_HOLD, { ...request, extraMs }, record);
    if (failure !== undefined) return unheld(failure.member, `did not hold: ${failure.error.message}`);
    const [live, startMs] = [rounds.liveMembers(), clock.monotonicMs()];
    const problem = await rounds.run({
      rpc: FLUSH_HOLD,
      requestFor: (member) => (reported.has(member) ? undefined : request),
      onReply: record,
      hasQuorum: () => coverage.isComplete,
    });
    if (clock.monotonicMs() - startMs > holdMsOf(coordinator.roundTrips)) await rounds.awaitReturn(live);
    // Copy the set, because a report that arrives from now on has not contributed to the returned time.
    this.#reported = new Set(reported);
    const missed = rounds.liveMembers().filter((member) => !reported.has(member));
    for (const member of missed) this.#slow.add(member);
    return coverage.check(problem) ?? (missed[0] && unheld(missed[0], `did not hold${problem}`)) ?? time;
  }

  #liveSlow(): ReplicaPeer[] {
    return this.#rounds.liveMembers().filter((member) => this.#slow.has(member));
  }

  /** Times a harmless request, because a link's estimate lags behind a new delay. */
  async #slowRoundTripMs(): Promise<number> {
    const { clock } = this.#parts;
    const startMs = clock.monotonicMs();
    const step = { step: 'end', id: this.#lastId, relays: false } as const;
    await this.#rounds.askEach(this.#liveSlow(), FLUSH_FENCE, step, () => {});
    return Math.ceil(clock.monotonicMs() - startMs);
  }

  /** Replaces each live member's hold with the fence. */
  async confirm(scope: FlushScope, time: number): Promise<Retry | undefined> {
    const step = { step: 'set', ...scope, time, ifHeld: true, relays: false } as const;
    // If this node has stalled, its own hold has lapsed too, and no member needs to see a fence that would be withdrawn.
    const retry = await this.#confirmOn([this.#parts.self], step);
    if (retry !== undefined) return retry;
    this.mayHaveFenced = true;
    const peers = new Set([...this.members, ...this.#rounds.liveMembers()].filter(({ isSelf }) => !isSelf));
    const confirming = this.#confirmOn([...peers], step);
    // The link to a member may have failed since its report.
    void this.#rounds.announce({ ...step, relays: true });
    return confirming;
  }

  async #confirmOn(members: ReplicaPeer[], step: FenceStep): Promise<Retry | undefined> {
    let lapsed: ReplicaPeer | undefined;
    const failures = await this.#rounds.askEach(members, FLUSH_FENCE, step, (member, { held }) => {
      if (held !== true || !this.#reported.has(member)) lapsed = member;
    });
    if (lapsed !== undefined) return unheld(lapsed, 'lost its hold in a stall or a restart');
    const failure = failures.find(({ error }) => !isBehindFence(error));
    return failure && unheld(failure.member, `did not confirm its hold: ${failure.error.message}`);
  }
}

function unheld({ name }: ReplicaPeer, problem: string): Retry {
  return new Retry(
    definite(
      'TIMEOUT',
      `a flush must hold the atomic operations of every live member, but ${name} ${problem}`,
    ),
  );
}
