/** Tells a client that some of its requests wait for a transaction or are large, so that it extends its default timeouts. */
import type { Clock, Timer } from '../../ports/clock.ts';
import { WAITING } from '../../wire/message-type.ts';
import type { Outbox } from '../../wire/outbox.ts';

/** Below the time after which the library suspects a silent node. */
const INTERVAL_MS = 250;

export class WaitingNotices {
  /** The client has sent a patient request, so it knows the message. */
  areWanted = false;
  readonly #clock: Clock;
  readonly #outbox: Outbox;
  #timer: Timer | undefined;

  constructor(clock: Clock, outbox: Outbox) {
    this.#clock = clock;
    this.#outbox = outbox;
  }

  onWaiting(isWaiting: boolean): void {
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
    this.#timer = undefined;
    if (!isWaiting || !this.#outbox.isOpen) return;
    if (this.areWanted) this.#outbox.begin(WAITING, 0, 0, 0, 0);
    this.#timer = this.#clock.setTimer(INTERVAL_MS, () => this.onWaiting(true));
  }
}
