/**
 * The background task for rebalancing: copies incoming slots, purges outgoing ones, and drives the move when this node
 * leads it.
 */

import type { MoveStatus } from '../../base/node-status.ts';
import { isUnfinished, Rebalancing } from '../../membership/changes/rebalancing.ts';
import type { Member } from '../../membership/config/cluster-config.ts';
import { currentLayout, nextLayout } from '../../membership/config/config-changes.ts';
import { isSameLayout } from '../../membership/config/layout.ts';
import { PARTS, partsOf } from '../../membership/config/move.ts';
import { SlotOwners } from '../../membership/config/slot-owners.ts';
import { MOVE_PROGRESS } from '../../membership/rpcs.ts';
import { COPY } from '../../replication/anti-entropy/exchange.ts';
import type { ExchangeTask } from '../../replication/anti-entropy/exchange-task.ts';
import { SlotIntake } from '../../replication/moving/slot-intake.ts';
import { SlotPurge } from '../../replication/moving/slot-purge.ts';
import type { SlotVerifier } from '../../replication/recovery/slot-verifier.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { NodeParts, NodePorts } from '../node-parts.ts';

export class SlotMoves implements BackgroundTask {
  readonly handlers = [handle(MOVE_PROGRESS, (request) => this.onProgress(request))];
  readonly intake: SlotIntake;
  readonly #purge: SlotPurge;
  readonly #rebalancing: Rebalancing;
  readonly #parts: NodeParts;

  constructor(parts: NodeParts, ports: NodePorts, name: string, verifier: SlotVerifier) {
    const { clock, log, engine, hasher } = ports;
    const { storage, trees, gcWatermarks, space, scheduler, isSound, replica, votes, promises } = parts;
    const { coordinator, state, agreement, peers } = parts;
    this.#parts = parts;
    this.intake = new SlotIntake({
      storage,
      trees,
      gcWatermarks,
      space,
      state,
      promises,
      votes,
      clock,
      engine,
      peers: () => peers.links(),
      pull: (peer, slots, vouched) =>
        verifier.exchange(peer, slots, { ...COPY, task: this.#task(), vouched }),
      compare: (peer, slots, vouched) =>
        verifier.exchange(peer, slots, { direction: 'pull', task: this.#task(), equalOnly: true, vouched }),
    });
    this.#purge = new SlotPurge({
      clock,
      storage,
      trees,
      scheduler,
      coordinator,
      replica,
      isSound,
      log,
      hasher,
    });
    this.#rebalancing = new Rebalancing({
      state,
      agreement,
      name,
      clock,
      log,
      members: peers,
      ownProgress: () => this.#progress(),
      changesOf: (config) => {
        const { slots } = parts;
        const known = config === state.config && slots?.epoch === config.epoch ? slots : undefined;
        return (known ?? new SlotOwners(config, hasher)).changes();
      },
    });
  }

  /** Records of moved slots that this node has deleted since it started. */
  get purged(): number {
    return this.#purge.records;
  }

  onTick(): void {
    this.intake.wake();
    this.#purge.onTick();
    this.#rebalancing.wake();
  }

  onClusterChange(): void {
    this.#parts.coordinator.isRetired = false;
    this.intake.wake();
    this.#rebalancing.wake();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#rebalancing.stop(), this.intake.stop(), this.#purge.stop()]);
  }

  /** Rebalance progress for the node status; null once the cluster has reached its target configuration. */
  status(): MoveStatus | null {
    const { state, slots, space } = this.#parts;
    const { config, identity } = state;
    if (config === undefined || !isUnfinished(config)) return null;
    const { left, toCopy, slots: coming } = this.intake.progress;
    const index = config.members.findIndex(({ name }) => name === identity.name);
    const { now = 0, later = 0 } = slots?.gains(index) ?? {};
    // After all slots have moved, a leaving member may still be purging its records.
    const isFinalized = config.move === undefined && isSameLayout(currentLayout(config), nextLayout(config));
    return {
      parts: PARTS,
      partsMoved: isFinalized ? PARTS : partsOf(config.move?.moved ?? 0).length,
      waitsFor: this.#rebalancing.waitsFor,
      slots: now,
      slotsComing: coming,
      slotsLeft: left,
      slotsNonVoting: left - toCopy,
      replicasMin: slots?.fewestOwners() ?? 0,
      slotsLater: later,
      ...this.intake.pace.view(toCopy + later),
      problem: toCopy > 0 && space.refusesCopies ? space.message : this.intake.problem,
      isPaused: config.isPaused === true,
    };
  }

  /**
   * MOVE_PROGRESS: this node's progress, for the member that drives the move. With `status`, also the fields for
   * operators.
   */
  onProgress(request: RequestOf<typeof MOVE_PROGRESS>): ReplyOf<typeof MOVE_PROGRESS> {
    return request.status === true ? { ...this.#progress(), status: this.status() } : this.#progress();
  }

  /** A move that replaces a dead or unreachable member restores lost redundancy. */
  #task(): ExchangeTask {
    const { state, peers } = this.#parts;
    const isLost = ({ name, leaving }: Member): boolean =>
      leaving === 'dead' ||
      (leaving !== undefined && name !== state.identity.name && peers.connection(name) !== 'live');
    return state.config?.members.some(isLost) === true ? 'rebuild' : 'move';
  }

  #progress(): ReplyOf<typeof MOVE_PROGRESS> {
    const { state, unsynced } = this.#parts;
    const { copiedParts, votedParts, records } = this.intake;
    return {
      epoch: state.epoch,
      copied: copiedParts,
      voted: votedParts,
      records,
      voteless: unsynced.count,
      isEmpty: this.#isDone(),
    };
  }

  /**
   * Whether this leaving node is empty. At the last step it also stops accepting client requests, and waits for those
   * in flight.
   */
  #isDone(): boolean {
    const { state, coordinator } = this.#parts;
    const { config, me } = state;
    if (me?.leaving === undefined || !this.#purge.isEmpty) return false;
    if (me.weight > 0 || config?.move !== undefined) return true;
    coordinator.isRetired = true;
    return coordinator.inFlight === 0;
  }
}
