/**
 * Logs outages as events: a member's planned stop, its failure and its return, the loss of this node's quorums, and its freezes. A stopping node
 * tells its peers, so that they do not report a failure. The notice changes only their words, never their behavior.
 */

import { formatDuration } from '../../base/duration.ts';
import { reasonIn } from '../../base/network-errors.ts';
import type { MemberStatus, NodeStatus } from '../../base/node-status.ts';
import type { PeerLink } from '../../links/peer-link.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { HEARTBEAT_INTERVAL_MS } from '../../membership/heartbeat.ts';
import { RECURRENCE_MS, recurrenceOf } from '../../monitoring/recurrence.ts';
import type { Log } from '../../ports/log.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import { hasAllQuorums } from '../../service/cluster/own-reach.ts';
import { handle, peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { NodeParts } from '../node-parts.ts';
import type { FailureDetection } from './failure-detection.ts';

const CAUSE_LENGTH_MAX = 200;
/** A node that has just started, or resumed after a freeze, is expected to lack its quorums for this long. */
const START_MS = 10_000;
/** A tick that is this late shows that the process did not run. */
const FREEZE_MS = 5000;
const FREEZE_SHOWN_MS = 120_000;

export const STOPPING = peerRpc('STOPPING', 0xbb, {
  request: s.map({ cause: s.where(s.string, ({ length }) => length <= CAUSE_LENGTH_MAX) }),
  reply: s.map({}),
});

export interface OutageEventsOptions extends Pick<NodeParts, 'clock' | 'coordinator' | 'peers'> {
  readonly log: Log;
  readonly detection: Pick<FailureDetection, 'view'>;
}

/** What this node knows of a member that it has reached in this run. Times are monotonic. */
interface Contact {
  liveAtMs: number;
  /** The member has announced its stop, and has not connected since. */
  isStopping?: boolean;
  /** What this node has logged. It calls a member down only while it reaches a majority, because it may be cut off itself. */
  absence?: 'stopped' | 'down' | 'unreached' | undefined;
}

export class OutageEvents implements BackgroundTask {
  readonly handlers = [
    handle(STOPPING, ({ cause }, link: PeerLink) => {
      this.#onStopping(link, cause);
      return {};
    }),
  ];
  readonly #options: OutageEventsOptions;
  /** By name, because a new address or identity replaces the link. */
  readonly #contacts = new Map<string, Contact>();
  /** When each member has returned without having announced a stop, unless this node was the absent one. */
  readonly #drops = new Map<string, number[]>();
  #freeze: { readonly forMs: number; readonly endMs: number } | undefined;
  #quorumDueMs = Infinity;
  #quorumLostAtMs: number | undefined;

  constructor(options: OutageEventsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#quorumDueMs = this.#options.clock.monotonicMs() + START_MS;
  }

  onTick(nowMs: number, ownLagMs: number): void {
    if (ownLagMs >= FREEZE_MS) this.#onFreeze(nowMs, Math.round(ownLagMs));
    const links = [...this.#options.peers.links()];
    const unreachable = links.filter(({ isLive }) => !isLive);
    const hasMajority = links.length + 1 - unreachable.length >= majority(links.length + 1);
    for (const link of links) this.#checkMember(link, hasMajority, nowMs);
    this.#checkQuorums(unreachable, nowMs);
  }

  onLinkUp({ name }: PeerLink): void {
    const contact = this.#contacts.get(name);
    if (contact === undefined) return;
    const nowMs = this.#options.clock.monotonicMs();
    const recent = (this.#drops.get(name) ?? []).filter((atMs) => nowMs - atMs < RECURRENCE_MS);
    // After a stall, a node accepts every connection that a peer has tried meanwhile. They all belong to one absence.
    const isNew = contact.liveAtMs > (recent.at(-1) ?? -Infinity);
    if (contact.isStopping !== true && isNew && !this.#isResuming(nowMs))
      this.#drops.set(name, [...recent, nowMs]);
    contact.isStopping = false;
  }

  onClusterChange(): void {
    for (const known of [this.#contacts, this.#drops])
      for (const name of known.keys()) if (this.#options.peers.get(name) === undefined) known.delete(name);
  }

  /** For the status. */
  dropsOf({ name }: PeerLink): MemberStatus['drops'] {
    return recurrenceOf(this.#drops.get(name) ?? [], this.#options.clock.monotonicMs());
  }

  /** For the status. */
  freeze(): NodeStatus['freeze'] {
    if (this.#freeze === undefined) return undefined;
    const agoMs = Math.round(this.#options.clock.monotonicMs() - this.#freeze.endMs);
    return agoMs < FREEZE_SHOWN_MS ? { forMs: this.#freeze.forMs, agoMs } : undefined;
  }

  /** For the status. Undefined if the member is live, or if this node has not reached it in this run. */
  outageOf({ name, isLive }: PeerLink): MemberStatus['outage'] {
    const contact = this.#contacts.get(name);
    if (isLive || contact === undefined) return undefined;
    const forMs = Math.round(this.#options.clock.monotonicMs() - contact.liveAtMs);
    return { forMs, isPlanned: contact.isStopping === true };
  }

  /** Does not wait for replies. A peer that misses the notice reports this node as down. */
  announceStop(cause: string): void {
    for (const link of this.#options.peers.links())
      if (link.isUp)
        link
          .call(STOPPING, { cause: cause.slice(0, CAUSE_LENGTH_MAX) }, HEARTBEAT_INTERVAL_MS)
          .catch(() => {});
  }

  #onFreeze(nowMs: number, forMs: number): void {
    this.#freeze = { forMs, endMs: nowMs };
    // Connections may have been accepted before this tick.
    for (const [name, times] of this.#drops)
      this.#drops.set(
        name,
        times.filter((atMs) => atMs < nowMs - forMs),
      );
    this.#options.log.audit(
      `this node did not run for ${formatDuration(forMs)}: its process or its machine was paused, or starved of CPU or memory`,
      { event: 'condition', condition: 'frozen' },
    );
  }

  /** Its peers have given it up meanwhile, which is no fault of theirs or of the network. */
  #isResuming(nowMs: number): boolean {
    return this.#freeze !== undefined && nowMs < this.#freeze.endMs + START_MS;
  }

  #onStopping({ name }: PeerLink, cause: string): void {
    const { clock, log } = this.#options;
    this.#contacts.set(name, { liveAtMs: clock.monotonicMs(), isStopping: true, absence: 'stopped' });
    log.info(`${name} is stopping: ${cause}`, { event: 'stop', member: name });
  }

  #checkMember(link: PeerLink, hasMajority: boolean, nowMs: number): void {
    const { detection, log } = this.#options;
    const { name: member } = link;
    const { state, incarnation } = detection.view(member) ?? {};
    const contact = this.#contacts.get(member);
    if (link.isHeard && state === 'alive' && contact?.isStopping !== true) {
      const span = formatDuration(nowMs - (contact?.liveAtMs ?? nowMs));
      if (contact?.absence === 'unreached')
        log.info(`this node reaches ${member} again, after ${span}`, { member });
      else if (contact?.absence !== undefined)
        log.info(`${member} is up: it was ${contact.absence} for ${span}`, { event: 'up', member });
      this.#contacts.set(member, { liveAtMs: nowMs });
    } else if (
      state === 'faulty' &&
      contact !== undefined &&
      contact.absence === undefined &&
      !this.#isResuming(nowMs)
    ) {
      contact.absence = hasMajority ? 'down' : 'unreached';
      const cause = reasonIn(link.problem) || 'it does not respond';
      if (hasMajority)
        log.audit(`${member} is down: ${cause}, and it announced no stop`, {
          event: 'down',
          member,
          incarnation,
        });
      else log.audit(`this node cannot reach ${member}: ${cause}`, { member });
    }
  }

  #checkQuorums(unreachable: readonly PeerLink[], nowMs: number): void {
    const { coordinator, log } = this.#options;
    if (coordinator.placement.epoch === 0) return;
    const lostAtMs = this.#quorumLostAtMs;
    if (hasAllQuorums(coordinator.placement)) {
      this.#quorumDueMs = nowMs;
      this.#quorumLostAtMs = undefined;
      if (lostAtMs !== undefined)
        log.info(`this node has its quorums again: requests failed for ${formatDuration(nowMs - lostAtMs)}`, {
          event: 'quorum',
        });
    } else if (lostAtMs === undefined && nowMs >= this.#quorumDueMs && !this.#isResuming(nowMs)) {
      this.#quorumLostAtMs = nowMs;
      const names = unreachable.map(({ name }) => name).join(', ');
      const cause = names === '' ? 'too few replicas can vote' : `it cannot use ${names}`;
      log.audit(`this node lacks a quorum for some or all keys: ${cause}`, { event: 'quorum' });
    }
  }
}
