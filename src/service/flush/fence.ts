/** The fence of one flush, on the node that runs it (`src/docs/flush.md`): sets it, deletes keys up to it, and ends it. */
import type { Timer } from '../../ports/clock.js';
import type { FlushScope } from '../../replication/coordinator/flush-fences.js';
import type { Placement, ReplicaPeer } from '../../replication/peer.js';
import { SLOT_COUNT, slotOf } from '../../ring/slot.js';
import type { RequestOf } from '../../wire/peer-rpc.js';
import type { ClusterParts, ClusterPorts } from '../cluster/parts.js';
import { lackOfQuorum, neededOf, type QuorumRounds, type Retry } from './quorum-rounds.js';
import { FLUSH_FENCE, FLUSH_HOLD, FLUSH_KEYS } from './rpcs.js';

const RENEWAL_MS = 1000;
const NO_SLOTS: ReadonlySet<number> = new Set();

export interface FenceOptions {
  readonly parts: ClusterParts;
  readonly ports: ClusterPorts;
  readonly rounds: QuorumRounds;
  /** Undefined for all databases. */
  readonly database: number | undefined;
  /** 0 for the defaults. */
  readonly r: number;
  readonly w: number;
}

/** The members that have replied, each with the slots on which it does not count. */
type Replies = Map<ReplicaPeer, ReadonlySet<number>>;

export class Fence {
  /** No write that was acknowledged before the hold has a later version time. */
  time = 0;
  readonly #options: FenceOptions;
  readonly #scope: FlushScope;
  #renewal: Timer | undefined;

  private constructor(options: FenceOptions) {
    const { database, ports } = options;
    this.#options = options;
    this.#scope = { id: [ports.random.u32(), ports.random.u32()].join('-'), database };
  }

  /** Finds the fence's time, while the members hold their atomic operations. It changes no key. @throws KvError */
  static hold(options: FenceOptions): Promise<Fence> {
    return options.rounds.repeat(async (placement) => {
      const fence = new Fence(options);
      let isHeld = false;
      try {
        const retry = await fence.#hold(placement);
        isHeld = retry === undefined;
        return retry ?? fence;
      } finally {
        if (!isHeld) await fence.end();
      }
    });
  }

  async #hold(placement: Placement): Promise<Retry | undefined> {
    const replies: Replies = new Map();
    let highest = 0;
    const problem = await this.#options.rounds.run({
      rpc: FLUSH_HOLD,
      requestFor: () => ({ epoch: placement.epoch, ...this.#scope }),
      onReply(member, { time, nonVoting }) {
        replies.set(member, new Set(nonVoting));
        highest = Math.max(highest, time);
      },
      hasQuorum: () => this.#uncoveredSlot(placement, replies) === undefined,
    });
    this.time = highest;
    return this.#checkCoverage(placement, replies, problem);
  }

  /** Afterwards, every new write that is acknowledged has a later version time. @throws KvError */
  async begin(): Promise<void> {
    await this.#options.rounds.repeat(async (placement) => {
      const replies: Replies = new Map();
      const problem = await this.#options.rounds.run({
        rpc: FLUSH_FENCE,
        requestFor: () =>
          ({ step: 'begin', epoch: placement.epoch, ...this.#scope, time: this.time }) as const,
        onReply: (member) => replies.set(member, NO_SLOTS),
        hasQuorum: () => this.#uncoveredSlot(placement, replies) === undefined,
      });
      return this.#checkCoverage(placement, replies, problem);
    });
    this.#renewLater();
  }

  /**
   * Stores the fence's tombstone on the replicas of these keys, unless they hold a later version.
   * @param mayFail whether to return a key that its replicas refuse, instead of trying again.
   * @throws KvError
   */
  async delete(keys: readonly Uint8Array[], mayFail: (key: Uint8Array) => boolean): Promise<Uint8Array[]> {
    const { ports, rounds, w } = this.#options;
    const failed: Uint8Array[] = [];
    let left = keys;
    await rounds.repeat(async (placement) => {
      const targets = left.map((key) => {
        ports.hasher.hash(key);
        const slot = slotOf(ports.hasher.hi);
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

  /** A member that misses this ends the hold or the fence by itself. */
  end(): Promise<unknown> {
    if (this.#renewal !== undefined) this.#options.ports.clock.clearTimer(this.#renewal);
    return this.#announce({ step: 'end', id: this.#scope.id, relays: true });
  }

  /** A renewal also informs members that have connected or restarted since. */
  #renewLater(): void {
    this.#renewal = this.#options.ports.clock.setTimer(RENEWAL_MS, () => {
      this.#renewLater();
      void this.#announce({ step: 'set', ...this.#scope, time: this.time, relays: true });
    });
  }

  #announce(step: RequestOf<typeof FLUSH_FENCE>): Promise<unknown> {
    return this.#options.rounds.run({
      rpc: FLUSH_FENCE,
      requestFor: () => step,
      onReply() {},
      hasQuorum: () => true,
    });
  }

  #checkCoverage(placement: Placement, replies: Replies, problem: string): Retry | undefined {
    const slot = this.#uncoveredSlot(placement, replies);
    if (slot === undefined) return undefined;
    const owners = placement.owners(slot);
    return lackOfQuorum(slot, owners, neededOf(this.#options.r, placement.readQuorum, owners), problem);
  }

  #uncoveredSlot(placement: Placement, replies: Replies): number | undefined {
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owners = placement.owners(slot);
      let votes = 0;
      for (const owner of owners) if (replies.get(owner)?.has(slot) === false) votes++;
      if (votes < neededOf(this.#options.r, placement.readQuorum, owners)) return slot;
    }
    return undefined;
  }
}
