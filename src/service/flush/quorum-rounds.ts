/** The rounds of a flush. Each asks all live members, and needs a quorum of the owners of some slots, under one configuration. */
import { definite, type KvError, requireKvError } from '../../base/errors.js';
import { requireMembership } from '../../membership/availability.js';
import { quorumOf } from '../../membership/config/cluster-config.js';
import { pause, within } from '../../ports/pause.js';
import type { Placement, RemotePeer, ReplicaPeer } from '../../replication/peer.js';
import { callLocally, type PeerRpc, type RpcHandler } from '../../wire/peer-rpc.js';
import type { ClusterParts } from '../cluster/parts.js';

const CALL_MS = 10_000;
/** How long a round that has its quorum waits for the other members. */
const SPARE_MS = 250;
const SPARE_ROUND_TRIPS = 2;
/** Long enough for a configuration to spread, or for an abandoned promise to be resolved. */
const RETRIES_MS = 5000;
const RETRIES_ROUND_TRIPS = 30;
const RETRY_PAUSE_MS = 30;

export interface Round<Request, Reply> {
  readonly rpc: PeerRpc<Request, Reply>;
  /** Undefined leaves the member out. */
  readonly requestFor: (member: ReplicaPeer) => Request | undefined;
  readonly onReply: (member: ReplicaPeer, reply: Reply) => void;
  readonly hasQuorum: () => boolean;
}

/** The round may succeed if it is repeated. */
export class Retry {
  readonly error: KvError;

  constructor(error: KvError) {
    this.error = error;
  }
}

export class QuorumRounds {
  readonly #parts: ClusterParts;
  readonly #own: readonly RpcHandler[];

  /** @param own this node's handlers. */
  constructor(parts: ClusterParts, own: readonly RpcHandler[]) {
    this.#parts = parts;
    this.#own = own;
  }

  /** Replies may still arrive afterwards. @returns the error of a member, as the suffix of a message; empty if there was none. */
  async run<Request, Reply>({ rpc, requestFor, onReply, hasQuorum }: Round<Request, Reply>): Promise<string> {
    const { self, peers, clock, coordinator } = this.#parts;
    let problem = '';
    let onQuorum = (): void => {};
    const quorum = new Promise<void>((resolve) => {
      onQuorum = resolve;
    });
    const ask = async (member: ReplicaPeer): Promise<void> => {
      const request = requestFor(member);
      if (request === undefined) return;
      const call = member.isSelf
        ? callLocally(this.#own, member.name, rpc, request)
        : (member as RemotePeer).call(rpc, request, CALL_MS);
      try {
        onReply(member, await call);
      } catch (error) {
        problem = `; ${member.name}: ${requireKvError(error).message}`;
      }
      if (hasQuorum()) onQuorum();
    };
    const all = Promise.all([...[...peers.links()].filter(({ isLive }) => isLive), self].map(ask));
    await Promise.race([all, quorum]);
    await within(clock, coordinator.roundTrips.waitMs(SPARE_MS, SPARE_ROUND_TRIPS), all);
    return problem;
  }

  /** Repeats an attempt under the current placement. @throws KvError, that of the last {@link Retry} after a few seconds. */
  async repeat<T>(attempt: (placement: Placement) => Promise<T | Retry>): Promise<T> {
    const { clock, coordinator } = this.#parts;
    const endMs = clock.monotonicMs() + coordinator.roundTrips.waitMs(RETRIES_MS, RETRIES_ROUND_TRIPS);
    for (;;) {
      requireMembership(coordinator.placement);
      const result = await attempt(coordinator.placement);
      if (!(result instanceof Retry)) return result;
      if (clock.monotonicMs() >= endMs) throw result.error;
      await pause(clock, RETRY_PAUSE_MS);
    }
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
