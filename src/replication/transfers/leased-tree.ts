/** The leases that one transfer has on the replicas of its key (`tree-leases.ts`). */

import { definite, type KvError } from '../../base/errors.ts';
import type { NamedPage } from '../../collections/tree/page-source.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import type { Clock } from '../../ports/clock.ts';
import { asKvErrorOrCrash } from '../../ports/fatal-assertion.ts';
import { pause, within } from '../../ports/pause.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { PeerRpc } from '../../wire/peer-rpc.ts';
import { batchesOf } from '../pages/batches.ts';
import { holders, isResponsive, type Placement, type ReplicaPeer } from '../peer.ts';
import { type LeaseRequest, TREE_LEASE, type TreeLeases } from './tree-leases.ts';

export interface LeaseContext {
  readonly clock: Clock;
  readonly coordinator: { readonly placement: Placement };
  readonly peers: { call<Q, R>(name: string, rpc: PeerRpc<Q, R>, request: Q, timeoutMs: number): Promise<R> };
  readonly self: { readonly name: string };
  readonly leases: Pick<TreeLeases, 'onRequest'>;
}

const CALL_TIMEOUT_MS = 5000;
/** How long a step waits for the other responsive replicas once a majority has replied. They fetch what they miss. */
const SPARE_WAIT_MS = 500;
/** A step keeps trying for this long, to outlast a cutover or a reconnection. */
const RETRY_MS = 3000;
const RETRY_PAUSE_MS = 200;
const MESSAGE_BYTES_MAX = 1024 * 1024;

export class LeasedTree {
  /** The members that were asked for a lease. They keep the pages even if the slot moves. */
  readonly members = new Set<string>();
  readonly #context: LeaseContext;
  readonly #slot: number;
  readonly #subject: { readonly lease: string; readonly key: Uint8Array };
  /** A member with a step in flight is sent no other, so a slow one cannot fill its link. */
  readonly #busy = new Set<string>();
  #renewal: LeaseRequest;
  readonly #room: { readonly admitted?: true };
  #isReleased = false;

  /** @param skipsRoomCheck full replicas store the pages too. */
  constructor(context: LeaseContext, id: string, key: KeyRef, skipsRoomCheck = false) {
    this.#room = skipsRoomCheck ? { admitted: true } : {};
    this.#context = context;
    this.#slot = slotOf(key.hashHi);
    this.#subject = { lease: id, key: key.key() };
    this.#renewal = { step: 'put', ...this.#subject, pages: [] };
  }

