/** Structured logging as a port. One line per change of state; nothing per request at the default level. */
import type { EventKind } from '../base/cluster-event.ts';

/** From most to least verbose. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;

export type LogLevel = (typeof LOG_LEVELS)[number];

export interface Log {
  /** Lines below this level are not written. A change takes effect immediately. */
  level: LogLevel;
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  /** Frequent lines with one message may be dropped, so that a client cannot flood the log. */
  warn(message: string, fields?: LogFields): void;
  /** A warning that is never dropped as a repeat. Only for events that an unprivileged client cannot cause. */
  audit(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

export interface LogFields extends Readonly<Record<string, unknown>> {
  /** The line is also an event in the node's history, as every error is. Its message must then reveal no key or value. */
  readonly event?: EventKind | undefined;
}
