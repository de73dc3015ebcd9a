/** The fence of one flush, on the node that runs it (`src/docs/eviction.md`): sets it, deletes keys up to it, and ends it. */

import { definite, indefinite, KvError } from '../../../base/errors.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import type { Timer } from '../../../ports/clock.ts';
import type { FlushScope } from '../../../replication/coordinator/flush-fences.ts';
import type { Placement, ReplicaPeer } from '../../../replication/peer.ts';
import { SLOT_COUNT, slotOf } from '../../../ring/slot.ts';
import { isObservable } from '../../../service/cluster/clock-advance.ts';
import { Hold } from './hold.ts';
import type { FlushParts } from './quorum-rounds.ts';
import { Coverage, lackOfQuorum, neededOf, type QuorumRounds, Retry } from './quorum-rounds.ts';
import { FLUSH_FENCE, FLUSH_KEYS, isBehindFence } from './rpcs.ts';

const RENEWAL_MS = 1000;
/**
 * A flush makes this many attempts even after its time for retries has passed. One stall can use up that time, and the flush then
 * needs an attempt to notice the stall, and another to find the slow members.
 */
const ATTEMPTS_MIN = 4;

export interface FenceOptions {
  readonly parts: FlushParts;
  readonly rounds: QuorumRounds;
  /** Undefined for all databases. */
  readonly database: number | undefined;
  /** 0 for the defaults. */
  readonly r: number;
  readonly w: number;
}

export class Fence {
  /** No write that was acknowledged before the hold has a later version time. */
  time = 0;
  readonly #options: FenceOptions;
  readonly #hold: Hold;
  readonly #scope: FlushScope;
  #renewal: Timer | undefined;

  private constructor(options: FenceOptions, hold: Hold) {
    const { database, parts } = options;
    this.#options = options;
    this.#hold = hold;
    this.#scope = { id: [parts.random.u32(), parts.random.u32()].join('-'), database };
  }

  /**
   * Finds a fence that every live member has taken in place of its hold.
   * @returns undefined if the members would ignore its time. @throws KvError
   */
  static async hold(options: FenceOptions): Promise<Fence | undefined> {
    const hold = new Hold(options.parts, options.rounds, options.r);
    const attempt = async (placement: Placement) => {
      const fence = new Fence(options, hold);
      let result: Fence | Retry | undefined;
      try {
        result = await fence.#attempt(placement);
        return result;
      } finally {
        if (result !== fence) await fence.end();
      }
    };
    try {
      return await options.rounds.repeat(attempt, ATTEMPTS_MIN);
    } catch (error) {
      // The error is indeterminate if any member had the fence, because its atomic operations may have deleted old keys.
      throw error instanceof KvError && hold.mayHaveFenced
        ? indefinite(error.code, error.message, error)
        : error;
    }
  }

