/**
 * The states of a peer link. Each carries the fields that are valid in it, so leaving a state discards them.
 *
 *     down ──▶ handshake ──▶ up
 *      ▲           │         │
 *      └───────────┴─────────┘
 */

import type { Liveness } from '../membership/heartbeat.ts';
import type { PeerClock } from '../membership/time/peer-clock.ts';
import type { FrameConnection } from '../wire/frame-connection.ts';
import type { Outbox } from '../wire/outbox.ts';
import type { DiallerLogin } from './dialler-login.ts';
import type { LinkClient } from './reply-frames.ts';

export type LinkState = LinkDown | LinkHandshake | LinkUp;

/** The link has no connection. A dial may be in flight. */
export interface LinkDown {
  readonly kind: 'down';
  /** When the link was created or went down, or a dial last failed. */
  readonly sinceMs: number;
  /** Why the last attempt failed; empty before the first. */
  readonly problem: string;
}

/** A connection is open, but carries no requests yet. An accepted connection leaves this state at once. */
export interface LinkHandshake {
  readonly kind: 'handshake';
  readonly connection: LinkConnection;
  /** Undefined if the peer dialled, because its login precedes its HELLO. */
  readonly login: DiallerLogin | undefined;
  /** Why the previous attempt failed; empty if there was none. */
  readonly problem: string;
}

export interface LinkUp {
  readonly kind: 'up';
  readonly connection: LinkConnection;
  /** The connection's outbox, which every request reads. */
  readonly outbox: Outbox;
  readonly client: LinkClient;
  /** Whether the peer has proved the cluster secret. */
  readonly isAuthenticated: boolean;
  readonly peerClock: PeerClock;
  liveness: Liveness;
  /** Whether the peer's storage works. */
  isServing: boolean;
  /** The heartbeats sent since the round trip was last measured on demand. */
  pings: number;
  /** When the last heartbeat that expects a PONG was sent. */
  pingSentAtMs: number;
  /** The round-trip time of the last acknowledged heartbeat; −1 until known. */
  rttMs: number;
}

export interface LinkConnection {
  readonly channel: FrameConnection;
  /** The address that was dialled, or the one in the peer's HELLO. */
  readonly peerAddress: string;
  /** Whether the peer opened the connection. */
  readonly isAccepted: boolean;
  readonly openedAtMs: number;
}
