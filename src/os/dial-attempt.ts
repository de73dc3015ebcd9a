/** The name lookup and the timeouts of one connection attempt. */
import type { LookupFunction } from 'node:net';
import type { ConnectBounds } from '../ports/network.ts';
import { NameResolver } from './name-resolver.ts';

/** The operating system would keep trying for minutes. */
const CONNECT_TIMEOUT_MS = 10_000;

/** One for all networks and clients, because they share the thread pool. */
const resolver = new NameResolver();

export class DialAttempt {
  readonly #bounds: ConnectBounds;
  readonly #timeoutMs: number;
  readonly #abort: (reason: string) => void;
  #timer: NodeJS.Timeout | undefined;
  #pendingLookup: { readonly host: string; readonly withdraw: () => void } | undefined;

  /** @param abort is called if the attempt times out or its signal fires. */
  constructor(bounds: ConnectBounds, abort: (reason: string) => void) {
    this.#bounds = bounds;
    this.#timeoutMs = bounds.timeoutMs ?? CONNECT_TIMEOUT_MS;
    this.#abort = abort;
    this.#restartTimer(this.#timeoutMs);
    bounds.signal?.addEventListener('abort', this.#onSignal);
  }

  /** The `lookup` option of `socket.connect`. Node does not call it for an IP address. */
  readonly lookup: LookupFunction = (host, options, done) => {
    const { lookupTimeoutMs, onLookup } = this.#bounds;
    if (lookupTimeoutMs !== undefined) this.#restartTimer(lookupTimeoutMs);
    onLookup?.(true);
    const withdraw = resolver.resolve(host, options, (error, addresses) => {
      this.#pendingLookup = undefined;
      if (lookupTimeoutMs !== undefined) this.#restartTimer(this.#timeoutMs);
      onLookup?.(false);
      if (error !== null) done(error, []);
      else if (options.all === true) done(null, addresses);
      else done(null, addresses[0]!.address, addresses[0]!.family);
    });
    this.#pendingLookup = { host, withdraw };
  };

  /** The socket has connected or closed. */
  end(): void {
    clearTimeout(this.#timer);
    this.#pendingLookup?.withdraw();
    this.#bounds.signal?.removeEventListener('abort', this.#onSignal);
  }

  readonly #onSignal = (): void => this.#abort('the attempt was aborted');

  #restartTimer(timeoutMs: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      const subject =
        this.#pendingLookup === undefined ? '' : `the DNS lookup of ${this.#pendingLookup.host} `;
      this.#abort(`${subject}timed out after ${timeoutMs} ms`);
    }, timeoutMs);
  }
}
