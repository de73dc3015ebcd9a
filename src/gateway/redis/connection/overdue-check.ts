/**
 * Watches the age of a connection's oldest command. If the client has left, and that command has outlasted its grace
 * (`scheduling/presence.ts`), the commands behind it must not start, even if it cannot be stopped itself.
 *
 * A close arrives behind the pipelined requests, so a paused socket would hide it. The socket is therefore read on while a request waits long,
 * or is near the end of its grace. No timer runs while the client is there and its socket is not paused.
 */
import type { Clock, Timer } from '../../../ports/clock.ts';
import type { MemoryAccount } from '../../../scheduling/memory/account.ts';
import { GRACE_MS, type Presence } from '../../../scheduling/presence.ts';
import type { RequestInput } from './request-input.ts';

/** The rest of the grace is the time for reading up to the close. */
const READ_ON_AFTER_MS = (GRACE_MS * 3) / 4;

export interface OldestRequest {
  /** Monotonic. */
  readonly startMs: number;
  readonly isRead: boolean;
}

interface CheckedSession {
  readonly clock: Clock;
  readonly memory: { readonly account: MemoryAccount };
  readonly oldestRequest: OldestRequest | undefined;
  onOverdue(): void;
}

export class OverdueCheck {
  readonly #session: CheckedSession;
  readonly #input: RequestInput;
  readonly #presence: Presence;
  #timer: Timer | undefined;
  #isReadingOn = false;

  constructor(session: CheckedSession, input: RequestInput) {
    this.#session = session;
    this.#input = input;
    this.#presence = session.memory.account.presence;
    this.#presence.onWaiting = (isWaiting) => (isWaiting ? input.beginBacklog() : input.endBacklog());
    this.#presence.onLeft = () => this.check();
  }

  onPaused(): void {
    if (this.#timer === undefined) this.check();
  }

  check(): void {
    const { clock, oldestRequest: oldest } = this.#session;
    if (this.#timer !== undefined) clock.clearTimer(this.#timer);
    this.#timer = undefined;
    if (oldest === undefined && (this.#input.isStopped || this.#input.isExhausted)) return;
    const ageMs = oldest === undefined ? 0 : clock.monotonicMs() - oldest.startMs;
    const nextMs = this.#presence.hasLeft
      ? this.#checkGrace(ageMs, oldest)
      : this.#lookForClose(ageMs, oldest);
    if (nextMs > 0) this.#timer = clock.setTimer(Math.ceil(nextMs), () => this.check());
  }

  /** @returns the time until the next check, or 0 for none. */
  #checkGrace(ageMs: number, oldest: OldestRequest | undefined): number {
    const leftMs = this.#presence.graceLeftMs(ageMs, oldest?.isRead === true);
    // This may be called from within a request.
    if (leftMs === 0) this.#session.clock.defer(() => this.#session.onOverdue());
    return leftMs;
  }

  /** The same. A read may be waiting for a client that has not taken its replies, and whose close would reset the connection. */
  #lookForClose(ageMs: number, oldest: OldestRequest | undefined): number {
    const waitsForClient = oldest?.isRead === true && this.#session.memory.account.unreadBytes > 0;
    const readsOn = ageMs >= READ_ON_AFTER_MS && !waitsForClient;
    if (readsOn && !this.#isReadingOn) this.#input.beginBacklog();
    else if (!readsOn && this.#isReadingOn) this.#input.endBacklog();
    this.#isReadingOn = readsOn;
    if (ageMs >= READ_ON_AFTER_MS) return GRACE_MS - READ_ON_AFTER_MS;
    return this.#input.isSocketPaused ? READ_ON_AFTER_MS - ageMs : 0;
  }
}
