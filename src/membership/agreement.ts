/**
 * Agreement on the cluster configuration (the member list, the quorum sizes and the state of rebalancing).
 *
 * Configurations are numbered by epoch. One instance of single-decree Paxos (Lamport, "Paxos Made Simple", 2001)
 * chooses the configuration of epoch e + 1. Its acceptors are up to five members, given by the *base* configuration
 * of epoch e (`config-acceptors.ts`). There is no leader: any member may propose. This class implements both roles.
 *
 * A proposer applies its pending changes to the base, and then:
 *
 * 1. Prepare. It sends CONFIG_PREPARE with the base and a new ballot. An acceptor promises to reject lower ballots, and
 *    returns the configuration that it has accepted for this epoch, if any.
 * 2. Accept. With promises from a majority, it sends CONFIG_ACCEPT. The value is the returned configuration with the
 *    highest ballot, or the proposer's own if none was returned. Once a majority has accepted, that value is chosen.
 * 3. Publish. It stores the chosen configuration and sends it to the members with CONFIG_PUSH. If another proposer's
 *    value was chosen, it applies its own changes again, on top of that value, in the next epoch.
 *
 * Invariant: at most one configuration is chosen for each epoch. It rests on three rules besides those of Paxos:
 *
 * - An acceptor takes part only in the instance that follows its own configuration, so a vote in one instance never
 *   counts in another. An acceptor that is behind first adopts the base from the request. An acceptor that is ahead
 *   rejects the request, and the proposer fetches its configuration.
 * - Promises and accepted values are durable before the acceptor replies (`cluster-state.ts`).
 * - An acceptor that may have lost durable data abstains until `vote-recovery.ts` has ended the instances in which it
 *   may have voted. It still votes in a unanimous ballot, which includes any acceptor that remembers what it forgot.
 *
 * Concurrent operators, a partition or the loss of the bootstrap node therefore cannot fork the configuration, and
 * changes can proceed while a majority of the acceptors is reachable.
 *
 * Disaster recovery is the one exception to the invariant. A member is *lost* when an operator force-removes it, or
 * when a node with an empty disk replaces it. If lost or abstaining acceptors leave no majority, the survivors
 * decide unanimously ({@link Agreement.electorate}), after the proposer has checked that no remaining member has a
 * newer configuration. A decision that only the lost members had stored is lost with them. This trusts the operator:
 * force-removed members that are merely partitioned, and form a majority of the acceptors, can keep deciding on their own.
 *
 * See `src/docs/membership.md`.
 */

import { assert, definite, indefinite, type KvError } from '../base/errors.ts';
import type { Clock } from '../ports/clock.ts';
import { crashOnAssertion, messageOrCrash } from '../ports/fatal-assertion.ts';
import type { Log } from '../ports/log.ts';
import { pause } from '../ports/pause.ts';
import type { Random } from '../ports/random.ts';
import { callLocally, handle, type PeerRpc, type RequestOf, type RpcMembers } from '../wire/peer-rpc.ts';
import { type Accepted, type Ballot, compareBallots, NO_BALLOT } from './ballot.ts';
import type { ClusterState } from './cluster-state.ts';
import { type ClusterConfig, type Member, majority, memberNamed } from './config/cluster-config.ts';
import { acceptorsByAge, acceptorsOf, withAcceptors } from './config/config-acceptors.ts';
import { storedLevelOf } from './config/feature-level.ts';
import { isUnformedFork } from './config/fork.ts';
import { type AcceptorReply, CONFIG_ACCEPT, CONFIG_PREPARE, CONFIG_PULL, CONFIG_PUSH } from './rpcs.ts';

/** Peer RPC to the other members, by name. */
export interface MemberRpc extends RpcMembers {
  /** `live`: connected and responsive. `silent`: connected, but its heartbeats are overdue. `down`: not connected. */
  connection(name: string): 'live' | 'silent' | 'down';
}

export interface AgreementOptions {
  readonly name: string;
  readonly state: ClusterState;
  readonly members: MemberRpc;
  readonly clock: Clock;
  readonly random: Random;
  /** Absent for a LAN. */
  readonly roundTrips?: { readonly farthestMs: number };
  readonly log: Log;
}

/**
 * Computes the next configuration from `config`. Returns `config` itself or undefined if there is nothing to change,
 * and throws to reject the change. It runs again for every attempt, each time on the newest configuration.
 *
 * `wasProposed` is true if an earlier attempt reached the accept phase, so `config` may already include the change.
 * The function must then recognize its own effect and return `config`, rather than apply it twice or throw.
 */
