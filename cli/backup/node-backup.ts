/** Reads a backup from a node: begins it, fetches its pages with retries, keeps it alive, and releases it. */
import { type ErrorCode, KvError } from '../../src/base/errors.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { BackupCut, BackupPage, CliClient, RunningBackup } from '../client.ts';
import { pause } from '../session.ts';
import { backoffMs, isTransient } from '../transfer/retry.ts';

const BEGIN_RETRY_MS = 30_000;
/** A node that has had no request for this long has dropped the backup. */
const PAGE_RETRY_MS = 60_000;
/** Each attempt to begin may pause the cluster's writes. */
const BACKOFF_MS_MIN = 500;
const KEEP_INTERVAL_MS = 10_000;
const DENIALS: readonly ErrorCode[] = ['AUTH_REQUIRED', 'AUTH_FAILED', 'PERMISSION_DENIED'];

export interface NodeBackupOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Set if increments will follow. */
  readonly follower?: string;
  /** Called when a request is about to be repeated, for a reason other than the previous one. */
  readonly onRetry: (error: KvError) => void;
}

export class NodeBackup {
  readonly cut: BackupCut;
  readonly isFollowed: boolean;
  readonly #backup: RunningBackup;
  readonly #options: NodeBackupOptions;
  /** Aborted by {@link end}. */
  readonly #ended = new AbortController();
  #ending: Promise<boolean> | undefined;
  readonly #onInterrupt = () => void this.end(false);

  private constructor(backup: RunningBackup, options: NodeBackupOptions) {
    this.cut = backup.cut;
    this.isFollowed = backup.isFollowed;
    this.#backup = backup;
    this.#options = options;
    // The command may be blocked on its output, and the nodes should not wait for that.
    options.signal.addEventListener('abort', this.#onInterrupt);
    if (options.signal.aborted) this.#onInterrupt();
    void this.#keepAlive();
  }

  /** The caller must {@link end} the result. */
  static async begin(client: CliClient, options: NodeBackupOptions): Promise<NodeBackup> {
    return new NodeBackup(
      await withRetries(() => client.beginBackup(options.follower), BEGIN_RETRY_MS, options),
      options,
    );
  }

  /** Yields every page, or throws. The node works on the next page while the caller handles the current one. */
  async *pages(): AsyncGenerator<BackupPage> {
    let next: Promise<BackupPage> | undefined = this.#fetch(undefined);
    while (next !== undefined) {
      const page: BackupPage = await next;
      next = page.cursor && this.#fetch(page.cursor);
      // The failure is thrown when the caller asks for that page, if it ever does.
      next?.catch(() => {});
      yield page;
    }
  }

  /** Resolves with whether the node confirmed. Only the first call has an effect. */
  end(isComplete: boolean, moment?: string): Promise<boolean> {
    this.#options.signal.removeEventListener('abort', this.#onInterrupt);
    this.#ended.abort();
    this.#ending ??= this.#backup.end(isComplete, moment).then(
      () => true,
      () => false,
    );
    return this.#ending;
  }

  #fetch(cursor: Uint8Array | undefined): Promise<BackupPage> {
    const { signal } = this.#ended;
    return withRetries(() => this.#backup.page(cursor, signal), PAGE_RETRY_MS, { ...this.#options, signal });
  }

  async #keepAlive(): Promise<void> {
    const { signal } = this.#ended;
    for (;;) {
      await pause(this.#options.clock, KEEP_INTERVAL_MS, signal);
      if (signal.aborted) return;
      // If the backup is lost, the next page reports it.
      await this.#backup.keep(signal).catch(() => {});
    }
  }
}

/** Repeats `attempt` after transient errors, for `retryMs` from the first one. */
async function withRetries<T>(
  attempt: () => Promise<T>,
  retryMs: number,
  { clock, signal, onRetry }: NodeBackupOptions,
): Promise<T> {
  let deadlineMs: number | undefined;
  let reason: string | undefined;
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof KvError) || !isTransient(error) || DENIALS.includes(error.code)) throw error;
      deadlineMs ??= clock.monotonicMs() + retryMs;
      if (clock.monotonicMs() >= deadlineMs) throw error;
      if (error.message !== reason) onRetry(error);
      reason = error.message;
      await pause(clock, Math.max(BACKOFF_MS_MIN, backoffMs(attempts)), signal);
      if (signal.aborted) throw error;
    }
  }
}
