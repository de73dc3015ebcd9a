/**
 * One group in flight (`src/docs/groups.md`). It stages the keys on all their live replicas, chooses the longest granted prefix, and commits
 * that. It ends in one of three ways:
 *
 * - `confirmed`: for each key of the prefix, a majority has held it from before the choice until the commit, and has logged its record.
 * - `not taken`: no replica has stored a record, and none will. The items can run again.
 * - `unknown`: neither is certain.
 *
 * A record is sent once, and never under another version, so no write can take effect twice.
 */
import { type ByteSlice, wholeOf } from '../../base/bytes.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { recycleMemory, takeMemory } from '../../base/spare-memory.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { slotOf } from '../../ring/slot.ts';
import {
  type CommitStatus,
  joinNames,
  type StageHeader,
  writeGroupCommit,
} from '../../wire/group-messages.ts';
import { FLAG_RECEIPT, GROUP_STAGE } from '../../wire/message-type.ts';
import type { RequestContext } from '../coordinator/request.ts';
import type { InFlight } from '../coordinator/request-table.ts';
import { isResponsive, type ReplicaPeer } from '../peer.ts';
import type { Reply } from '../reply.ts';
import { type GroupKey, type GroupPlan, NO_OUTCOME } from './group-plan.ts';
import type { GroupSender } from './held-group.ts';
import type { GroupHolder } from './holder.ts';
import { spareWaitMs, stageWaitMs } from './limits.ts';
import { Participant } from './participant.ts';

/** A deadline moves in steps of this size. */
const EXTENSION_MS = 250;

export type GroupEnd = 'confirmed' | 'not taken' | 'unknown';

export interface GroupContext {
  readonly requests: RequestContext;
  readonly holder: GroupHolder;
  /** Stands for this node before its own replica. */
  readonly localSender: GroupSender;
  /** Whether other writes still succeed, so that a late group is only slow. */
  isProgressing(nowMs: number): boolean;
}

export class GroupRequest implements InFlight {
  index = 0;
  id = 0;
  deadlineMs: number;
  readonly startMs: number;
  readonly #context: GroupContext;
  readonly #plan: GroupPlan;
  readonly #onEnd: (end: GroupEnd, length: number) => void;
  readonly #participants: Participant[] = [];
  #phase: 'starting' | 'staging' | 'committing' | 'ended' = 'starting';
  /** The group's number. */
  #group = 0;
  /** The length of the prefix. */
  #length = 0;
  #outcome: Uint8Array = NO_OUTCOME;
  /** The keys of the prefix that a majority has yet to confirm. */
  #keysLeft = 0;
  /** Some replica has committed the outcome, so all others may be told to. */
  #isCommitted = false;
  /** A replica was sent the outcome, and has failed without a reply. */
  #mayBeCommitted = false;

  constructor(context: GroupContext, plan: GroupPlan, onEnd: (end: GroupEnd, length: number) => void) {
    this.#context = context;
    this.#plan = plan;
    this.#onEnd = onEnd;
    this.startMs = context.requests.clock.monotonicMs();
    this.deadlineMs = this.startMs + context.requests.roundTrips.requestTimeoutMs;
  }

  /** The plan must be sealed. @param group a time that the hybrid clock has issued. */
  start(group: number): void {
    const { hybridClock, placement, clock } = this.#context.requests;
    const plan = this.#plan;
    this.#group = group;
    for (let i = 0; i < plan.keyCount; i++) this.#assign(plan.keys[i]!);
    const remote = this.#participants.filter(({ peer }) => !peer.isSelf);
    const participants = joinNames(remote.map(({ peer }) => peer.name));
    const header = { clock: hybridClock.current(), epoch: placement.epoch, group, participants };
    for (const each of remote) {
      const outbox = each.outbox!;
      each.peer.replyTimes.onSent(this.id);
      const at = outbox.begin(GROUP_STAGE, 0, this.id, 0, each.stageBytes(header));
      each.writeStage(outbox, at, header, plan);
    }
    const own = this.#participants.find(({ peer }) => peer.isSelf);
    if (own !== undefined) this.#stageLocally(own, header);
    this.#phase = 'staging';
    // With no reply to wait for, the group would end during this call.
    if (!remote.some(({ peer }) => isResponsive(peer))) clock.defer(() => this.#proceed());
  }

  #assign(key: GroupKey): void {
    const owners = this.#context.requests.placement.owners(slotOf(key.ref.hashHi));
    key.owners = owners;
    key.grants.reset(owners.length);
    key.missed = 0;
    key.source = -1;
    for (let i = 0; i < owners.length; i++) {
      const peer = owners[i]!;
      if (!peer.isLive) key.missed |= 1 << i;
      else {
        this.#participantOf(peer).add(key);
        const source = key.source < 0 ? undefined : owners[key.source]!;
        if (
          source === undefined ||
          peer.isSelf ||
          (!source.isSelf && !this.#participantOf(source).wasResponsive)
        )
          key.source = i;
      }
    }
  }

  #participantOf(peer: ReplicaPeer): Participant {
    const index = this.replicaIndexOf(peer);
    if (index < 0) this.#participants.push(new Participant(peer));
    return this.#participants.at(index)!;
  }