export type Change = (config: ClusterConfig, wasProposed: boolean) => ClusterConfig | undefined;

/** The acceptors of one instance, and how many of them form a quorum. */
interface Electorate {
  readonly names: readonly string[];
  readonly needed: number;
  /** Whether the quorum is a majority of the regular acceptors, and so intersects every other regular quorum. */
  readonly isMajority: boolean;
}

/** A call of {@link Agreement.change} that has not completed. */
interface PendingChange {
  readonly change: Change;
  readonly lost: readonly Member[];
  /** See {@link Agreement.changeLatest}. */
  readonly needsLatestBase: boolean;
  readonly resolve: (config: ClusterConfig) => void;
  readonly reject: (error: unknown) => void;
  /** Attempts that ended without choosing this change. */
  attempts: number;
  /** It was sent in a CONFIG_ACCEPT. From then on another proposer may complete it, even if this node fails. */
  wasProposed: boolean;
}

/** A phase found no quorum, and at least one acceptor abstained. */
class AbstentionError extends Error {}

const RPC_TIMEOUT_MS = 2000;
/** The longest random pause after the first failed attempt, or a round trip if that is more. It grows with each attempt, up to four times this. */
const BACKOFF_MS = 60;
const ATTEMPTS_MAX = 12;

export class Agreement {
  readonly handlers = [
    handle(CONFIG_PREPARE, (request) => this.onPrepare(request)),
    handle(CONFIG_ACCEPT, (request) => this.onAccept(request)),
  ];
  readonly #options: AgreementOptions;
  /**
   * The highest round that this proposer has used or seen. It need not be durable: acceptors reject a prepare that repeats a
   * ballot, so a ballot that is reused after a restart cannot win a second quorum.
   */
  #round = 0;
  /** Changes waiting to be proposed, oldest first. */
  #queue: PendingChange[] = [];
  #isProposing = false;
  /** Serializes the acceptor: each vote is durable before the next request is examined. */
  #acceptorQueue: Promise<unknown> = Promise.resolve();

  constructor(options: AgreementOptions) {
    this.#options = options;
  }

  /**
   * Applies `change` to the configuration, on top of any concurrent changes.
   * @param lost members that are permanently lost. They are matched by name and identity (the id of the data
   *   directory), so a replacement with the same name still counts as an acceptor.
   * @returns a chosen configuration that includes the change.
   * @throws KvError any error that `change` throws, or `CONFIG_CHANGING` after {@link ATTEMPTS_MAX} failed attempts.
   *   That error is indeterminate if an acceptor may have accepted the change.
   */
  change(change: Change, lost: readonly Member[] = []): Promise<ClusterConfig> {
    return this.#enqueue(change, lost, false);
  }

  /**
   * Like {@link change}, for an operator, who does not try again when this node learns of a newer configuration. If this node's
   * own already has the change, a prepare phase must first show that no successor was chosen, which might have undone it.
   */
  changeLatest(change: Change, lost: readonly Member[] = []): Promise<ClusterConfig> {
    return this.#enqueue(change, lost, true);
  }

