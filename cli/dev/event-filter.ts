/**
 * Reduces the logs of all nodes to the events that the user of `kvd dev` should know about. Every node logs its own view
 * of the cluster, so most events arrive several times.
 */
import type { Clock } from '../../src/ports/clock.ts';
import { type LogLine, readLogLine } from './log-line.ts';

/** A line to print, and the node that it is about. */
export interface DevEvent {
  readonly node: string;
  readonly text: string;
}

/** The log messages whose level does not tell whether to show them. */
export const MESSAGES = {
  // A node that restarts quickly is never suspected, so only its new connections reveal it.
  up: ['peer connected'],
  /** Each ends a problem that was shown. */
  resolved: [
    'there is room for new data again',
    'storage reopened',
    'recovery complete',
    'this node has resynced',
  ],
  /** The audit record of the user's own command. */
  audit: ['administrative action'],
  /** The node exits soon afterwards, which `kvd dev` reports. */
  removed: ['this node was removed from its cluster'],
} as const;

/** For this long, an identical line counts as the same event. */
const REPEAT_MS = 10_000;

export class EventFilter {
  readonly #clock: Clock;
  /** The nodes that are down or removed. */
  readonly #absent = new Set<string>();
  /** When each recent line first arrived, oldest first. */
  readonly #seenMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The caller has reported the node's exit, so its peers' reports of the failure add nothing. */
  onExit(node: string): void {
    this.#absent.add(node);
  }

  /** @param isUp false while the cluster starts or stops, when members are expected to be missing. */
  read(node: string, output: string, isUp: boolean): DevEvent | undefined {
    const line = readLogLine(output);
    if (isOneOf(MESSAGES.removed, line)) {
      this.#absent.add(node);
      return undefined;
    }
    if (line.event === 'quorum') return isUp ? { node, text: line.text } : undefined;
    // A new cluster gains its replicas one by one. `kvd dev` itself reports any that are still missing after the start.
    if (line.condition === 'under-replicated' && !isUp) return undefined;
    // An absent node is cut off, and would report all the others as down.
    if (line.event === 'down' || line.event === 'up' || isOneOf(MESSAGES.up, line))
      return isUp && !this.#absent.has(node) ? this.#memberEvent(line) : undefined;
    return this.#isShown(node, line) ? { node, text: line.text } : undefined;
  }

  #memberEvent(line: LogLine): DevEvent | undefined {
    const node = line.subject;
    if (node === undefined) return undefined;
    if (line.event !== 'down') return this.#absent.delete(node) ? { node, text: 'is back' } : undefined;
    // The member's incarnation tells a late report of the last failure from a new failure.
    if (!this.#isFirst(`${node} down ${line.incarnation}`) || this.#absent.has(node)) return undefined;
    this.#absent.add(node);
    return { node, text: 'is not responding' };
  }

  #isShown(node: string, line: LogLine): boolean {
    switch (line.level) {
      case undefined:
        // A stack trace must stay whole, even if another node has printed the same frames.
        return !line.text.startsWith('kvd: ') || this.#isFirst(line.text);
      case 'debug':
        // A node logs at this level only on request.
        return true;
      case 'info':
        if (!isOneOf(MESSAGES.resolved, line)) return false;
        // If the problem returns, that is a new event.
        this.#seenMs.clear();
        return true;
      case 'warn':
        return !isOneOf(MESSAGES.audit, line) && this.#isFirst(line.text);
      default:
        // The same error on two nodes is two failures.
        return this.#isFirst(`${node} ${line.text}`);
    }
  }

  #isFirst(key: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    for (const [seen, atMs] of this.#seenMs) {
      if (nowMs - atMs < REPEAT_MS) break;
      this.#seenMs.delete(seen);
    }
    if (this.#seenMs.has(key)) return false;
    this.#seenMs.set(key, nowMs);
    return true;
  }
}

function isOneOf(messages: readonly string[], { message }: LogLine): boolean {
  return messages.some((start) => message?.startsWith(start));
}
