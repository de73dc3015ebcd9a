/**
 * Runs the SWIM failure detector over the peer links, and stores its incarnation. Marks the links of suspected members,
 * and provides the member states for the status and for `outage-events.ts`.
 */

import { DETECTION_COUNTERS, newCounters } from '../../base/counters.ts';
import type { PeerLink } from '../../links/peer-link.ts';
import type { Peers } from '../../links/peers.ts';
import { FailureDetector, type MemberChange } from '../../membership/swim/failure-detector.ts';
import { StoredIncarnation } from '../../membership/swim/incarnation.ts';
import { type Claim, INCARNATION_MAX, type MemberState } from '../../membership/swim/member-claim.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import { INCARNATION_KEY } from '../../storage/keyspace.ts';
import type { NodeParts, NodePorts } from '../node-parts.ts';

/** The detector's view of one member. */
export interface MemberView {
  readonly state: MemberState;
  readonly incarnation: number;
  /** The time spent in this state. */
  readonly sinceMs: number;
}

export class FailureDetection implements BackgroundTask {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #peers: Peers;
  readonly #parts: NodeParts;
  /** How often this node has seen a member become suspect, and how often it has refuted a suspicion of itself. */
  readonly counters = newCounters(DETECTION_COUNTERS);
  /** Also handles the peers' probes and gossip. */
  readonly detector: FailureDetector;

  constructor(parts: NodeParts, ports: NodePorts, name: string) {
    const { clock, random, engine, log } = ports;
    const { storage, state, peers } = parts;
    const committer = storage.keep('incarnation');
    this.#clock = clock;
    this.#log = log;
    this.#peers = peers;
    this.#parts = parts;
    const stored = new StoredIncarnation(
      {
        read: () => engine.getSync(INCARNATION_KEY),
        write: (value, done) => committer.putDurable(INCARNATION_KEY, value, done),
      },
      log,
    );
    this.detector = new FailureDetector({
      name,
      identity: state.identity.id,
      clock,
      random,
      links: peers,
      roundTrips: parts.coordinator.roundTrips,
      incarnation: stored.next(),
      onIncarnation: (incarnation) => this.#onIncarnation(stored, incarnation),
      onChange: (change) => this.#onChange(change),
      onImplausible: (claim, from) => this.#onImplausible(claim, from),
    });
  }

  /** This node's Lifeguard health multiplier, from 1 (healthy) to 8. */
  get health(): number {
    return this.detector.health.multiplier;
  }

  /** This node's incarnation. */
  get incarnation(): number {
    return this.detector.incarnation;
  }

  /** Undefined for this node and for non-members. */
  view(name: string): MemberView | undefined {
    const record = this.detector.record(name);
    if (record === undefined) return undefined;
    const { state, incarnation } = record.claim;
    return { state, incarnation, sinceMs: Math.round(this.#clock.monotonicMs() - record.sinceMs) };
  }

  start(): void {
    this.detector.start();
  }

  stop(): void {
    this.detector.stop();
  }

  onTick(_nowMs: number, ownLagMs: number): void {
    this.detector.onLag(ownLagMs);
  }

  onClusterChange(): void {
    this.detector.update(this.#parts.state.config?.members ?? []);
    for (const link of this.#peers.links()) link.isSuspect = this.#isSuspect(link.name);
  }

  onLinkUp(link: PeerLink): void {
    this.detector.onLinkUp(link.name, !link.isAccepted);
  }

  onLinkDown(link: PeerLink): void {
    this.detector.onLinkDown(link.name);
  }

  #isSuspect(name: string): boolean {
    const state = this.detector.record(name)?.claim.state;
    return state === 'suspect' || state === 'faulty';
  }

  #onIncarnation(stored: StoredIncarnation, incarnation: number): void {
    stored.save(incarnation);
    this.counters.refutations++;
    this.#log.info('refuted a failure suspicion', { incarnation });
  }

  #onChange({ name, state, incarnation, by }: MemberChange): void {
    const link = this.#peers.get(name);
    if (link !== undefined) link.isSuspect = this.#isSuspect(name);
    if (state === 'suspect') this.counters.suspicions++;
    this.#log.debug(`member is ${state}`, { member: name, incarnation, ...(state === 'suspect' && { by }) });
  }

  #onImplausible({ name, incarnation }: Claim, from: string): void {
    const fields = { member: name, incarnation, from, most: INCARNATION_MAX };
    this.#log.warn('refused an implausible incarnation', fields);
  }
}
