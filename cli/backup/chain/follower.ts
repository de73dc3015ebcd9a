/**
 * The loop of `kvcli backup --follow`. Each step takes a full backup if the chain needs one, and otherwise asks for an increment. A file
 * is durable before the nodes hear of its moment, so they never forget a change that the directory lacks.
 *
 * It outlasts any outage. It ends at an interrupt, or at an error that no retry can fix.
 */
import { type ErrorCode, KvError } from '../../../src/base/errors.ts';
import type { BackupCut, RunningIncrement } from '../../../src/client/backup.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { TlsMismatchError } from '../../../src/ports/network.ts';
import type { CliClient } from '../../client.ts';
import { pause } from '../../session.ts';
import { systemCode } from '../../system-error.ts';
import { UsageError } from '../../usage-error.ts';
import type { ChainLink } from '../layout.ts';
import { NodeBackup } from '../node-backup.ts';
import { DamagedBackup, type VerifiedBackup } from '../reader.ts';
import { newId } from '../writer.ts';
import { Chain } from './chain.ts';
import { IncrementSaver, type SaverOptions } from './increment-saver.ts';
import { NewFile } from './new-file.ts';
import { findTip, type Tip, verifyTip } from './tip.ts';
import { applyRetention, merge, needsMerge, SpanMeter } from './upkeep.ts';

export type FollowerEvent =
  | { readonly kind: 'full-needed'; readonly reason: string }
  | { readonly kind: 'full'; readonly file: VerifiedBackup }
  /** The first success after the start, or after a failure. */
  | { readonly kind: 'current'; readonly atMs: number }
  | { readonly kind: 'retrying' | 'upkeep-failed'; readonly error: unknown };

export interface FollowerOptions extends SaverOptions {
  readonly client: () => Promise<CliClient>;
  readonly clock: Clock;
  readonly everyMs: number;
  readonly keepMs: number;
  readonly onEvent: (event: FollowerEvent) => void;
}

/** A node can begin an increment early only when it is asked. */
const POLL_MS = 1000;
const RETRY_MS_MAX = 10_000;
/** After this many increments in a row that began and failed, a full backup may succeed where they cannot. */
const FAILED_INCREMENTS_MAX = 5;
/** The longest wait between full backups that fail, or that no increment can follow. */
const FULL_BACKOFF_MS_MAX = 300_000;
const UPKEEP_MS_MAX = 60_000;
/** Upkeep runs at least this often within the retention period. */
const UPKEEPS_PER_KEEP = 16;
/** Each attempt to merge makes the increments copy the busy paged values again. */
const UPKEEP_RETRY_FACTOR = 15;
/** `PROTOCOL` means that another cluster or another program is at the nodes' addresses. */
const FINAL_CODES: readonly ErrorCode[] = [
  'AUTH_REQUIRED',
  'AUTH_FAILED',
  'PERMISSION_DENIED',
  'PROTOCOL',
  'CLOSED',
];
const DISK_FULL = ['ENOSPC', 'EDQUOT'];

export class Follower {
  readonly #options: FollowerOptions;
  /** Ends the upkeep when the loop ends. */
  readonly #ended = new AbortController();
  readonly #saver: IncrementSaver;
  readonly #meter = new SpanMeter();
  #tip: Tip;
  /** Why the next step is a full backup, if it is. */
  #fullReason: string | undefined;
  /** The full backups that have begun since the last successful increment. */
  #fullsInRow = 0;
  #failures = 0;
  #failedIncrements = 0;
  #isCurrent = false;
  #pollMs: number;
  #dueAtMs = 0;
  /** The latest time that a node has reported. */
  #clusterMs = 0;
  #upkeep: Promise<void> | undefined;
  #upkeepAtMs = 0;

  private constructor(options: FollowerOptions, tip: Tip) {
    this.#options = options;
    this.#saver = new IncrementSaver(options);
    this.#tip = tip;
    this.#pollMs = this.#pollMsMin;
  }

  /** The caller holds the lock of the directory. Resolves after an interrupt. @throws UsageError or KvError */
  static async run(options: FollowerOptions): Promise<void> {
    const chain = await Chain.list(options.path, options.key);
    const follower = new Follower(options, await findTip(chain));
    if (chain.moments.length === 0) follower.#fullReason = 'the directory has none';
    // A large directory takes long to read, and the nodes' notes would overflow meanwhile.
    else follower.#inBackground((signal) => verifyTip(chain, signal));
    try {
      await follower.#loop();
    } finally {
      follower.#ended.abort();
      await follower.#upkeep;
    }
  }