  #enqueue(change: Change, lost: readonly Member[], needsLatestBase: boolean): Promise<ClusterConfig> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ change, lost, needsLatestBase, resolve, reject, attempts: 0, wasProposed: false });
      if (!this.#isProposing) void this.#proposeAll();
    });
  }

  async #proposeAll(): Promise<void> {
    this.#isProposing = true;
    while (this.#queue.length > 0) await this.#propose();
    this.#isProposing = false;
  }

  /**
   * One attempt. It proposes the pending changes as one configuration, so nodes that join together need one decision.
   */
  async #propose(): Promise<void> {
    const { state, clock, random } = this.#options;
    const base = state.config;
    if (base === undefined) {
      for (const pending of this.#dequeue(this.#queue))
        pending.reject(changeRejected('this node is still joining its cluster'));
      return;
    }
    const { next, batch } = this.#buildProposal(base);
    const [first] = batch;
    if (first === undefined) return;
    assert(next.clusterId === base.clusterId, 'a proposal is for the cluster of its base configuration');
    let problem = 'concurrent changes keep taking precedence';
    try {
      const chosen = await this.#decide(base, next, batch);
      // Compared by identity: this node's own value from an earlier ballot counts as foreign, and the changes run again.
      if (chosen === next) {
        for (const pending of this.#dequeue(batch)) pending.resolve(next);
        return;
      }
    } catch (error) {
      problem = messageOrCrash(clock, error);
    }
    for (const pending of batch) pending.attempts++;
    const exhausted = batch.filter(({ attempts }) => attempts >= ATTEMPTS_MAX);
    for (const pending of this.#dequeue(exhausted))
      pending.reject(pending.wasProposed ? indeterminate(problem) : changeRejected(problem));
    // The attempt failed or another proposal won. A random backoff keeps proposers from preempting each other forever.
    const backoffMs = Math.max(BACKOFF_MS, this.#options.roundTrips?.farthestMs ?? 0);
    const pauseMs = backoffMs * random.next() * Math.min(first.attempts, 4);
    await pause(clock, pauseMs);
  }

  /**
   * Applies the pending changes to `base` in order, and returns the result with the changes that it includes. Every
   * configuration but the first is built here, so no change has to keep the stored acceptors valid itself. The result
   * is `base` itself if the batch only needs it confirmed as the latest.
   */
  #buildProposal(base: ClusterConfig): { next: ClusterConfig; batch: readonly PendingChange[] } {
    let next = base;
    const batch: PendingChange[] = [];
    for (const pending of [...this.#queue]) {
      // The electorate depends on the lost members, so a change that names any is proposed alone.
      if (batch.length > 0 && (pending.lost.length > 0 || batch[0]!.lost.length > 0)) break;
      const changed = this.#applyChange(pending, next, batch.length === 0);
      if (changed === undefined) continue;
      if (changed !== next) next = { ...changed, epoch: base.epoch };
      batch.push(pending);
    }
    return { next: next === base ? base : withAcceptors({ ...next, epoch: base.epoch + 1 }), batch };
  }

  /**
   * Applies one change to `config`. Returns undefined if the change throws, or is a no-op that needs no ballot.
   * @param isOnChosenBase whether `config` is the chosen base. Only then is a no-op or an error final and reported to the
   *   caller. On top of other pending changes, which may never be chosen, the change stays queued.
   */
  #applyChange(
    pending: PendingChange,
    config: ClusterConfig,
    isOnChosenBase: boolean,
  ): ClusterConfig | undefined {
    try {
      const changed = pending.change(config, pending.wasProposed) ?? config;
      if (changed !== config) return changed;
      if (!isOnChosenBase) return undefined;
      // A change that reached the accept phase has already been through a prepare phase that found no successor.
      if (pending.needsLatestBase && !pending.wasProposed) return config;
      for (const { resolve } of this.#dequeue([pending])) resolve(config);
    } catch (error) {
      crashOnAssertion(this.#options.clock, error);
      if (isOnChosenBase) for (const { reject } of this.#dequeue([pending])) reject(error);
    }
    return undefined;
  }

  /** Removes these changes from the queue, so that the caller can resolve or reject them. */
  #dequeue(batch: readonly PendingChange[]): readonly PendingChange[] {
    this.#queue = this.#queue.filter((pending) => !batch.includes(pending));
    return batch;
  }

  /** Runs a regular ballot and, if abstentions leave that without a quorum, a unanimous one. */
  async #decide(
    base: ClusterConfig,
    next: ClusterConfig,
    batch: readonly PendingChange[],
  ): Promise<ClusterConfig> {
    const { lost } = batch[0]!;
    const electorate = this.electorate(base, lost);
    const gone = [...lost, ...base.members.filter(({ leaving }) => leaving === 'dead')];
    if (!electorate.isMajority) await this.#requireLatestBase(base, lost);
    // The copies of a fork may date from different epochs, so a majority of them can be unaware of a chosen successor.
    else if (isUnformedFork(base)) await this.#requireLatestBase(base, gone);
    try {
      return await this.#runBallot(base, next, batch, electorate);
    } catch (error) {
      if (!(error instanceof AbstentionError)) throw error;
      await this.#requireLatestBase(base, gone).catch((cause) => {
        throw new Error(
          `${error.message}, so every member must respond or be removed: ${messageOrCrash(this.#options.clock, cause)}`,
        );
      });
      return this.#runBallot(base, next, batch, unanimous(electorate.names));
    }
  }

  /**
   * Runs one ballot of Paxos for the epoch after `base`. Rejects if either phase fails to reach a quorum.
   * @returns the chosen configuration: `next`, or a value that an acceptor had accepted in an earlier ballot.
   */
  async #runBallot(
    base: ClusterConfig,
    next: ClusterConfig,
    batch: readonly PendingChange[],
    { names, needed, isMajority }: Electorate,
  ): Promise<ClusterConfig> {
    const ballot = { round: ++this.#round, by: this.#options.name };
    const proposal = { base, ballot, ...(!isMajority && { isUnanimous: true }) };
    const promises = await this.#askQuorum(names, CONFIG_PREPARE, proposal, needed);
    assert(promises.length >= needed, 'a proposer has a quorum of promises before it asks for acceptance');
    const config = highestAccepted(promises)?.config ?? next;
    // No acceptor of the quorum has accepted a successor, so none was chosen, and there is nothing to propose.
    if (config === base) return base;
    if (config === next) for (const pending of batch) pending.wasProposed = true;
    await this.#askQuorum(names, CONFIG_ACCEPT, { ...proposal, config }, needed);
    await this.#publish(base, config);
    return config;
  }

  /**
   * The quorum that chooses the successor of `base`. Normally it is a majority of the acceptors. If too many are lost
   * for that, it is all surviving acceptors. If none survives, it is the oldest remaining members, at every
   * feature level: no configuration stores that choice, so every version must compute it alike.
   */
  electorate(base: ClusterConfig, lost: readonly Member[]): Electorate {
    const isSurvivor = (member: Member): boolean => !isAmong(lost, member);
    const acceptors = acceptorsOf(base);
    const survivors = acceptors.filter(isSurvivor);
    const needed = majority(acceptors.length);
    if (survivors.length >= needed)
      return { names: survivors.map(({ name }) => name), needed, isMajority: true };
    const fallback = survivors.length > 0 ? survivors : acceptorsByAge(base.members.filter(isSurvivor));
    return unanimous(fallback.map(({ name }) => name));
  }

  /**
   * A recovery quorum need not intersect an earlier majority, which may already have chosen and published a successor
   * of `base`. So every remaining member must reply, and the attempt fails if one has a newer configuration.
   */
  async #requireLatestBase(base: ClusterConfig, lost: readonly Member[]): Promise<void> {
    const { name: own, state } = this.#options;
    for (const member of base.members)
      if (member.name !== own && !isAmong(lost, member)) await this.#adoptFrom(member.name);
    if (state.epoch !== base.epoch) throw new Error('another change was committed first');
  }

  /** Sends a request to the acceptors. Resolves once `needed` have agreed, and rejects once that is impossible. */
  #askQuorum<Q>(
    names: readonly string[],
    rpc: PeerRpc<Q, AcceptorReply>,
    request: NoInfer<Q>,
    needed: number,
  ): Promise<AcceptorReply[]> {
    const { name: own, members } = this.#options;
    const agreed: AcceptorReply[] = [];
    let failed = 0;
    let abstention: AbstentionError | undefined;
    return new Promise((resolve, reject) => {
      for (const name of names) {
        const call =
          name === own
            ? callLocally(this.handlers, own, rpc, request)
            : members.call(name, rpc, request, RPC_TIMEOUT_MS);
        call.then(
          (reply) => {
            this.#round = Math.max(this.#round, reply.promised?.round ?? 0);
            if (reply.agreed && agreed.push(reply) === needed) resolve(agreed);
            if (reply.abstains === true)
              abstention ??= new AbstentionError(`${name} may have lost its votes along with its data`);
            if (!reply.agreed) this.#onRejected(name, reply).then(countFailure, countFailure);
          },
          (error) => {
            countFailure(`${name}: ${messageOrCrash(this.#options.clock, error)}`);
          },
        );
      }
      const countFailure = (problem?: unknown): void => {
        failed++;
        const reason = typeof problem === 'string' ? problem : 'another change is in progress';
        if (names.length - failed < needed) reject(abstention ?? new Error(reason));
      };
    });
  }

  /**
   * If the acceptor rejected the request because it has a newer configuration, fetches and adopts that configuration.
   */
  async #onRejected(name: string, { isNewer }: AcceptorReply): Promise<void> {
    if (isNewer === true && name !== this.#options.name) await this.#adoptFrom(name);
  }

  async #adoptFrom(name: string): Promise<void> {
    const { state, members } = this.#options;
    const { config } = await members.call(name, CONFIG_PULL, {}, RPC_TIMEOUT_MS);
    if (config !== undefined) await state.adopt(config);
  }

  /** CONFIG_PREPARE: the acceptor promises to reject lower ballots, and returns the value that it has accepted. */
  onPrepare(request: RequestOf<typeof CONFIG_PREPARE>): Promise<AcceptorReply> {
    const { ballot } = request;
    return this.#asAcceptor(request, async () => {
      const { state } = this.#options;
      const { promised = NO_BALLOT, accepted } = state.vote ?? {};
      if (compareBallots(ballot, promised) <= 0) return { agreed: false, promised };
      await state.recordVote(ballot, accepted);
      return { agreed: true, ...(accepted === undefined ? {} : { accepted }) };
    });
  }

  /** CONFIG_ACCEPT: the acceptor accepts the configuration, unless it has promised a higher ballot. */
  onAccept(request: RequestOf<typeof CONFIG_ACCEPT>): Promise<AcceptorReply> {
    const { base, ballot, config } = request;
    return this.#asAcceptor(request, async () => {
      const { state } = this.#options;
      if (config?.epoch !== base.epoch + 1)
        throw definite('BAD_REQUEST', 'malformed CONFIG_ACCEPT: invalid configuration or epoch');
      if (storedLevelOf(config) < storedLevelOf(state.config))
        throw definite('BAD_REQUEST', 'the proposed configuration lowers the feature level');
      if (!this.mayAccept(ballot)) return { agreed: false, promised: state.vote?.promised };
      await state.recordVote(ballot, { ballot, config });
      return { agreed: true };
    });
  }

  /** An acceptor never accepts a ballot below its promise. */
  mayAccept(ballot: Ballot): boolean {
    return compareBallots(ballot, this.#options.state.vote?.promised ?? NO_BALLOT) >= 0;
  }

  /**
   * An acceptor stores one vote, for the epoch after its own. It cannot serve an earlier instance, because it has
   * discarded its vote for that instance.
   */
  isInInstanceAfter({ epoch }: ClusterConfig): boolean {
    return this.#options.state.epoch === epoch;
  }

  /** The checks that both acceptor requests share. Brings this node up to the request's base, then runs `vote`. */
  #asAcceptor(
    { base, isUnanimous }: RequestOf<typeof CONFIG_PREPARE>,
    vote: () => Promise<AcceptorReply>,
  ): Promise<AcceptorReply> {
    const { state } = this.#options;
    const result = this.#acceptorQueue.then(async () => {
      await state.adopt(base);
      if (state.config?.clusterId !== base.clusterId)
        throw definite('NOT_A_MEMBER', 'the proposal is for another cluster');
      if (!this.isInInstanceAfter(base)) return { agreed: false, isNewer: true }; // This acceptor is ahead.
      if (state.abstains && isUnanimous !== true) return { agreed: false, abstains: true };
      return vote();
    });
    this.#acceptorQueue = result.catch(() => undefined);
    return result;
  }

  /**
   * Stores a chosen configuration and pushes it to the old and new members. The push is best effort: a member that
   * misses it sees the higher epoch in the next heartbeat and fetches the configuration.
   */
  async #publish(base: ClusterConfig, config: ClusterConfig): Promise<void> {
    const { name: own, clock, state, members, log } = this.#options;
    const push = (name: string): void => {
      if (name === own || members.connection(name) === 'down') return;
      members.call(name, CONFIG_PUSH, { config }, RPC_TIMEOUT_MS).catch((error) => {
        log.debug('could not push the new configuration to a member', {
          member: name,
          error: messageOrCrash(clock, error),
        });
      });
    };
    // Notify removed members first, because adopting the configuration closes the links to them.
    for (const { name } of base.members) if (memberNamed(config, name) === undefined) push(name);
    try {
      await state.adopt(config);
    } finally {
      // The configuration is chosen, so publish it even if this node failed to store it.
      for (const { name } of config.members) push(name);
    }
  }
}

function unanimous(names: readonly string[]): Electorate {
  return { names, needed: names.length, isMajority: false };
}

function isAmong(members: readonly Member[], { name, identity }: Member): boolean {
  return members.some((member) => member.name === name && member.identity === identity);
}

/** The accepted value with the highest ballot. It may already have been chosen, so the proposer must propose it. */
function highestAccepted(promises: readonly AcceptorReply[]): Accepted | undefined {
  let best: Accepted | undefined;
  for (const { accepted } of promises) {
    if (accepted !== undefined && (best === undefined || compareBallots(accepted.ballot, best.ballot) > 0))
      best = accepted;
  }
  return best;
}

/** An indeterminate outcome: an acceptor may have accepted the change, and a later proposer would then complete it. */
function indeterminate(reason: string): KvError {
  return indefinite('CONFIG_CHANGING', `the outcome of the cluster change is not known yet: ${reason}`);
}

/** A definite rejection that the caller may retry. */
export function changeRejected(reason: string): KvError {
  return definite('CONFIG_CHANGING', `cannot change the cluster now: ${reason}`);
}
