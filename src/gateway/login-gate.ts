/**
 * Bounds what a connection may do before it has logged in: {@link LOGIN_BYTES_MAX} of input, and {@link LOGIN_MS_MAX}.
 *
 * A client may pipeline large requests behind its login. So input beyond the limit waits while a password is being
 * checked, and the connection is refused only if it is still not logged in then.
 */
import { copyBytes } from '../base/bytes.ts';
import type { Clock, Timer } from '../ports/clock.ts';
import type { Connection } from '../ports/network.ts';
import type { CallerAccess } from '../service/access/caller-access.ts';

export const LOGIN_BYTES_MAX = 8 * 1024;
export const LOGIN_MS_MAX = 10_000;

export interface LoginGateOptions {
  readonly connection: Connection;
  readonly clock: Clock;
  /** Undefined until the first byte has selected a protocol. */
  readonly access: () => CallerAccess | undefined;
  readonly deliver: (bytes: Uint8Array) => void;
  /** Sends the reason in the connection's protocol, and closes the connection. */
  readonly refuse: (reason: string) => void;
}

export class LoginGate {
  readonly #options: LoginGateOptions;
  readonly #deadline: Timer;
  #state: 'waiting' | 'open' | 'closed' = 'waiting';
  #bytesLeft = LOGIN_BYTES_MAX;
  readonly #held: Uint8Array[] = [];

  constructor(options: LoginGateOptions) {
    this.#options = options;
    this.#deadline = options.clock.setTimer(LOGIN_MS_MAX, () => this.#onDeadline());
  }

  onData(bytes: Uint8Array): void {
    if (this.#held.length > 0) return void this.#held.push(copyBytes(bytes));
    if (this.#state === 'closed') return;
    const { deliver, access, connection, clock } = this.#options;
    if (this.#tryOpen()) return deliver(bytes);
    const allowed = bytes.subarray(0, this.#bytesLeft);
    this.#bytesLeft -= allowed.length;
    if (allowed.length > 0) deliver(allowed);
    const rest = bytes.subarray(allowed.length);
    if (rest.length === 0) return;
    if (this.#tryOpen()) return deliver(rest);
    const login = access()?.pendingLogin;
    if (login === undefined) return this.#refuse(`log in before sending more than ${LOGIN_BYTES_MAX} bytes`);
    this.#held.push(copyBytes(rest));
    connection.pause();
    // Deferred, so that the session has handled the outcome, and started a further login if there is one.
    void login.then(() => clock.defer(() => this.#release()));
  }

  onClose(): void {
    this.#state = 'closed';
    this.#held.length = 0;
    this.#options.clock.clearTimer(this.#deadline);
  }

  #tryOpen(): boolean {
    if (this.#state === 'waiting' && this.#options.access()?.isLoggedIn === true) {
      this.#state = 'open';
      this.#options.clock.clearTimer(this.#deadline);
    }
    return this.#state === 'open';
  }

  #release(): void {
    if (this.#state === 'closed') return;
    this.#options.connection.resume();
    for (const bytes of this.#held.splice(0)) this.onData(bytes);
  }

  #onDeadline(): void {
    if (this.#tryOpen()) return;
    if (this.#state === 'waiting') this.#refuse(`log in within ${LOGIN_MS_MAX / 1000} seconds of connecting`);
    this.#options.connection.destroy();
  }

  /** The deadline stays set, in case the client does not close its side. */
  #refuse(reason: string): void {
    this.#state = 'closed';
    this.#options.refuse(reason);
  }
}
