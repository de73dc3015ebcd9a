/** The coordinator's side of groups (`src/docs/groups.md`): admits their items, runs them, and routes the replicas' replies. */
import type { ByteSlice } from '../../base/bytes.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import { GROUPS_LEVEL } from '../../membership/config/feature-level.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { ALL_SLOTS, slotOf } from '../../ring/slot.ts';
import type { MemoryBudget } from '../../scheduling/memory/budget.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import type { CommitStatus } from '../../wire/group-messages.ts';
import type { ReservationPool } from '../atomic/reservations.ts';
import type { AdmissionControl } from '../coordinator/admission/admission-control.ts';
import type { RequestContext } from '../coordinator/request.ts';
import type { InFlight } from '../coordinator/request-table.ts';
import { hasShortage, noRoomForValueError } from '../coordinator/room.ts';
import type { Placement, ReplicaPeer } from '../peer.ts';
import { GroupOperations } from './group-operations.ts';
import { GroupPlan } from './group-plan.ts';
import { type GroupContext, type GroupEnd, GroupRequest } from './group-request.ts';
import type { GroupHolder } from './holder.ts';
import { type GroupCaller, GroupResults } from './results.ts';

/** Plans kept for reuse. */
const POOL_MAX = 64;

export interface GroupsOptions {
  readonly context: RequestContext;
  readonly holder: GroupHolder;
  readonly reservations: ReservationPool;
  readonly self: ReplicaPeer;
  readonly admission: AdmissionControl;
  readonly memory: MemoryBudget;
  /** Learns the key of each item that has run. */
  readonly onUse: (key: KeyRef) => void;
  readonly find: (id: number) => InFlight | undefined;
  readonly enter: (inFlight: InFlight) => void;
  readonly leave: (inFlight: InFlight) => void;
  /** Throws an error of the node itself where no caller can swallow it. */
  readonly fatal: (cause: unknown) => Error;
}

export class Groups {
  readonly holder: GroupHolder;
  readonly #options: GroupsOptions;
  readonly #context: GroupContext;
  readonly #plans: GroupPlan[] = [];
  /** The last placement that was examined, and whether it allows groups. */
  #placement: Placement | undefined;
  #isPossible = false;