  /** Waits for no reply: a read finds out whether a pin came too late. */
  pin(root: Uint8Array): void {
    for (const { name } of holders(this.#context.coordinator.placement, this.#slot)) this.members.add(name);
    this.#renewal = { step: 'pin', ...this.#subject, root };
    this.renew();
  }

  /** Stores the pages on at least a majority. @throws KvError */
  async put(all: readonly NamedPage[]): Promise<void> {
    const sized = all.map((page) => ({ ...page, length: page.bytes.length }));
    for (const pages of batchesOf(sized, MESSAGE_BYTES_MAX))
      await this.#askMajority({ step: 'put', ...this.#subject, ...this.#room, pages });
  }

  /** Resolves with whether a majority has the whole tree by now. @throws KvError */
  complete(root: Uint8Array): Promise<boolean> {
    return this.#askMajority({ step: 'complete', ...this.#subject, ...this.#room, root });
  }

  /** Waits until a majority has the whole tree. @throws KvError */
  async completeAll(root: Uint8Array, onWait: () => void): Promise<void> {
    while (!(await this.complete(root))) onWait();
  }

  /** Whether a majority has the whole tree, or gets it from the other replicas. It retries no failure, and waits for no further replica. */
  tryComplete(root: Uint8Array, onWait: () => void): Promise<boolean> {
    const owners = this.#context.coordinator.placement.owners(this.#slot);
    const request: LeaseRequest = { step: 'complete', ...this.#subject, ...this.#room, root };
    const needed = majority(owners.length);
    let [completed, possible] = [0, owners.length];
    const isOpen = () => completed < needed && possible >= needed;
    const completes = async ({ name, isLive }: ReplicaPeer): Promise<boolean> => {
      while (isLive && isOpen()) {
        this.members.add(name);
        const reply = await this.#call(name, request);
        if (reply !== false) return reply === true;
        onWait();
      }
      return false;
    };
    return new Promise((resolve, reject) => {
      for (const owner of owners)
        completes(owner).then((isComplete) => {
          if (isComplete) completed++;
          else possible--;
          if (!isOpen()) resolve(completed >= needed);
        }, reject);
      if (!isOpen()) resolve(false);
    });
  }

  renew(): void {
    if (!this.#isReleased) this.#notify(this.#renewal);
  }

  release(): void {
    this.#isReleased = true;
    this.#notify({ step: 'release', lease: this.#subject.lease });
  }

  /** A member that misses this gets the next renewal, or ends the lease by itself. */
  #notify(request: LeaseRequest): void {
    for (const name of this.members) void this.#call(name, request);
  }

  async #askMajority(request: LeaseRequest): Promise<boolean> {
    const { clock, coordinator } = this.#context;
    const deadlineMs = clock.monotonicMs() + RETRY_MS;
    const replies: Replies = new Map();
    for (;;) {
      if (this.#isReleased) throw lostTransfer();
      const owners = coordinator.placement.owners(this.#slot);
      await this.#ask(owners, request, replies);
      if (hasMajority(owners, replies, isAnswer))
        return hasMajority(owners, replies, (reply) => reply === true);
      const error = failureOf(owners, replies);
      if (error.code === 'NO_SPACE' || clock.monotonicMs() >= deadlineMs) throw error;
      await pause(clock, RETRY_PAUSE_MS);
    }
  }

  async #ask(owners: readonly ReplicaPeer[], request: LeaseRequest, replies: Replies): Promise<void> {
    const asked = owners.filter(
      ({ name, isLive }) => isLive && !this.#busy.has(name) && !isAnswer(replies.get(name)),
    );
    let onMajority!: () => void;
    const enough = new Promise<void>((resolve) => {
      onMajority = resolve;
    });
    const calls = asked.map(async ({ name }) => {
      this.members.add(name);
      this.#busy.add(name);
      replies.set(name, await this.#call(name, request));
      this.#busy.delete(name);
      if (hasMajority(owners, replies, isAnswer)) onMajority();
    });
    await Promise.race([Promise.all(calls), enough]);
    const responsive = calls.filter((_, i) => isResponsive(asked[i]!));
    await within(this.#context.clock, SPARE_WAIT_MS, Promise.all(responsive));
  }

  async #call(name: string, request: LeaseRequest): Promise<Reply> {
    const { clock, self, peers, leases } = this.#context;
    try {
      if (name !== self.name) return (await peers.call(name, TREE_LEASE, request, CALL_TIMEOUT_MS)).done;
      return await within(clock, CALL_TIMEOUT_MS, leases.onRequest(request));
    } catch (error) {
      return asKvErrorOrCrash(clock, error);
    }
  }
}

export function lostTransfer(): KvError {
  return definite(
    'CONFLICT',
    'this node no longer has the transfer: it has restarted, or the transfer took too long; start over',
  );
}

/** Whether the step is done, its error, or undefined without a reply. */
type Reply = boolean | KvError | undefined;
type Replies = Map<string, Reply>;

function isAnswer(reply: Reply): reply is boolean {
  return typeof reply === 'boolean';
}

function hasMajority(
  owners: readonly ReplicaPeer[],
  replies: Replies,
  counts: (reply: Reply) => boolean,
): boolean {
  return owners.filter(({ name }) => counts(replies.get(name))).length >= majority(owners.length);
}

function failureOf(owners: readonly ReplicaPeer[], replies: Replies): KvError {
  const problems: string[] = [];
  for (const { name } of owners) {
    const reply = replies.get(name);
    if (isAnswer(reply)) continue;
    if (reply?.code === 'NO_SPACE') return definite('NO_SPACE', reply.message);
    problems.push(`${name}: ${reply?.message ?? 'it is down or slow'}`);
  }
  return definite(
    'QUORUM_UNAVAILABLE',
    `an upload needs a majority of the key's replicas (${problems.join('; ')})`,
  );
}