  #stageLocally(own: Participant, header: StageHeader): void {
    const length = own.stageBytes(header);
    const body = { ...wholeOf(takeMemory(length)), length };
    own.writeStage(body, 0, header, this.#plan);
    this.#context.holder.stage(this.#context.localSender, this.id, body);
    recycleMemory(body.bytes);
  }

  replicaIndexOf(peer: ReplicaPeer): number {
    const participants = this.#participants;
    for (let i = 0; i < participants.length; i++) if (participants[i]!.peer === peer) return i;
    return -1;
  }

  /** @param answers none if the replica has refused the whole group. */
  onStaged(peer: ReplicaPeer, answers: ByteSlice): void {
    const each = this.#participants[this.replicaIndexOf(peer)];
    // A grant that comes after the choice does not count.
    if (each?.state !== 'staging' || this.#phase === 'committing') return;
    each.state = answers.length === 0 ? 'done' : 'staged';
    this.#context.requests.counters.damagedRecords += each.onAnswers(answers, this.#plan);
    this.#proceed();
  }

  onCommitted(peer: ReplicaPeer, status: CommitStatus): void {
    const each = this.#participants[this.replicaIndexOf(peer)];
    if (each?.state !== 'committing') return;
    if (status !== 'received') each.state = 'done';
    if (status === 'confirmed') this.#keysLeft -= each.confirm();
    else if (status !== 'received') this.#keepHintsFor(each);
    if (status === 'aborted') return this.#end('not taken');
    if (status !== 'dropped' && !this.#isCommitted) this.#commitOnRest();
    this.#proceed();
  }

  /** The other replies have their own messages, so this is an error or a lost link. */
  onReply(replica: number, _reply: Reply): void {
    const each = this.#participants[replica];
    if (each === undefined || each.state === 'done' || each.state === 'lost') return;
    if (each.state === 'committing') this.#mayBeCommitted = true;
    each.state = 'lost';
    if (this.#phase === 'committing') this.#keepHintsFor(each);
    else each.forgetAnswers();
    this.#proceed();
  }

  onSweep(): void {
    if (this.#phase === 'staging') this.#proceed();
  }

  /** A replica answers under the configuration in which it holds the keys, so a change concerns only the next group. */
  onPlacement(): void {}

  extendDeadline(): boolean {
    const nowMs = this.#context.requests.clock.monotonicMs();
    const untilMs = Math.min(nowMs + EXTENSION_MS, this.startMs + REQUEST_TIMEOUT_MS_MAX);
    const { responder, operation } = this.#plan.items[0]!;
    const isPatient = !(responder ?? operation)!.terms.counts('slow replicas');
    if (this.#phase !== 'committing' || untilMs <= nowMs || !isPatient || !this.#context.isProgressing(nowMs))
      return false;
    this.deadlineMs = untilMs;
    return true;
  }

  onDeadline(): void {
    this.#end(this.#outcome.length === 0 ? 'not taken' : 'unknown');
  }

  /** As in any request, a reply does not count after the deadline. */
  #proceed(): void {
    if (this.#phase === 'starting' || this.#phase === 'ended') return;
    const nowMs = this.#context.requests.clock.monotonicMs();
    if (nowMs >= this.deadlineMs && !this.extendDeadline()) this.onDeadline();
    else if (this.#phase === 'staging') this.#choose(nowMs - this.startMs);
    else if (this.#keysLeft === 0) this.#end('confirmed');
    else if (!this.#participants.some(({ state }) => state === 'committing')) {
      const mayBeStored = this.#outcome.length > 0 && (this.#isCommitted || this.#mayBeCommitted);
      this.#end(mayBeStored ? 'unknown' : 'not taken');
    }
  }

  #choose(elapsedMs: number): void {
    const { clock, roundTrips } = this.#context.requests;
    const plan = this.#plan;
    const silent = this.#participants.filter(({ state }) => state === 'staging').map(({ peer }) => peer);
    if (elapsedMs < spareWaitMs(roundTrips) && silent.some(isResponsive)) return;
    const length = plan.cut(clock.wallMs());
    const mayGrow = length < plan.size && silent.length > 0;
    if (mayGrow && elapsedMs < stageWaitMs(roundTrips) && this.#needsSilent(plan.items[length]!.key, silent))
      return;
    if (length === 0) this.#end('not taken');
    else this.#commit(length);
  }

  /** Whether the key's other replicas are no majority. */
  #needsSilent({ owners }: GroupKey, silent: readonly ReplicaPeer[]): boolean {
    return owners.filter((peer) => peer.isLive && !silent.includes(peer)).length < majority(owners.length);
  }

  /**
   * At first, only the other nodes that have answered get the outcome. If this node's replica committed and then failed, the others could
   * abort. A late replica could commit after they have.
   */
  #commit(length: number): void {
    const plan = this.#plan;
    this.#phase = 'committing';
    this.#length = length;
    this.#outcome = plan.outcome();
    for (let i = 0; i < plan.keyCount; i++) {
      const key = plan.keys[i]!;
      key.confirmationsLeft = majority(key.owners.length);
      if (key.isInPrefix) this.#keysLeft++;
    }
    for (const each of this.#participants) if (each.state === 'lost') this.#keepHintsFor(each);
    const first = this.#participants.filter(({ state, peer }) => state === 'staged' && !peer.isSelf);
    const wantsReceipt =
      this.#outcome.length > 0 && first.length > 0 && first.length < this.#participants.length;
    for (const each of first) this.#sendOutcome(each, this.#outcome, wantsReceipt);
    if (this.#outcome.length === 0 || first.length === 0) this.#commitOnRest();
  }

  #commitOnRest(): void {
    this.#isCommitted = true;
    // The local replica comes last, because its reply may end the request during the call.
    for (const isSelf of [false, true])
      for (const each of this.#participants)
        if (each.awaitsOutcome && each.peer.isSelf === isSelf) this.#sendOutcome(each, this.#outcome, false);
  }

  #sendOutcome(each: Participant, outcome: Uint8Array, wantsReceipt: boolean): void {
    const { requests, holder, localSender } = this.#context;
    const { peer, outbox } = each;
    const message = { group: this.#group, outcome };
    const isAwaited = each.state === 'staged' && this.#phase === 'committing';
    const id = isAwaited ? this.id : 0;
    each.awaitsOutcome = false;
    if (isAwaited) each.state = 'committing';
    if (outbox === undefined) {
      if (isAwaited) peer.replyTimes.time(id, true);
      holder.commit(localSender, id, message, false);
    } else if (outbox.isOpen) {
      if (isAwaited) peer.replyTimes.onSent(id, true);
      writeGroupCommit(outbox, id, requests.hybridClock.current(), wantsReceipt ? FLAG_RECEIPT : 0, message);
    }
  }

  /** For a replica that has failed during the group. If this node is no replica of a key, anti-entropy repairs it instead. */
  #keepHintsFor({ peer, keys }: Participant): void {
    for (const { ref, owners, source, isInPrefix, chosen } of keys)
      if (isInPrefix && chosen !== undefined && owners[source]!.isSelf)
        this.#context.requests.hints.keep(ref, owners, 1 << owners.indexOf(peer));
  }

  #end(end: GroupEnd): void {
    if (this.#phase === 'ended') return;
    const { holder, localSender } = this.#context;
    this.#phase = 'ended';
    for (const each of this.#participants) {
      if (!each.awaitsOutcome) continue;
      if (end === 'not taken') this.#sendOutcome(each, NO_OUTCOME, false);
      // The other nodes will ask each other.
      else if (each.peer.isSelf) holder.drop(localSender, this.#group);
    }
    this.#onEnd(end, end === 'not taken' ? 0 : this.#length);
  }
}
