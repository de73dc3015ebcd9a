/** The only way from a gateway to the store. It opens sessions, and signals when gateways must apply backpressure. */

import type { TransactionCounters } from '../base/counters.ts';
import type { Origin } from '../base/origin.ts';
import { majority, quorumOf } from '../membership/config/cluster-config.ts';
import type { AdmissionControl } from '../replication/coordinator/admission/admission-control.ts';
import type { MemoryBudget } from '../scheduling/memory/budget.ts';
import type { WorkBudget } from '../scheduling/work-budget.ts';
import type { TransactionLimits } from '../transactions/limits.ts';
import type { KillOutcome, LongQueue } from '../transactions/long/queue.ts';
import type { Body } from '../wire/body.ts';
import type { Authenticator } from './access/authenticator.ts';
import type { CallerAccess } from './access/caller-access.ts';
import { KILL_CLIENT } from './access/permission.ts';
import type { Caller } from './access/principal.ts';
import type { MessageSink } from './channels.ts';
import { ClientClaims } from './client-claims.ts';
import type { ReadyCheck } from './cluster/readiness.ts';
import type { Collections } from './execution/collections.ts';
import { mayDeleteExactly } from './execution/exact-delete.ts';
import type { FaultBoundary } from './fault-boundary.ts';
import { programNodeOf } from './program-node.ts';
import type { Reads } from './reads/reads.ts';
import { Reservations } from './reservations.ts';
import { ResponderGuards } from './responder-guards.ts';
import type { ClientRouting } from './routing/client-routing.ts';
import type { FunctionLibraries } from './scripts/function-libraries.ts';
import { type Backend, ServiceSession } from './session.ts';
import type { BehaviorSetting } from './system/behavior-setting.ts';
import type { ClusterSettings } from './system/cluster-settings.ts';

export interface ServiceOptions extends Omit<Backend, 'guards' | 'programNode'> {
  readonly readiness: () => readonly ReadyCheck[];
  readonly replicaReadiness: () => readonly ReadyCheck[];
  readonly messageSink: MessageSink;
  readonly functions: FunctionLibraries;
  readonly redisBehavior: BehaviorSetting;
  readonly routing: ClientRouting;
  readonly settings: ClusterSettings;
}

/** The line in which clients wait for room, and the checks for a native request that has not waited there. */
export type GatewayAdmission = Pick<
  AdmissionControl,
  'admits' | 'join' | 'leave' | 'onStarted' | 'lineMsMax' | 'cache' | 'admitCommand' | 'transactionProblem'
>;

export class Service {
  /** Whether this node takes requests, check by check. Probes need no session. */
  readonly readiness: () => readonly ReadyCheck[];
  /** Whether it also counts as a replica. */
  readonly replicaReadiness: () => readonly ReadyCheck[];
  readonly authenticator: Authenticator;
  readonly collections: Collections;
  readonly functions: FunctionLibraries;
  readonly memory: MemoryBudget;
  readonly messageSink: MessageSink;
  readonly routing: ClientRouting;
  readonly settings: ClusterSettings;
  readonly redisBehavior: BehaviorSetting;
  readonly reservations: Reservations;
  readonly work: WorkBudget;
  readonly reads: Reads;
  readonly #backend: Backend;

