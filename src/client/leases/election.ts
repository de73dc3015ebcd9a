/** An election: one key that holds the leader's value. The time of its version is the leader's fencing token. */
import '../async-dispose.ts';
import { type BytesLike, copyBytes } from '../../base/bytes.ts';
import { definite, wrongType } from '../../base/errors.ts';
import type { Version } from '../../version/version.ts';
import { traceMethods, untraced } from '../diagnostics/traced-methods.ts';
import { type LeaseOptions, type LeaseSettings, leaseSettingsOf } from '../options/lease-options.ts';
import { checkNames } from '../options/option-names.ts';
import { type OperationOptions, type ReadOptions, signalOf } from '../options/options.ts';
import { keyBytes } from '../requests/operations.ts';
import type { LeasePorts } from './ports.ts';
import { acquireKey, type RenewingLock } from './renewing-lock.ts';
import { orExpire } from './tenure.ts';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const releaseTerm = untraced((term: RenewingLock) => term.release());

export interface Leader {
  /** The value of its campaign. */
  readonly value: Uint8Array;
  /** The value decoded as UTF-8. */
  readonly valueText: string;
  /** Its fencing token. */
  readonly token: number;
}

/** One candidate or observer, returned by the client's `election` method. */
export class Election {
  readonly #key: Uint8Array;
  readonly #settings: LeaseSettings;
  readonly #ports: LeasePorts;
  #campaign: { readonly cancel: () => void; readonly won: Promise<RenewingLock | null> } | undefined;
  #term: RenewingLock | undefined;

  static {
    traceMethods(Election.prototype, {
      prefix: 'election.',
      names: ['campaign', 'resign', 'leader'],
      diagnosticsOf: (election) => election.#ports.diagnostics,
      keyOf: (election) => election.#key,
      runsCallbacks: true,
    });
  }

  constructor(name: BytesLike, options: LeaseOptions, ports: LeasePorts) {
    checkNames(options, 'lease');
    this.#key = copyBytes(keyBytes(name));
    this.#settings = leaseSettingsOf(options);
    this.#ports = ports;
  }

  /**
   * Waits until this candidate leads, also through outages. Resolves with its term: a lock with a `token` and a `signal`.
   * Candidates are not elected in order.
   *
   * @throws KvError `ABORTED` if `signal` fires or {@link resign} is called first; `BAD_REQUEST` if this candidate already
   *   campaigns or leads; any error that a retry cannot fix, such as `PROTOCOL` if another cluster has replaced the client's.
   */
  async campaign(value: BytesLike, options: OperationOptions = {}): Promise<RenewingLock> {
    checkNames(options, 'campaign');
    const signal = signalOf(options);
    const settings = leaseSettingsOf({
      ...this.#settings,
      timeoutMs: options.timeoutMs ?? this.#settings.timeoutMs,
    });
    if (this.#campaign !== undefined || this.#term?.signal.aborted === false)
      throw definite('BAD_REQUEST', 'this candidate already campaigns or leads; resign first');
    const cancelled = new AbortController();
    const cancel = () => cancelled.abort(signal?.reason);
    if (signal?.aborted) cancel();
    signal?.addEventListener('abort', cancel);
    const waitMs = Number.POSITIVE_INFINITY;
    const won = acquireKey(
      { key: this.#key, value, settings, waitMs, signal: cancelled.signal },
      this.#ports,
    );
    this.#campaign = { cancel, won };
    try {
      this.#term = (await won)!;
      return this.#term;
    } finally {
      this.#campaign = undefined;
      signal?.removeEventListener('abort', cancel);
    }
  }

  /** Ends this candidate's campaign or term. Resolves with whether it was the leader. */
  async resign(): Promise<boolean> {
    if (this.#campaign !== undefined) {
      this.#campaign.cancel();
      await Promise.allSettled([this.#campaign.won]);
    }
    return this.#term !== undefined && (await releaseTerm(this.#term));
  }

  /** Reads the current leader; null if there is none. */
  async leader(options: ReadOptions = {}): Promise<Leader | null> {
    checkNames(options, 'get');
    const entry = await this.#ports.entryOf(this.#key, { timeoutMs: this.#settings.timeoutMs, ...options });
    return entry && leaderOf(entry.value, entry.version);
  }

  /**
   * Yields the current leader, and then each new one; null while there is none. Like a watch, it may skip a short term or
   * vacancy, and it ends and fails as a watch does.
   */
  async *observe(
    options: Pick<OperationOptions, 'signal'> = {},
  ): AsyncGenerator<Leader | null, void, undefined> {
    checkNames(options, 'ask');
    let wasVacant = false;
    for await (const { value, version } of this.#ports.client.watch(this.#key, { signal: options.signal })) {
      if (value === undefined) throw wrongType();
      if (value !== null) yield leaderOf(value, version!);
      else if (!wasVacant) yield null;
      wasVacant = value === null;
    }
  }

  /** Resigns at the end of an `await using` block. If that fails, the key is left to expire. */
  [Symbol.asyncDispose](): Promise<void> {
    return orExpire(this.resign());
  }
}

function leaderOf(value: Uint8Array, { time }: Version): Leader {
  return { value, valueText: decoder.decode(value), token: time };
}
