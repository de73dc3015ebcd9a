/**
 * The optimistic loop behind `transaction`: run the callback, and commit its writes on the condition that its reads are still
 * current. The commit checks all reads at one instant, which makes the transaction strictly serializable.
 *
 * Backoff alone is unfair under contention, because a winner starts its next transaction while the losers sleep. So after a
 * conflict a transaction reserves its keys (`service/reservations.ts`) before it runs again. The client's later transactions
 * queue up too, until one of them finds no rival. Plain writes ignore reservations, so after further conflicts it also asks
 * for a claim (`service/client-claims.ts`).
 */

import { definite, hasReason, KvError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import { rangesUnsupported } from '../../wire/requests/range-condition.ts';
import type { Diagnostics } from '../diagnostics/diagnostics.ts';
import type { ExpiryWarning } from '../expiry-warning.ts';
import { checkNames } from '../options/option-names.ts';
import { integerOr, signalOf, type TransactionOptions, timeoutOr } from '../options/options.ts';
import {
  type Commit,
  type Committed,
  commitRequest,
  type Grant,
  type RequestLimits,
  reserveRequest,
  withStepNamed,
} from '../requests/transaction-requests.ts';
import { AbortWatch } from '../timing/abort-watch.ts';
import { Pauses } from '../timing/pauses.ts';
import { showKey } from '../transport/errors.ts';
import { conflictDelayMs } from '../transport/retry.ts';
import type { Timeouts } from '../transport/timeouts.ts';
import type { Transaction } from './transaction.ts';
import { TransactionAttempt } from './transaction-attempt.ts';
import { type ReadPorts, TransactionReads } from './transaction-reads.ts';

const ATTEMPTS_DEFAULT = 100;
const ATTEMPTS_MAX = 1_000_000;
const TIMEOUT_MS_DEFAULT = 30_000;
const TIMEOUT_MS_MAX = 3_600_000;
const CLAIM_AFTER_CONFLICTS = 3;
/** Between distant members a failed commit takes seconds, so three would use up most of the timeout. */
const DISTANT_CLAIM_AFTER_CONFLICTS = 1;
/** A slower callback outlasts its claim, which would delay other writers in vain. */
const CLAIMED_RUN_MS_MAX = 1000;
const CLAIMED_RUN_ROUND_TRIPS = 8;
const DRAIN_MS_MAX = 500;
const DRAIN_ROUND_TRIPS = 4;

export interface TransactionPorts extends ReadPorts {
  readonly db: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly expiryWarning: ExpiryWarning;
  readonly timeouts: Timeouts;
  readonly diagnostics: Diagnostics | undefined;
  /** A place in the order of the client's calls. */
  readonly nextPosition: () => number;
}

type Callback<T> = (tx: Transaction) => T | Promise<T>;

/** What the transactions of one client share. */
interface Shared extends TransactionPorts {
  readonly pauses: Pauses;
  readonly aborts: AbortWatch<() => void>;
  /** The latest commit conflicted, or the latest reservation had to wait. */
  isContended: boolean;
}

/** One run of the callback: what it returned or threw, and what to commit. */
interface Run<T> extends Commit {
  readonly outcome: { readonly result: T } | { readonly error: unknown };
  readonly keys: readonly Uint8Array[];
  /** Of the listed ranges, as positions. */
  readonly prefixes: readonly string[];
  /** A key that changed between two of its reads. */
  readonly changed?: Uint8Array | undefined;
}

export class Transactions {
  readonly #shared: Shared;

  constructor(ports: TransactionPorts) {
    const aborts = new AbortWatch<() => void>((stop) => stop());
    this.#shared = { ...ports, pauses: new Pauses(ports.clock), aborts, isContended: false };
  }

  async run<T>(callback: Callback<T>, options: TransactionOptions): Promise<T> {
    if (typeof callback !== 'function')
      throw definite('BAD_REQUEST', 'transaction requires a function such as async (tx) => { … }');
    return new TransactionLoop(this.#shared, callback, options).run();
  }
}

/** One call of `transaction`. */
class TransactionLoop<T> {
  readonly #shared: Shared;
  readonly #callback: Callback<T>;
  readonly #attemptsMax: number;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal | undefined;
  /** Monotonic. */
  readonly #startMs: number;
  /** Its requests wait for the calls before the transaction, but not for later ones, which its claim may be holding back. */
  readonly #send: ReadPorts['send'];
  #attempts = 0;
  #conflicts = 0;
  /** The key of the latest conflict. */
  #changed: Uint8Array | undefined;
  /** The time to allow for a commit, judging by the latest one. */
  #commitMs = 0;
  /** The duration of the latest run of the callback. */
  #runMs = 0;

  constructor(shared: Shared, callback: Callback<T>, options: TransactionOptions) {
    checkNames(options, 'transaction');
    this.#shared = shared;
    this.#callback = callback;
    this.#attemptsMax = integerOr(options.attempts, ATTEMPTS_DEFAULT, 1, ATTEMPTS_MAX, 'attempts');
    const { timeoutMs } = options;
    this.#timeoutMs = timeoutOr(timeoutMs, TIMEOUT_MS_DEFAULT, 'timeoutMs', TIMEOUT_MS_MAX);
    this.#signal = signalOf(options);
    this.#startMs = shared.clock.monotonicMs();
    const position = shared.nextPosition();
    this.#send = (request) => {
      request.position = position;
      return shared.send(request);
    };
  }

  async run(): Promise<T> {
    const { pauses, random, timeouts } = this.#shared;
    let run = await this.#attempt();
    let grant = this.#shared.isContended && run.keys.length > 0 ? await this.#reserve(run) : undefined;
    // The rival that went first has probably changed what this run read.
    if (grant?.waited && run.conditions.length > 0 && this.#attemptsMax > 1) run = await this.#attempt();
    while (!(await this.#commit(run, grant))) {
      if (this.#attempts === this.#attemptsMax) throw this.#conflictError();
      await pauses.wait(Math.min(conflictDelayMs(this.#conflicts, random), this.#leftMs), this.#signal);
      const hasClaimFailed = grant?.claimed === true;
      grant = await this.#reserve(run);
      // A claim does not stop the writes in flight, which take about as long as a commit.
      if (hasClaimFailed && grant?.claimed) {
        const drainMsMax = timeouts.waitMs(DRAIN_MS_MAX, DRAIN_ROUND_TRIPS);
        await pauses.wait(random.next() * Math.min(this.#commitMs, drainMsMax, this.#leftMs), this.#signal);
      }
      run = await this.#attempt();
    }
    if ('error' in run.outcome) throw run.outcome.error;
    return run.outcome.result;
  }

  /** A callback may throw because its reads are inconsistent, so they are validated like those of any other run. */
  async #attempt(): Promise<Run<T>> {
    this.#requireTime();
    this.#attempts++;
    const { clock } = this.#shared;
    const reads = new TransactionReads({ ...this.#shared, send: this.#send }, () => this.#limits());
    const attempt = new TransactionAttempt(this.#shared, reads);
    const startMs = clock.monotonicMs();
    const returned = await this.#outcomeOf(attempt);
    this.#runMs = clock.monotonicMs() - startMs;
    const commit = attempt.end();
    if (returned === undefined) throw this.#stoppedError();
    const outcome = 'result' in returned ? (attempt.failure ?? returned) : returned;
    if ('error' in outcome && reads.hasFailedWith(outcome.error)) throw outcome.error;
    const { changed } = reads;
    // A run that cannot commit still sends its conditions, which also ends its reservation.
    return 'result' in outcome && changed === undefined
      ? { ...commit, outcome }
      : { ...commit, operations: [], outcome, changed };
  }

  /** Undefined if the deadline or the signal came first: the callback may never return. */
  #outcomeOf(tx: Transaction): Promise<Run<T>['outcome'] | undefined> {
    const { clock, aborts } = this.#shared;
    const [signal, callback] = [this.#signal, this.#callback];
    return new Promise((resolve) => {
      const end = (outcome?: Run<T>['outcome']): void => {
        clock.clearTimer(timer);
        if (signal !== undefined) aborts.remove(signal, end);
        resolve(outcome);
      };
      const timer = clock.setTimer(this.#leftMs, () => end());
      if (signal !== undefined) aborts.add(signal, end);
      new Promise<T>((run) => run(callback(tx))).then(
        (result) => end({ result }),
        (error: unknown) => end({ error }),
      );
    });
  }

  /**
   * Undefined after a failure, or after half of the remaining time. A reservation only improves the odds, so the
   * transaction then goes on without one.
   */
  async #reserve({ keys, prefixes }: Run<T>): Promise<Grant | undefined> {
    const { timeouts } = this.#shared;
    const leftMsMin = this.#leftMs / 2;
    const runMsMax = timeouts.waitMs(CLAIMED_RUN_MS_MAX, CLAIMED_RUN_ROUND_TRIPS);
    const conflictsMin =
      runMsMax > CLAIMED_RUN_MS_MAX ? DISTANT_CLAIM_AFTER_CONFLICTS : CLAIM_AFTER_CONFLICTS;
    const wantsClaim = this.#conflicts >= conflictsMin && this.#runMs < runMsMax;
    for (let waited = false; ; waited = true) {
      this.#requireTime();
      let grant: Grant;
      try {
        const limits = this.#limits(timeouts.clusterDefaultMs);
        const request = reserveRequest({ keys, prefixes, ageMs: this.#ageMs, wantsClaim }, limits);
        grant = (await this.#shared.send(request)) as Grant;
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        this.#shared.isContended = false;
        return undefined;
      }
      this.#shared.isContended = waited || grant.waited || this.#conflicts > 0;
      if (grant.reservation !== undefined) return { ...grant, waited: waited || grant.waited };
      if (this.#leftMs < leftMsMin) return undefined;
    }
  }

  /** Returns false if the transaction should run again. */
  async #commit(commit: Run<T>, grant: Grant | undefined): Promise<boolean> {
    if (commit.conditions.length + commit.operations.length === 0) return true;
    // A commit that the deadline cuts short has an unknown outcome, which is worse than a timeout.
    this.#requireTime(this.#commitMs);
    const sentAtMs = this.#ageMs;
    try {
      const request = commitRequest(commit, grant, this.#limits());
      const committed = (await this.#send(request)) as Committed;
      const { changed } = committed === true ? commit : committed;
      if (changed === undefined) return true;
      this.#changed = changed;
      this.#shared.diagnostics?.onConflict('transaction', changed, this.#conflicts + 1);
    } catch (error) {
      if (error instanceof KvError && hasReason(error, 'incompleteCondition')) throw rangesUnsupported(error);
      // On a slow cluster, a commit can spend all its time in the node's queue behind its rivals.
      const wasQueued = error instanceof KvError && error.definite && error.code === 'QUORUM_TIMEOUT';
      const mayRepeat = this.#attempts < this.#attemptsMax && this.#leftMs > REQUEST_TIMEOUT_MS_MAX;
      const isConflict = wasQueued || hasReason(error, 'listedKeysChanging');
      if (!isConflict || !mayRepeat) throw withStepNamed(error, commit);
    }
    this.#commitMs = Math.min(2 * (this.#ageMs - sentAtMs), this.#shared.timeouts.clusterDefaultMs);
    this.#conflicts++;
    this.#shared.isContended = true;
    return false;
  }

  get #ageMs(): number {
    return this.#shared.clock.monotonicMs() - this.#startMs;
  }

  get #leftMs(): number {
    return Math.max(0, this.#timeoutMs - this.#ageMs);
  }

  #limits(timeoutMsMax = REQUEST_TIMEOUT_MS_MAX): RequestLimits {
    return { timeoutMs: Math.min(Math.max(1, Math.ceil(this.#leftMs)), timeoutMsMax), signal: this.#signal };
  }

  /** @throws KvError if the signal has fired, or no more than `neededMs` is left. */
  #requireTime(neededMs = 0): void {
    if (this.#signal?.aborted || this.#leftMs <= neededMs) throw this.#stoppedError();
  }

  #stoppedError(): KvError {
    if (this.#signal?.aborted)
      return definite('ABORTED', 'the transaction was aborted; nothing was written', this.#signal.reason);
    const reason =
      this.#changed === undefined
        ? 'its callback, or the wait for other transactions on its keys, took too long'
        : `it conflicted with other writes in ${this.#conflicts} attempts, last on ${showKey(this.#changed)}`;
    const message = `the transaction did not commit within ${this.#timeoutMs} ms: ${reason}`;
    return definite('TIMEOUT', `${message}; nothing was written`);
  }

  #conflictError(): KvError {
    const attempts = this.#attempts === 1 ? 'its only attempt' : `all ${this.#attempts} attempts`;
    const cause = `the transaction conflicted with other writes in ${attempts}, last on ${showKey(this.#changed!)}`;
    return definite('CONFLICT', `${cause}; nothing was written, so retry it or raise attempts`);
  }
}