  constructor(options: ServiceOptions) {
    this.#backend = {
      ...options,
      guards: new ResponderGuards(),
      programNode: programNodeOf(options),
    };
    this.authenticator = options.authenticator;
    this.collections = options.collections;
    this.functions = options.functions;
    this.messageSink = options.messageSink;
    this.routing = options.routing;
    this.settings = options.settings;
    this.redisBehavior = options.redisBehavior;
    this.readiness = options.readiness;
    this.replicaReadiness = options.replicaReadiness;
    const { executor } = options;
    this.work = executor.coordinator.work;
    this.reads = executor.reads;
    this.memory = executor.coordinator.memory;
    this.reservations = new Reservations(
      executor.clock,
      (key) => executor.keyRef(key).hashLo,
      executor.coordinator.roundTrips,
    );
  }

  /** A client that has not logged in. */
  newCaller(origin: Origin, address: string): Caller {
    return { principal: this.authenticator.initialPrincipal, origin, address };
  }

  open(caller: Caller, faults?: FaultBoundary): ServiceSession {
    return new ServiceSession(this.#backend, caller, faults);
  }

  /** Close the result when the session's connection closes. */
  openClaims({ access }: ServiceSession): ClientClaims {
    const { executor, transactions } = this.#backend;
    return new ClientClaims({
      clock: executor.clock,
      roundTrips: executor.coordinator.roundTrips,
      access,
      newPrecedence: () => transactions.newPrecedence(),
    });
  }

  get featureLevel(): number {
    return this.#backend.executor.coordinator.placement.featureLevel;
  }

  get transactionLimits(): TransactionLimits {
    return this.#backend.transactions.limits;
  }

  get transactionCounters(): TransactionCounters {
    return this.#backend.transactions.counters;
  }

  /** Ends a long script of this node, which then has no effect. That of another user needs `client|kill`. */
  killScript(access: CallerAccess, onlyFunction: boolean): KillOutcome {
    const mayKill = (user: string) =>
      user === access.principal.name || access.commandProblem(KILL_CLIENT) === undefined;
    return this.#backend.transactions.longQueue.killScript(onlyFunction, mayKill);
  }

  get runningFunction(): LongQueue['runningFunction'] {
    return this.#backend.transactions.longQueue.runningFunction;
  }

  /** Requests in flight hold as much memory as they may. */
  get isFull(): boolean {
    return this.#backend.executor.coordinator.isFull;
  }

  get admission(): GatewayAdmission {
    return this.#backend.executor.coordinator.admission;
  }

  /** Reads or writes have reached their load limit. */
  get isOverloaded(): boolean {
    return this.#backend.executor.coordinator.isOverloaded;
  }

  /**
   * Whether a session's requests on one key may run as a sequence instead. Its majority must be at least the session's quorums.
   */
  mayBatch({ r, w }: ServiceSession): boolean {
    const { placement } = this.#backend.executor.coordinator;
    if (placement.epoch === 0) return false;
    const replicas = placement.owners(0).length;
    const { readQuorum, writeQuorum } = placement;
    return (
      Math.max(r || quorumOf(readQuorum, replicas), w || quorumOf(writeQuorum, replicas)) <=
      majority(replicas)
    );
  }

  /** The replicas that are certain to hold a session's acknowledged write. An atomic operation may reach only a majority, whatever W is. */
  copiesPerWrite({ w }: ServiceSession): number {
    const { placement } = this.#backend.executor.coordinator;
    const replicas = Math.max(1, placement.owners(0).length);
    return Math.min(w || quorumOf(placement.writeQuorum, replicas), majority(replicas));
  }

  /** The same for a transaction, whatever W is. */
  get copiesPerTransaction(): number {
    return majority(this.#backend.executor.coordinator.placement.owners(0).length);
  }

  /** Whether the session's W is at least a majority. */
  writesToMajority(session: ServiceSession): boolean {
    const replicas = this.#backend.executor.coordinator.placement.owners(0).length;
    return this.copiesPerWrite(session) >= majority(replicas);
  }

  /** Whether a transaction can take the place of the session's plain writes. It needs a majority, and promises no more. */
  mayWriteAtomically({ w }: ServiceSession): boolean {
    const { placement } = this.#backend.executor.coordinator;
    return w === majority(placement.owners(0).length) || mayDeleteExactly(w, placement);
  }

  /** @returns the number of replicas that keys are to have, if a quorum exceeds it. No later attempt could succeed then. */
  replicasBelow(quorum: number): number | undefined {
    const { executor, monitor } = this.#backend;
    if (quorum <= executor.coordinator.placement.owners(0).length) return undefined;
    const { replicas } = monitor.status();
    return replicas !== undefined && quorum > replicas ? replicas : undefined;
  }

  /** The `clock` field from which native clients choose stamps; empty while the node accepts no request ids. */
  clockField(): Body {
    return this.#backend.executor.clockField();
  }

  refusal(): Body {
    return this.#backend.executor.refusal();
  }

  /** The reply to a CHANGE that was refused or redirected. Rethrows any other error. */
  refusalOf(error: unknown): Body {
    return this.#backend.executor.refusalOf(error);
  }
}
