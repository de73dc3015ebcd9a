/** Keeps a connection's memory account in step with its unsent output. */
import type { Connection } from '../ports/network.ts';
import type { AccountOptions, Consumer, MemoryAccount } from '../scheduling/memory/account.ts';
import type { MemoryBudget } from '../scheduling/memory/budget.ts';
import type { Outbox } from '../wire/outbox.ts';

/** A larger event is not copied for each receiver. */
export const COPIED_EVENT_BYTES_MAX = 16 * 1024;

export interface ConnectionMemoryOptions extends Omit<AccountOptions, 'consumer'> {
  readonly connection: Connection;
  readonly outbox: Outbox;
  readonly disconnect: () => void;
  /** For an in-memory connection: the real one behind it. */
  readonly relay?: Pick<Consumer, 'isCaughtUp' | 'disconnect'> | undefined;
}

export class ConnectionMemory implements Consumer {
  readonly account: MemoryAccount;
  readonly remote: string;
  readonly #options: ConnectionMemoryOptions;
  /** The shared events in the socket's buffer, oldest first, with the stream offsets at which they end. */
  readonly #events: { readonly bytes: Uint8Array; readonly endOffset: number }[] = [];
  #eventBytes = 0;

  constructor(budget: MemoryBudget, options: ConnectionMemoryOptions) {
    this.#options = options;
    this.remote = options.connection.remote;
    this.account = budget.open({ ...options, consumer: this });
    options.outbox.onBacklog = () => void this.measureSent();
  }

  /** Sends bytes that other connections send too. The node counts them once. */
  sendEvent(bytes: Uint8Array): void {
    const { outbox } = this.#options;
    if (!this.account.isClosed) {
      outbox.flush();
      this.#events.push({ bytes, endOffset: outbox.writtenBytes + bytes.length });
      this.#eventBytes += bytes.length;
      this.account.share(bytes, 1);
    }
    outbox.sendShared(bytes);
  }

  get isCaughtUp(): boolean {
    return this.#options.relay?.isCaughtUp ?? this.#options.connection.bufferedBytes === 0;
  }

  measureSent(): number {
    const { outbox, connection } = this.#options;
    const offset = outbox.sentBytes - connection.bufferedBytes;
    this.#forgetEventsUpTo(offset);
    this.account.setUnsent(Math.max(0, outbox.writtenBytes - offset - this.#eventBytes));
    return offset - (connection.unsentMark ?? 0);
  }

  disconnect(): void {
    this.close();
    (this.#options.relay ?? this.#options).disconnect();
  }

  /** The connection has closed, or has become a peer link. */
  close(): void {
    this.#options.outbox.onBacklog = undefined;
    this.#events.length = 0;
    this.account.close();
  }

  #forgetEventsUpTo(offset: number): void {
    while (this.#events.length > 0 && this.#events[0]!.endOffset <= offset) {
      const { bytes } = this.#events.shift()!;
      this.#eventBytes -= bytes.length;
      this.account.share(bytes, -1);
    }
  }
}
