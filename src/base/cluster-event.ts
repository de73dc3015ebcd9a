/** The events of a cluster's history, as `kvcli events`, `/v1/events` and the console show them. */
import type { MissingMember } from './load-report.ts';

/** A log line whose field `event` has one of these values also enters the node's history. */
export const EVENT_KINDS = [
  'start',
  'stop',
  'crash',
  'down',
  'up',
  'quorum',
  'excusal',
  'resync',
  'recovery',
  'repair',
  'join',
  'removal',
  'config',
  'upgrade',
  'shortage',
  'storage',
  'condition',
  'admin',
  'delete',
  'error',
] as const;
export type EventKind = (typeof EVENT_KINDS)[number];

export const SEVERITIES = ['info', 'warn', 'error'] as const;
export type Severity = (typeof SEVERITIES)[number];

export const EVENTS_DEFAULT = 100;
export const EVENTS_MAX = 1000;

export interface ClusterEvent {
  /** In milliseconds since 1970, by the clock of the first member in `seenBy`. */
  readonly at: number;
  /** One of {@link EVENT_KINDS}. Later releases may add kinds. */
  readonly kind: string;
  readonly severity: Severity;
  /** The member that the event is about; absent if it is about the whole cluster. */
  readonly member?: string | undefined;
  /** One line that is complete without the other fields. */
  readonly text: string;
  /** The members that recorded the event. */
  readonly seenBy: readonly string[];
}

export interface EventsRequest {
  /** Leaves out earlier events. In milliseconds since 1970. */
  readonly since?: number | undefined;
  /** Keeps the newest events. Default: {@link EVENTS_DEFAULT}, and at most {@link EVENTS_MAX}. */
  readonly limit?: number | undefined;
}

export interface EventsReport {
  /** The oldest first. */
  readonly events: readonly ClusterEvent[];
  /** The limit has left out earlier events. */
  readonly hasMore: boolean;
  /** The members whose histories are not included. */
  readonly missing: readonly MissingMember[];
}
