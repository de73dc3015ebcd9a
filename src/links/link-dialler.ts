/**
 * Opens the outgoing connections of one peer link, with a jittered backoff. A dial is not a state of the link, because the link may
 * accept the peer's connection while its own dial or backoff is still pending.
 */

import { isUnknownAddress } from '../membership/config/fork.ts';
import { reconnectDelayMs } from '../membership/heartbeat.ts';
import type { Timer } from '../ports/clock.ts';
import { type Connection, LOOKUP_MS_MAX } from '../ports/network.ts';
import { FrameConnection, type FrameConsumer } from '../wire/frame-connection.ts';
import type { LinkNode } from './link-context.ts';

/** A dial is abandoned and retried after this time, not counting the lookup of a host name. */
const DIAL_MS_MAX = 3000;

/** The consumer of a connection that belongs to no link. */
export const NULL_CONSUMER: FrameConsumer = { onFrame() {}, onClosed() {} };

/** The link for which a dialler works. */
export interface DiallingLink {
  configuredAddress(): string;
  /** Whether the link is neither connected nor closed. */
  needsConnection(): boolean;
  onConnected(channel: FrameConnection, address: string): void;
  /** The address has refused the connection, or cannot be reached. */
  onFailed(problem: string): void;
  onTimeout(): void;
  /** The configuration has no address for the member, so nothing was dialled. */
  onUnknownAddress(): void;
}

export class LinkDialler {
  readonly #node: LinkNode;
  readonly #link: DiallingLink;
  /** The backoffs since the link was last up. */
  #attempts = 0;
  #backoff: Timer | undefined;
  #pending: Dial | undefined;
  /** Where the next dial goes instead of the configured address. */
  #foundAt: string | undefined;

  constructor(node: LinkNode, link: DiallingLink) {
    this.#node = node;
    this.#link = link;
  }

  get isDialling(): boolean {
    return this.#pending !== undefined;
  }

  /** Dials now, and abandons any dial in flight. */
  dial(): void {
    this.#backoff = undefined;
    if (!this.#link.needsConnection()) return;
    const { clock, network } = this.#node;
    const address = this.#foundAt ?? this.#link.configuredAddress();
    this.#foundAt = undefined;
    if (isUnknownAddress(address)) return this.#link.onUnknownAddress();
    const dial = new Dial(address, clock.monotonicMs(), (error) => this.#onFailed(dial, error));
    this.#pending = dial;
    network.connect(address, dial, (connection) => this.#onConnect(dial, connection), {
      timeoutMs: DIAL_MS_MAX,
      lookupTimeoutMs: LOOKUP_MS_MAX,
      onLookup: (isPending) => {
        dial.isLookingUp = isPending;
        dial.startMs = clock.monotonicMs();
      },
    });
  }

  /** Sends the next dial to this address. @returns false if a dial is on its way there already. */
  redirect(address: string): boolean {
    if (this.#pending?.address === address) return false;
    this.#foundAt = address;
    return true;
  }

  dialAfterBackoff(): void {
    if (this.#backoff !== undefined) return;
    const { clock, random } = this.#node;
    this.#backoff = clock.setTimer(reconnectDelayMs(this.#attempts++, random.next()), () => this.dial());
  }

  cancelBackoff(): void {
    if (this.#backoff !== undefined) this.#node.clock.clearTimer(this.#backoff);
    this.#backoff = undefined;
  }

  /** The operating system may keep trying for minutes, long after the route has recovered. */
  checkTimeout(nowMs: number): void {
    const dial = this.#pending;
    if (dial === undefined || dial.isLookingUp || nowMs - dial.startMs <= DIAL_MS_MAX) return;
    this.#pending = undefined;
    this.#link.onTimeout();
  }

  onLinkUp(): void {
    this.#foundAt = undefined;
    this.#attempts = 0;
  }

  #onConnect(dial: Dial, connection: Connection): void {
    dial.channel = new FrameConnection(connection, this.#node.flusher, NULL_CONSUMER);
    if (this.#pending !== dial) return connection.destroy();
    this.#pending = undefined;
    if (!this.#link.needsConnection()) return connection.destroy();
    this.#link.onConnected(dial.channel, dial.address);
  }

  #onFailed(dial: Dial, error: Error | undefined): void {
    if (this.#pending !== dial) return; // Already abandoned.
    this.#pending = undefined;
    this.#link.onFailed(error?.message ?? 'connection closed');
  }
}

/** One attempt to connect. It stands in for the channel until the connection is open. */
class Dial {
  channel: FrameConnection | undefined;
  isLookingUp = false;
  /** When the dial started, or its name lookup ended. */
  startMs: number;
  readonly address: string;
  readonly #onFailed: (error: Error | undefined) => void;

  constructor(address: string, startMs: number, onFailed: (error: Error | undefined) => void) {
    this.address = address;
    this.startMs = startMs;
    this.#onFailed = onFailed;
  }

  onData(bytes: Uint8Array): void {
    this.channel?.onData(bytes);
  }

  onDrain(): void {
    this.channel?.onDrain();
  }

  onClose(error?: Error): void {
    if (this.channel === undefined) this.#onFailed(error);
    else this.channel.onClose(error);
  }
}
