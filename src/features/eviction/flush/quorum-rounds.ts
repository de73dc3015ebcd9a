/** The rounds of a flush. Each asks all live members, and needs a quorum of the owners of some slots, under one configuration. */

import { definite, type KvError, requireKvError } from '../../../base/errors.ts';
import { requireMembership } from '../../../membership/availability.ts';
import { quorumOf } from '../../../membership/config/cluster-config.ts';
import { pause, within } from '../../../ports/pause.ts';
import type { Placement, RemotePeer, ReplicaPeer } from '../../../replication/peer.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import type { StoreParts } from '../../../service/cluster/parts.ts';
import { callLocally, type PeerRpc, type RpcHandler } from '../../../wire/peer-rpc.ts';
import { type FenceStep, FLUSH_FENCE } from './rpcs.ts';

const CALL_MS = 10_000;
/** How long a round that has its quorum waits for the other members. */
const SPARE_MS = 250;
const SPARE_ROUND_TRIPS = 2;
/** Long enough for a configuration to spread, or for an abandoned promise to be resolved. */
const RETRIES_MS = 5000;
const RETRIES_ROUND_TRIPS = 30;
const RETRY_PAUSE_MS = 30;
/** How long a member may take to connect again. */
const RETURN_MS = 1000;
const RETURN_ROUND_TRIPS = 10;
const LIVENESS_POLL_MS = 50;

export interface Round<Request, Reply> {
  readonly rpc: PeerRpc<Request, Reply>;
  /** Undefined leaves the member out. */
  readonly requestFor: (member: ReplicaPeer) => Request | undefined;
  readonly onReply: (member: ReplicaPeer, reply: Reply) => void;
  readonly hasQuorum: () => boolean;
}

interface Failure {
  readonly member: ReplicaPeer;
  readonly error: KvError;
}

/** The round may succeed if it is repeated. */
export class Retry {
  readonly error: KvError;

  constructor(error: KvError) {
    this.error = error;
  }
}

export type FlushParts = StoreParts<
  | 'accepted'
  | 'clock'
  | 'coordinator'
  | 'hasher'
  | 'hybridClock'
  | 'log'
  | 'memory'
  | 'peers'
  | 'random'
  | 'replica'
  | 'self'
  | 'transactions'
  | 'votes'
>;

export class QuorumRounds {
  readonly #parts: FlushParts;
  readonly #own: readonly RpcHandler[];
  readonly #requireNoLoad: () => void;

  /** @param own this node's handlers. @param requireNoLoad throws if a load has begun since the flush did. */
  constructor(parts: FlushParts, own: readonly RpcHandler[], requireNoLoad: () => void) {
    this.#requireNoLoad = requireNoLoad;
    this.#parts = parts;
    this.#own = own;
  }