  async #attempt(placement: Placement): Promise<Fence | Retry | undefined> {
    const time = await this.#hold.take(this.#scope, placement);
    if (time instanceof Retry) return time;
    if (!isObservable(this.#options.parts, time)) return undefined;
    this.time = time;
    this.#renewLater();
    return (await this.#hold.confirm(this.#scope, time)) ?? this;
  }

  /** Afterwards, every new write that is acknowledged has a later version time. @throws KvError */
  async begin(): Promise<void> {
    await this.#options.rounds.repeat(async (placement) => {
      const coverage = new Coverage(placement, this.#options.r);
      const problem = await this.#options.rounds.run({
        rpc: FLUSH_FENCE,
        requestFor: () =>
          ({ step: 'begin', epoch: placement.epoch, ...this.#scope, time: this.time }) as const,
        onReply: (member) => coverage.add(member),
        hasQuorum: () => coverage.isComplete,
      });
      return coverage.check(problem);
    });
  }

  /**
   * Stores the fence's tombstone on the replicas of these keys, unless they hold a later version.
   * @param mayFail whether to return a key that its replicas refuse, instead of trying again.
   * @throws KvError
   */
  async delete(keys: readonly Uint8Array[], mayFail: (key: Uint8Array) => boolean): Promise<Uint8Array[]> {
    const { parts, rounds, w } = this.#options;
    const failed: Uint8Array[] = [];
    let left = keys;
    await rounds.repeat(async (placement) => {
      const targets = left.map((key) => {
        parts.hasher.hash(key);
        const slot = slotOf(parts.hasher.hi);
        const owners = placement.owners(slot);
        return { key, slot, owners, needed: neededOf(w, placement.writeQuorum, owners), copies: 0 };
      });
      const targetsOf = (member: ReplicaPeer) => targets.filter(({ owners }) => owners.includes(member));
      const problem = await rounds.run({
        rpc: FLUSH_KEYS,
        requestFor: (member) => {
          const own = targetsOf(member).map(({ key }) => key);
          return own.length === 0 ? undefined : { epoch: placement.epoch, time: this.time, keys: own };
        },
        onReply(member, reply) {
          const refused = new Set(reply.refused);
          for (const [i, target] of targetsOf(member).entries()) if (!refused.has(i)) target.copies++;
        },
        hasQuorum: () => targets.every(({ copies, needed }) => copies >= needed),
      });
      const undone = targets.filter(({ copies, needed }) => copies < needed);
      failed.push(...undone.map(({ key }) => key).filter(mayFail));
      const retried = undone.filter(({ key }) => !mayFail(key));
      left = retried.map(({ key }) => key);
      const [first] = retried;
      return first && lackOfQuorum(first.slot, first.owners, first.needed, problem);
    });
    return failed;
  }

  /**
   * Confirms that no live member has built on an old key after its fence lapsed, and that the replicas have kept all other nodes from
   * doing so. Starting again would not do, because a second fence would delete all writes since this one.
   * @throws KvError
   */
  async requireUnbreached(): Promise<void> {
    const { rounds } = this.#options;
    const step = { step: 'set', ...this.#scope, time: this.time, relays: false } as const;
    await rounds.repeat(async (placement) => {
      await rounds.awaitReturn(this.#hold.members);
      const names: string[] = [];
      const guards = new Set<ReplicaPeer>();
      const failures = await rounds.askEach(
        rounds.liveMembers(),
        FLUSH_FENCE,
        step,
        (member, { breached, guarded }) => {
          if (breached !== false) names.push(member.name);
          if (guarded === true) guards.add(member);
        },
      );
      if (names.length > 0) throw mayRemain(`a stall let its fence lapse on ${names.join(', ')}`);
      const failure = failures.find(({ error }) => !isBehindFence(error));
      return failure === undefined ? this.#checkGuards(placement, guards) : new Retry(failure.error);
    }, ATTEMPTS_MIN);
  }

  /**
   * Checks that every majority of each slot includes a *guard*, a replica that has enforced the fence throughout. Every prepare round
   * has then learned of the fence. If the flush's R is below a majority, R guards suffice.
   */
  #checkGuards(placement: Placement, guards: ReadonlySet<ReplicaPeer>): Retry | undefined {
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owners = placement.owners(slot);
      const others = owners.filter((owner) => !guards.has(owner));
      if (others.length < majority(owners.length)) continue;
      if (owners.length - others.length >= neededOf(this.#options.r, placement.readQuorum, owners)) continue;
      const names = others.map(({ name }) => name).join(', ');
      return new Retry(
        mayRemain(`a majority of slot ${slot} is down, or was without the fence for a time: ${names}`),
      );
    }
    return undefined;
  }

  /** A member that misses this ends the hold or the fence by itself. */
  end(): Promise<unknown> {
    if (this.#renewal !== undefined) this.#options.parts.clock.clearTimer(this.#renewal);
    return this.#options.rounds.announce({ step: 'end', id: this.#scope.id, relays: true });
  }

  /** A renewal also informs members that have connected or restarted since. */
  #renewLater(): void {
    const { parts, rounds } = this.#options;
    this.#renewal = parts.clock.setTimer(RENEWAL_MS, () => {
      this.#renewLater();
      void rounds.announce({ step: 'set', ...this.#scope, time: this.time, relays: true });
    });
  }
}

function mayRemain(cause: string): KvError {
  return definite('TIMEOUT', `old keys may remain, so run the flush again: ${cause}`);
}
