/**
 * Steers new requests around the node at which one has last timed out. A node with slow links to its peers still replies to pings, so
 * it does not stay suspect. Only one node is avoided, because no choice helps if most are slow.
 */
import { POST } from '../../wire/message-type.ts';
import type { ClientNode } from './client-node.ts';
import type { Request } from './request.ts';
import type { Timeouts } from './timeouts.ts';

/** How long the node is avoided, in default timeouts. It outlasts the backoff of a caller that retries. */
const AVOIDED_TIMEOUTS = 3;

export class SlowNode {
  #node: ClientNode | undefined = undefined;
  #untilMs = 0;

  onTimeout({ connection, sentAtMs }: Request, nowMs: number, { clusterDefaultMs }: Timeouts): void {
    // A silent node is suspect already, and takes requests again as soon as it responds.
    if (connection === undefined || connection.lastReceivedMs <= sentAtMs) return;
    // Neither a wait for a transaction nor a short timeout says anything about the node.
    if (connection.lastWaitingMs > sentAtMs || nowMs - sentAtMs < clusterDefaultMs / 2) return;
    this.#node = connection.node;
    this.#untilMs = nowMs + AVOIDED_TIMEOUTS * clusterDefaultMs;
  }

  /** Published messages stay on their connection, which keeps them in order. */
  steer(request: Request, nowMs: number): void {
    if (nowMs < this.#untilMs && request.type !== POST) request.avoid ??= this.#node;
  }
}
