/**
 * Withholds a restarted node's vote until its reachable peers have had their say. Any one of them may be the only witness of a
 * rollback (`rollback-detection.ts`), and the first peer to connect could otherwise form a quorum with the old data.
 *
 * A peer that cannot be reached is not waited for, because a cluster must return from an outage with a node missing. If it is a
 * witness, its handshake starts the recovery later.
 */
import type { PeerLink } from '../../links/peer-link.ts';
import { HEARTBEAT_INTERVAL_MS, SILENCE_SUSPECT_MS } from '../../membership/heartbeat.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { NodeParts } from '../node-parts.ts';

/** A connection with TLS and a login takes about half of these. */
const HANDSHAKE_ROUND_TRIPS = 10;

export interface StartConfirmationOptions
  extends Pick<NodeParts, 'state' | 'peers' | 'votes' | 'coordinator' | 'isNew'> {
  readonly onConfirmed: () => void;
}

export class StartConfirmation implements BackgroundTask {
  /** Resolves at the confirmation, or when the node stops. */
  readonly ended: Promise<void>;
  readonly #options: StartConfirmationOptions;
  /** How long each link has been waited for. Counted in ticks, so that a local stall does not use the time up. */
  readonly #waitedMs = new Map<PeerLink, number>();
  readonly #unreachable = new Set<PeerLink>();
  #isWaiting = false;
  #end: () => void = () => {};

  constructor(options: StartConfirmationOptions) {
    this.#options = options;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  start(): void {
    this.#isWaiting = true;
    // An identity that this run has created has no past.
    if (this.#options.isNew) this.#confirm();
    else this.#check();
  }

  onTick(): void {
    for (const [link, waitedMs] of this.#waitedMs) this.#waitedMs.set(link, waitedMs + HEARTBEAT_INTERVAL_MS);
    this.#check();
  }

  onClusterChange(): void {
    this.#check();
  }

  onLinkUp(): void {
    this.#check();
  }

  onDialFailed(link: PeerLink): void {
    if (this.#isWaiting) this.#unreachable.add(link);
    this.#check();
  }

  stop(): void {
    this.#isWaiting = false;
    this.#waitedMs.clear();
    this.#unreachable.clear();
    this.#end();
  }

  #check(): void {
    if (!this.#isWaiting) return;
    const links = [...this.#options.peers.links()];
    for (const link of links.filter((each) => !this.#waitedMs.has(each))) {
      this.#waitedMs.set(link, 0);
      // The peer would dial too, but only after its backoff.
      link.dialAt(link.member.address);
    }
    if (this.#isWaiting && !links.some((link) => this.#isPending(link))) this.#confirm();
  }

  #isPending(link: PeerLink): boolean {
    const { state, coordinator } = this.#options;
    const waitMs = coordinator.roundTrips.waitMs(SILENCE_SUSPECT_MS, HANDSHAKE_ROUND_TRIPS);
    if ((this.#waitedMs.get(link) ?? 0) >= waitMs) return false;
    // A later configuration may have further members, and so further witnesses.
    if (link.handshakeEpoch > 0) return link.handshakeEpoch > state.epoch;
    return !this.#unreachable.has(link);
  }

  #confirm(): void {
    this.stop();
    this.#options.votes.confirm();
    this.#options.onConfirmed();
  }
}