  constructor(options: GroupsOptions) {
    const { context, holder, self, admission } = options;
    this.#options = options;
    this.holder = holder;
    this.#context = {
      requests: context,
      holder,
      localSender: {
        name: self.name,
        isSelf: true,
        isConnected: true,
        onStaged: (id, answers) => this.onStaged(self, id, answers),
        onCommitted: (id, status) => this.onCommitted(self, id, status),
      },
      isProgressing: (nowMs) =>
        nowMs - admission.writeLoad.succeededAtMs < context.roundTrips.requestTimeoutMs,
    };
  }

  /** Whether the cluster can run groups, and these quorums are exactly majorities. 0 stands for the cluster's default. */
  allows(r: number, w: number): boolean {
    const { placement } = this.#options.context;
    if (placement !== this.#placement) {
      this.#placement = placement;
      this.#isPossible = placement.featureLevel >= GROUPS_LEVEL && keepsPrefixes(placement);
    }
    if (!this.#isPossible) return false;
    const replicas = placement.owners(0).length;
    const needed = majority(replicas);
    return (
      (r || quorumOf(placement.readQuorum, replicas)) === needed &&
      (w || quorumOf(placement.writeQuorum, replicas)) === needed
    );
  }

  /** False if a request of its own would be refused. That request then reports why. */
  admits(key: KeyRef, terms: RequestTerms, addsValue: boolean): boolean {
    const { admission, context } = this.#options;
    if (admission.problemWith(key, 0, terms) !== undefined) return false;
    if (!addsValue) return true;
    const owners = context.placement.owners(slotOf(key.hashHi));
    return (
      !hasShortage(owners) ||
      noRoomForValueError(key, owners, majority(owners.length), context.replica) === undefined
    );
  }

  /** An empty plan, for {@link run} or {@link discard}. */
  newPlan(): GroupPlan {
    return this.#plans.pop() ?? new GroupPlan();
  }

  discard(plan: GroupPlan): void {
    plan.reset();
    if (this.#plans.length < POOL_MAX) this.#plans.push(plan);
  }

  /** Takes the plan over. The caller is never called during this call. */
  run(plan: GroupPlan, caller: GroupCaller): void {
    try {
      if (plan.hasOperations) this.#reserve(plan, caller);
      else this.#start(plan, caller, undefined);
    } catch (error) {
      throw this.#options.fatal(error);
    }
  }

  #reserve(plan: GroupPlan, caller: GroupCaller): void {
    const start = (): void => this.#start(plan, caller, operations);
    const operations = new GroupOperations(plan, this.#options.reservations, start);
    if (!operations.reserve()) start();
  }

  #start(plan: GroupPlan, caller: GroupCaller, operations: GroupOperations | undefined): void {
    const { context, admission, memory, enter, leave } = this.#options;
    const { hybridClock, clock, counters } = context;
    const { size } = plan;
    const isOpen = !admission.isDraining && !context.placement.isLoading;
    const isSealed = isOpen && plan.seal(hybridClock, context.versionNode, operations);
    const group = isSealed ? hybridClock.issue(0) : 0;
    if (group === 0) {
      counters.groupsCut++;
      operations?.end('not taken');
      return clock.defer(() => this.#finish(plan, caller, 0));
    }
    operations?.releaseUnused();
    const { bytes } = plan;
    const request: GroupRequest = new GroupRequest(this.#context, plan, (end, length) => {
      admission.writeLoad.onEnd(clock.monotonicMs() - request.startMs, end === 'confirmed');
      memory.addRecords(0 - bytes);
      leave(request);
      if (length < size) counters.groupsCut++;
      operations?.end(end);
      this.#respond(plan, caller, { end, length, startMs: request.startMs });
    });
    counters.groups++;
    admission.writeLoad.onBegin();
    memory.addRecords(bytes);
    enter(request);
    request.start(group);
  }

  #respond(
    plan: GroupPlan,
    caller: GroupCaller,
    { end, length, startMs }: { end: GroupEnd; length: number; startMs: number },
  ): void {
    const { context, onUse } = this.#options;
    const { clock } = context;
    const results = new GroupResults(context, plan, length, caller);
    const respond = (): void => {
      const elapsedMs = clock.monotonicMs() - startMs;
      for (let i = 0; i < length; i++) onUse(plan.items[i]!.key.ref);
      if (end === 'confirmed') results.succeed(elapsedMs);
      else if (end === 'unknown') results.fail(elapsedMs);
      this.#finish(plan, caller, length);
    };
    const published = end === 'confirmed' ? results.publishEvents() : undefined;
    if (published === undefined) respond();
    // Outside the promise, so that an exception ends the node as in any other response.
    else void published.then(() => clock.defer(respond));
  }

  #finish(plan: GroupPlan, caller: GroupCaller, taken: number): void {
    this.discard(plan);
    caller.onEnd(taken);
  }

  /** GROUP_STAGED. A reply to a finished group is dropped, here and below. */
  onStaged(peer: ReplicaPeer, id: number, answers: ByteSlice): void {
    if (!peer.isSelf) peer.replyTimes.onReply(id);
    const request = this.#options.find(id);
    if (request instanceof GroupRequest) request.onStaged(peer, answers);
  }

  /** GROUP_COMMITTED. */
  onCommitted(peer: ReplicaPeer, id: number, status: CommitStatus): void {
    // A receipt shows that the replica would answer the next group, but nothing of its disk.
    if (status === 'received') peer.replyTimes.onAnswer();
    else peer.replyTimes.onReply(id);
    const request = this.#options.find(id);
    if (request instanceof GroupRequest) request.onCommitted(peer, status);
  }
}

/** A key's only replica has no spare. If it crashed during a group, the other participants would keep the later writes. */
function keepsPrefixes(placement: Placement): boolean {
  const owners = ALL_SLOTS.map((slot) => placement.owners(slot));
  return (
    owners.every(({ length }) => length > 1) ||
    owners.every((each) => each.length === 1 && each[0] === owners[0]![0])
  );
}
