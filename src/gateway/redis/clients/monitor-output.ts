/** Writes the command feed to a Redis connection. Like a published message, a line falls between two whole replies. */
import { latin1Bytes } from '../../../base/bytes.ts';
import type { FeedReader } from '../../../features/notify/command-feed/command-feed.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { SubscribingClient } from './subscriptions.ts';

/** ioredis fails if it receives the OK and a line in one read, so the first lines wait this long. */
const HOLD_MS = 100;

interface MonitoringClient extends SubscribingClient {
  readonly clock: Clock;
  monitor: MonitorOutput | undefined;
}

export class MonitorOutput implements FeedReader {
  readonly access: CallerAccess;
  readonly #client: MonitoringClient;
  #state: 'off' | 'holding' | 'sending' = 'off';
  #held = '';

  constructor(client: MonitoringClient) {
    this.#client = client;
    this.access = client.store.access;
  }

  get unreadBytes(): number {
    return this.#client.unreadBytes + this.#held.length;
  }

  /** Call it when MONITOR is confirmed. Earlier lines are dropped. */
  start(): void {
    this.#state = 'holding';
    this.#client.clock.setTimer(HOLD_MS, () => {
      this.#state = 'sending';
      this.#send();
    });
  }

  /** The caller ends the connection's subscriptions too, which share its memory account. */
  close(): void {
    this.#held = '';
    this.#client.monitor = undefined;
    this.#client.memory.account.setSubscriber(false);
    this.#client.host.notify.feed.close(this);
  }

  onLines(lines: string): void {
    if (this.#state !== 'off') this.#held += `+${lines.replaceAll('\n', '\r\n+')}\r\n`;
    if (this.#state === 'sending') this.#client.faults.run(() => this.#send());
  }

  onEnd(): void {
    this.#client.faults.run(() => this.#client.kill());
  }

  #send(): void {
    if (this.#held === '') return;
    const { memory, outbox } = this.#client;
    // Its output counts as events, so the memory budget disconnects it instead of delaying other clients.
    memory.account.setSubscriber(true);
    if (memory.account.admitEvent()) new ReplyWriter(outbox).raw(latin1Bytes(this.#held));
    this.#held = '';
  }
}
