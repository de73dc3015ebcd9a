/**
 * The system clock, with a record of one node's timers and sockets. A stopped node still has some, such as a pause
 * before a retry or a dial in progress. `kvd` ends them by exiting; a node inside another program must end them itself.
 */
import type { Socket } from 'node:net';
import type { Timer } from '../ports/clock.ts';
import { SystemClock } from './system-clock.ts';

export class HandleScope extends SystemClock {
  readonly #timers = new Set<Timer>();
  readonly #sockets = new Set<Socket>();
  #isClosed = false;

  override setTimer(delayMs: number, callback: () => void): Timer {
    if (this.#isClosed) return { timer: undefined };
    const timer = super.setTimer(delayMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    this.#timers.add(timer);
    return timer;
  }

  override clearTimer(timer: Timer): void {
    this.#timers.delete(timer);
    super.clearTimer(timer);
  }

  addSocket(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    if (this.#isClosed) socket.destroy();
  }

  /** Cancels all timers and destroys all sockets, including later ones. Resolves when the sockets have closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) this.clearTimer(timer);
    await Promise.all(
      [...this.#sockets].map((socket) => new Promise((resolve) => socket.once('close', resolve).destroy())),
    );
  }
}
