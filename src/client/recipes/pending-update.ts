/**
 * One pending `update` call. It completes exactly once, no later than its deadline, even if its callback never returns.
 */
import type { BytesLike } from '../../base/bytes.ts';
import { definite, KvError } from '../../base/errors.ts';

/** The result of an `update` callback: the new value, null to delete the key, or undefined to leave it unchanged. */
export type Updated = BytesLike | null | undefined;

/** The expiry to store: `keep` the existing one, or set a new one. An object with neither field means no expiry. */
export type NewExpiry =
  'keep' | { readonly ttlMs?: number | undefined; readonly expiresAtMs?: number | undefined };

export interface UpdateCall {
  /** Names the key in errors. */
  readonly label: string;
  readonly change: (value: Uint8Array | null) => Updated | Promise<Updated>;
  readonly expiry: NewExpiry;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly onConflict: ((conflicts: number) => void) | undefined;
}

export class PendingUpdate {
  readonly call: UpdateCall;
  /** On the monotonic clock. */
  readonly deadlineMs: number;
  /** The callback's last result. */
  result: Updated;
  /** A write that includes the result is in flight. */
  isStoring = false;
  /** The number of compare-and-set conflicts so far. */
  conflicts = 0;
  #isComplete = false;
  readonly #onEnd: (update: PendingUpdate) => void;
  readonly #resolve: (result: Updated) => void;
  readonly #reject: (error: unknown) => void;
  /** Stops waiting for a callback that is still running. */
  #release: (() => void) | undefined;

  constructor(
    call: UpdateCall,
    deadlineMs: number,
    end: {
      readonly resolve: (result: Updated) => void;
      readonly reject: (error: unknown) => void;
      readonly onEnd: (update: PendingUpdate) => void;
    },
  ) {
    this.call = call;
    this.deadlineMs = deadlineMs;
    this.#resolve = end.resolve;
    this.#reject = end.reject;
    this.#onEnd = end.onEnd;
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  /**
   * Runs the callback. An exception fails only this update. Returns undefined if the update has completed meanwhile.
   */
  async run(value: Uint8Array | null, check: (result: Updated) => void): Promise<Updated> {
    try {
      const released = new Promise<undefined>((resolve) => {
        this.#release = () => resolve(undefined);
      });
      this.result = await Promise.race([this.call.change(value), released]);
      check(this.result);
    } catch (error) {
      this.fail(error);
    }
    return this.#isComplete ? undefined : this.result;
  }

  succeed(): void {
    if (this.#end()) this.#resolve(this.result);
  }

  fail(error: unknown): void {
    if (this.#end()) this.#reject(error);
  }

  onDeadline(): void {
    const { label, timeoutMs } = this.call;
    const message = `${label} was not updated within ${timeoutMs} ms`;
    if (this.isStoring)
      return this.fail(new KvError('TIMEOUT', `${message}; it may still take effect`, { definite: false }));
    const reason =
      this.conflicts === 0
        ? 'its callback, or an earlier one for this key, took too long'
        : `it conflicted with other writes ${this.conflicts} times`;
    this.fail(definite('TIMEOUT', `${message}: ${reason}`));
  }

  onAbort(): void {
    const { label, signal } = this.call;
    const doubt = this.isStoring ? '; it may have taken effect' : '';
    const message = `the update of ${label} was aborted${doubt}`;
    this.fail(new KvError('ABORTED', message, { definite: !this.isStoring, cause: signal?.reason }));
  }

  /** Returns false if the update had already completed. */
  #end(): boolean {
    if (this.#isComplete) return false;
    this.#isComplete = true;
    this.#release?.();
    this.#onEnd(this);
    return true;
  }
}