  get #pollMsMin(): number {
    return Math.min(POLL_MS, this.#options.everyMs);
  }

  async #loop(): Promise<void> {
    const { clock, signal } = this.#options;
    while (!signal.aborted) {
      const waitMs = await this.#step().catch((error: unknown) =>
        signal.aborted ? 0 : this.#onFailure(error),
      );
      await pause(clock, Math.max(0, waitMs), signal);
    }
  }

  /** Resolves with the time until the next step. */
  async #step(): Promise<number> {
    if (this.#upkeep === undefined && this.#options.clock.monotonicMs() >= this.#upkeepAtMs)
      await this.#startUpkeep();
    const client = await this.#options.client();
    const { moment } = this.#tip;
    const waitMs = await (this.#fullReason === undefined && moment !== undefined
      ? this.#poll(client, moment)
      : this.#takeFull(client));
    this.#failures = 0;
    return waitMs;
  }

  #onFailure(error: unknown): number {
    if (!canRetry(error)) throw error;
    this.#isCurrent = false;
    this.#options.onEvent({ kind: 'retrying', error });
    const waitMs = Math.min(RETRY_MS_MAX, this.#pollMsMin * 2 ** this.#failures++);
    return Math.max(waitMs, this.#fullBackoffMs);
  }

  /** Full backups in a row would keep the nodes busy for as long as their cause lasts. */
  get #fullBackoffMs(): number {
    if (this.#fullReason === undefined || this.#fullsInRow === 0) return 0;
    return Math.min(FULL_BACKOFF_MS_MAX, this.#pollMsMin * 2 ** this.#fullsInRow);
  }

  async #takeFull(client: CliClient): Promise<number> {
    const { clock, signal, onEvent } = this.#options;
    this.#fullReason ??= 'the newest file is damaged';
    onEvent({ kind: 'full-needed', reason: this.#fullReason });
    const onRetry = (error: KvError) => onEvent({ kind: 'retrying', error });
    const backup = await NodeBackup.begin(client, {
      clock,
      signal,
      onRetry,
      follower: this.#tip.follower,
    }).catch(asRefusal);
    this.#fullsInRow++;
    let file: NewFile | undefined;
    try {
      if (!backup.isFollowed)
        throw new UsageError('the nodes are too old for --follow', {
          advice: 'upgrade them, or take single backups',
        });
      const chain = this.#nextLink(backup.cut);
      file = await NewFile.create(this.#options, { ...backup.cut, chain });
      for await (const page of backup.pages()) await file.writer.add(page.records);
      await file.commit();
      this.#advance(backup.cut, chain);
      this.#saver.forget();
      [this.#fullReason, this.#failedIncrements, this.#isCurrent] = [undefined, 0, true];
      this.#dueAtMs = clock.monotonicMs() + this.#options.everyMs;
      await backup.end(true, chain.moment);
      onEvent({ kind: 'full', file: file.writer });
      return this.#pollMsMin;
    } finally {
      await backup.end(false);
      await file?.discard();
    }
  }

  async #poll(client: CliClient, since: string): Promise<number> {
    const { clock, everyMs } = this.#options;
    const startedMs = clock.monotonicMs();
    const isDue = startedMs >= this.#dueAtMs;
    const reply = await client
      .beginIncrement({ follower: this.#tip.follower, since, isDue })
      .catch(asRefusal);
    if (reply.outcome === 'gap') {
      this.#fullReason = reply.reason;
      return this.#fullBackoffMs;
    }
    if (reply.outcome === 'begun') await this.#saveIncrement(reply.increment, since);
    if (reply.outcome !== 'waiting')
      this.#onCurrent(reply.outcome === 'begun' ? reply.increment.cut.takenAtMs : reply.atMs);
    if (reply.outcome === 'begun' || (isDue && reply.outcome === 'unchanged'))
      this.#dueAtMs = startedMs + everyMs;
    // Each increment pauses writes, so early ones that keep coming get ever fewer chances.
    const pollMs = reply.outcome !== 'begun' ? 0 : this.#pollMs * (isDue ? 1 / 2 : 2);
    this.#pollMs = Math.min(everyMs, Math.max(this.#pollMsMin, pollMs));
    const nextAtMs = startedMs + this.#pollMs;
    return (this.#dueAtMs > startedMs ? Math.min(nextAtMs, this.#dueAtMs) : nextAtMs) - clock.monotonicMs();
  }

  async #saveIncrement(increment: RunningIncrement, since: string): Promise<void> {
    let moment: string | undefined;
    try {
      const chain = this.#nextLink(increment.cut);
      const hasFile = await this.#saver.save(increment, chain);
      if (hasFile) this.#advance(increment.cut, chain);
      moment = hasFile ? chain.moment : since;
      this.#failedIncrements = 0;
    } catch (error) {
      // A full backup cannot help a full disk.
      if (error instanceof KvError && ++this.#failedIncrements >= FAILED_INCREMENTS_MAX)
        this.#fullReason = `${this.#failedIncrements} increments in a row have failed`;
      throw error;
    } finally {
      // If the nodes miss the end, their reply to the next request says whether the chain can continue.
      await increment.end(moment !== undefined, moment).catch(() => {});
    }
  }

  #onCurrent(atMs: number): void {
    if (!this.#isCurrent) this.#options.onEvent({ kind: 'current', atMs });
    [this.#isCurrent, this.#clusterMs, this.#fullsInRow] = [true, atMs, 0];
  }

  /** @throws UsageError if the cut is of another cluster. */
  #nextLink(cut: BackupCut): ChainLink {
    const { follower, clusterId = cut.clusterId, sequence, moment } = this.#tip;
    if (clusterId !== cut.clusterId)
      throw new UsageError(
        `${this.#options.path} holds the backups of cluster ${clusterId}, but the nodes belong to cluster ${cut.clusterId}`,
        {
          advice:
            'check the addresses, or choose another directory; a cluster that was restored needs its own',
        },
      );
    return { follower, sequence: sequence + 1, moment: newId(), previous: moment };
  }

  #advance({ clusterId, takenAtMs }: BackupCut, { follower, sequence, moment }: ChainLink): void {
    this.#tip = { follower, clusterId, sequence, moment };
    this.#clusterMs = takenAtMs;
  }

  /** It runs between increments, because the saver must forget its pages exactly at the moment that is merged. */
  async #startUpkeep(): Promise<void> {
    const { path, key, clock, keepMs } = this.#options;
    // One wrong clock must not expire the moments.
    const nowMs = Math.min(clock.wallMs(), this.#clusterMs);
    const chain = await Chain.list(path, key);
    const span = chain.spans.at(-1);
    const last = span?.moments.at(-1);
    const isIntact = span !== undefined && last?.sequence === this.#tip.sequence;
    if (!isIntact) this.#fullReason ??= chain.problems.at(-1)?.message ?? `${path} lacks its newest files`;
    const merges = isIntact && needsMerge(await this.#meter.measure(chain, span, nowMs), keepMs);
    if (merges) this.#saver.forget();
    this.#upkeepAtMs = clock.monotonicMs() + this.#upkeepMs;
    this.#inBackground(async (signal) => {
      // Retention comes first, because it frees space. Its failure says nothing about the newest moment.
      await applyRetention(chain, nowMs - keepMs, signal).catch((error: unknown) =>
        this.#onUpkeepFailure(error, signal),
      );
      if (merges) await merge(chain, last, { path, key, signal });
    });
  }

  get #upkeepMs(): number {
    return Math.min(UPKEEP_MS_MAX, this.#options.keepMs / UPKEEPS_PER_KEEP);
  }

  /** @param task throws `DamagedBackup` if the newest moment cannot be restored. */
  #inBackground(task: (signal: AbortSignal) => Promise<void>): void {
    const { signal } = this.#ended;
    this.#upkeep = task(signal)
      .catch((error: unknown) => {
        if (error instanceof DamagedBackup) this.#fullReason ??= error.message;
        else this.#onUpkeepFailure(error, signal);
      })
      .finally(() => {
        this.#upkeep = undefined;
      });
  }

  #onUpkeepFailure(error: unknown, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#upkeepAtMs = this.#options.clock.monotonicMs() + UPKEEP_RETRY_FACTOR * this.#upkeepMs;
    this.#options.onEvent({ kind: 'upkeep-failed', error });
  }
}

/** Later, `BAD_REQUEST` means that the node has lost the backup. At the beginning, it means that the cluster cannot take one. */
function asRefusal(error: unknown): never {
  const isRefused =
    error instanceof KvError && (error.code === 'BAD_REQUEST' || error.code === 'UNKNOWN_TYPE');
  throw isRefused
    ? new UsageError(`the nodes refuse a continuous backup: ${error.message}`, { cause: error })
    : error;
}

function canRetry(error: unknown): boolean {
  if (!(error instanceof KvError)) return DISK_FULL.includes(systemCode(error) ?? '');
  return !FINAL_CODES.includes(error.code) && !(error.cause instanceof TlsMismatchError);
}