  /** Replies may still arrive afterwards. @returns the error of a member, as the suffix of a message; empty if there was none. */
  async run<Request, Reply>({ rpc, requestFor, onReply, hasQuorum }: Round<Request, Reply>): Promise<string> {
    const { clock, coordinator } = this.#parts;
    let problem = '';
    let onQuorum = (): void => {};
    const quorum = new Promise<void>((resolve) => {
      onQuorum = resolve;
    });
    const ask = async (member: ReplicaPeer): Promise<void> => {
      const request = requestFor(member);
      if (request === undefined) return;
      try {
        onReply(member, await this.#call(member, rpc, request));
      } catch (error) {
        problem = `; ${member.name}: ${requireKvError(error).message}`;
      }
      if (hasQuorum()) onQuorum();
    };
    const all = Promise.all(this.liveMembers().map(ask));
    await Promise.race([all, quorum]);
    await within(clock, coordinator.roundTrips.waitMs(SPARE_MS, SPARE_ROUND_TRIPS), all);
    return problem;
  }

  /** Sends a step whose replies do not matter. */
  announce(step: FenceStep): Promise<unknown> {
    return this.run({ rpc: FLUSH_FENCE, requestFor: () => step, onReply() {}, hasQuorum: () => true });
  }

  /** Waits until each member has replied, has failed, or is no longer live. */
  async askEach<Request, Reply>(
    members: readonly ReplicaPeer[],
    rpc: PeerRpc<Request, Reply>,
    request: NoInfer<Request>,
    onReply: (member: ReplicaPeer, reply: Reply) => void,
  ): Promise<Failure[]> {
    const failures: Failure[] = [];
    const waiting = new Set(members);
    const ask = async (member: ReplicaPeer): Promise<void> => {
      try {
        onReply(member, await this.#call(member, rpc, request));
      } catch (error) {
        failures.push({ member, error: requireKvError(error) });
      }
      waiting.delete(member);
    };
    const all = Promise.all(members.map(ask));
    do await within(this.#parts.clock, LIVENESS_POLL_MS, all);
    while ([...waiting].some(takesPart));
    return failures;
  }

  liveMembers(): ReplicaPeer[] {
    return [...this.#parts.peers.links(), this.#parts.self].filter(takesPart);
  }

  /** Waits briefly for these members to be live. After a long stall of this node, its links are down although they are healthy. */
  async awaitReturn(members: readonly ReplicaPeer[]): Promise<void> {
    const { clock, coordinator } = this.#parts;
    const endMs = clock.monotonicMs() + coordinator.roundTrips.waitMs(RETURN_MS, RETURN_ROUND_TRIPS);
    while (!members.every(takesPart) && clock.monotonicMs() < endMs) await pause(clock, LIVENESS_POLL_MS);
  }

  /**
   * Repeats an attempt under the current placement, but never under that of a load or after one: the flush would delete restored keys.
   * @throws KvError, that of the last {@link Retry} after a few seconds and `attemptsMin` attempts.
   */
  async repeat<T>(attempt: (placement: Placement) => Promise<T | Retry>, attemptsMin = 1): Promise<T> {
    const { clock, coordinator } = this.#parts;
    const endMs = clock.monotonicMs() + coordinator.roundTrips.waitMs(RETRIES_MS, RETRIES_ROUND_TRIPS);
    for (let attempts = 1; ; attempts++) {
      requireMembership(coordinator.placement);
      this.#requireNoLoad();
      const result = await attempt(coordinator.placement);
      if (!(result instanceof Retry)) return result;
      if (clock.monotonicMs() >= endMs && attempts >= attemptsMin) throw result.error;
      await pause(clock, RETRY_PAUSE_MS);
    }
  }

  #call<Request, Reply>(member: ReplicaPeer, rpc: PeerRpc<Request, Reply>, request: Request): Promise<Reply> {
    return member.isSelf
      ? callLocally(this.#own, member.name, rpc, request)
      : (member as RemotePeer).call(rpc, request, CALL_MS);
  }
}

function takesPart({ isSelf, isLive }: ReplicaPeer): boolean {
  return isSelf || isLive;
}

/** Whether the members that have replied include R voting owners of every slot. */
export class Coverage {
  readonly #placement: Placement;
  readonly #r: number;
  /** The members that have replied, each with the slots on which it has no vote. */
  readonly #members = new Map<ReplicaPeer, ReadonlySet<number>>();

  constructor(placement: Placement, r: number) {
    this.#placement = placement;
    this.#r = r;
  }

  get isComplete(): boolean {
    return this.#uncoveredSlot() === undefined;
  }

  add(member: ReplicaPeer, nonVoting: readonly number[] = []): void {
    this.#members.set(member, new Set(nonVoting));
  }

  /** @throws KvError, like {@link lackOfQuorum}. */
  check(problem: string): Retry | undefined {
    const slot = this.#uncoveredSlot();
    if (slot === undefined) return undefined;
    const owners = this.#placement.owners(slot);
    return lackOfQuorum(slot, owners, neededOf(this.#r, this.#placement.readQuorum, owners), problem);
  }

  #uncoveredSlot(): number | undefined {
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owners = this.#placement.owners(slot);
      let votes = 0;
      for (const owner of owners) if (this.#members.get(owner)?.has(slot) === false) votes++;
      if (votes < neededOf(this.#r, this.#placement.readQuorum, owners)) return slot;
    }
    return undefined;
  }
}

/** R or W: the session's, or if that is 0, the cluster's. */
export function neededOf(requested: number, configured: number, owners: readonly ReplicaPeer[]): number {
  return requested || quorumOf(configured, owners.length);
}

/** The outcome of a round that has too few replies. @throws KvError if too few owners are live for a repetition. */
export function lackOfQuorum(
  slot: number,
  owners: readonly ReplicaPeer[],
  needed: number,
  problem: string,
): Retry {
  const live = owners.filter(({ isLive, isConnecting }) => isLive || isConnecting).length;
  const lack = live < needed ? `, and ${live} of ${owners.length} can answer` : problem;
  const error = definite('QUORUM_UNAVAILABLE', `a flush needs ${needed} replicas of slot ${slot}${lack}`);
  if (live < needed) throw error;
  return new Retry(error);
}
