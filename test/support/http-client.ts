/** The connection of an HTTP request that a test passes to the gateway directly. */
import type { HttpClient } from '../../src/ports/http.ts';

export class TestHttpClient implements HttpClient {
  sentBytes = 0;
  isCaughtUp = true;
  isEnded = false;
  readonly #listeners: (() => void)[] = [];
  readonly #leftListeners: (() => void)[] = [];

  onEnded(listener: () => void): void {
    if (this.isEnded) listener();
    else this.#listeners.push(listener);
  }

  onLeft(listener: () => void): void {
    this.#leftListeners.push(listener);
  }

  /** Closes the client's side. */
  end(): void {
    for (const listener of this.#leftListeners.splice(0)) listener();
  }

  disconnect(): void {
    this.isEnded = true;
    for (const listener of this.#listeners.splice(0)) listener();
  }
}
