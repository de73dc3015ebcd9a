/** A peer link as pub/sub uses it. */
import type { AnnouncedLink, Announcements } from '../../../links/announcements.ts';
import { SILENCE_SUSPECT_MS } from '../../../membership/heartbeat.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { Flusher } from '../../../wire/outbox.ts';

/** A stalled peer delays a subscription or a publisher by this much, plus at most one heartbeat interval. */
export const ACKNOWLEDGE_TIMEOUT_MS = 1000;

export interface Link extends AnnouncedLink {
  readonly name: string;
  /** The member has been removed or has moved. A new link may have replaced this one. */
  readonly isClosed: boolean;
  /** This node is making its first connection to the member. */
  readonly isConnecting: boolean;
  readonly heardAtMs: number;
  /** A lower bound on the peer's own wall time. */
  readonly clockReading: { readonly lowMs: number } | undefined;
  /** Negative until the peer has answered a heartbeat on this connection. */
  readonly rttMs: number;
  /** Only while the link is up. */
  readonly outbox: { readonly pendingBytes: number };
}

export interface LinkPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly flusher: Pick<Flusher, 'beforeFlush'>;
}

/** Informs every peer, but waits only for the responding ones. It never rejects. */
export function informAll<Q>(
  announcements: Announcements<Q>,
  links: Iterable<Link>,
  { clock, changes }: { readonly clock: Clock; readonly changes?: readonly Q[] },
): Promise<unknown> {
  return Promise.all(
    Array.from(links, (link) => {
      const ended = announcements.inform(link, changes);
      return isResponding(link, clock) ? ended : undefined;
    }),
  );
}

/** Whether to wait for the peer and count its subscribers. A peer whose storage has failed is not live, but still serves them. */
export function isResponding(link: Link, clock: Clock): boolean {
  return link.isLive || (link.isUp && clock.monotonicMs() - link.heardAtMs < SILENCE_SUSPECT_MS);
}
