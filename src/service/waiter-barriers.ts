/** What a session must know of the blocking commands that wait for keys, so that its requests do not overtake them. */

/** A node's *interest* in a key: it has no waiters, only some that read, or some that change the key. */
export const NO_INTEREST = 0;
export const READING = 1;
export const TAKING = 2;

/** Small enough for V8 to store it without allocating. A collision costs only a needless barrier. */
export function tagOf(hashLo: number): number {
  return hashLo >>> 2;
}

/** A *barrier* resolves when the waiters of all nodes have what some keys hold for them, or after a bounded time. It never rejects. */
export interface WaiterBarriers {
  /** No node has waiters. */
  readonly isEmpty: boolean;
  tagOf(key: Uint8Array): number;
  /** The highest interest of any node. */
  interestIn(tag: number): number;
  /** @param timeoutMs the request's, or 0. @param after the barrier starts once this has resolved. */
  serve(tag: number, timeoutMs: number, after?: Promise<unknown>): Promise<unknown>;
  /** Undefined if no peer has waiters for the key. */
  serveOnPeers(tag: number): Promise<unknown> | undefined;
  serveAllKeys(): Promise<unknown>;
}
