/** `--follow`: runs rounds until the cut-over is done, and connects again whenever a side fails. */
import { formatDuration } from '../../../../src/base/duration.ts';
import { KvError } from '../../../../src/base/errors.ts';
import { plural } from '../../../../src/base/quantity.ts';
import { LargeValues } from '../../../output/large-values.ts';
import { pause, type Session } from '../../../session.ts';
import { UsageError } from '../../../usage-error.ts';
import { backoffMs } from '../../retry.ts';
import { type Findings, keyText } from '../findings.ts';
import type { MigrationOptions } from '../migration.ts';
import { stopReason, type Tally } from '../report.ts';
import { FeedRefused, idOf, type Sides, type Store, type StoreKey } from '../store.ts';
import { CutOver } from './cut-over.ts';
import type { FinishRequest } from './finish-request.ts';
import { KeyStates } from './key-states.ts';
import { type Round, Rounds } from './rounds.ts';
import { RunStopped } from './run-stopped.ts';
import { type Status, StatusLines } from './status.ts';

export interface FollowOptions extends Omit<MigrationOptions, 'mode'> {
  /** `import` or `export`. */
  readonly label: string;
  readonly quiet: boolean;
  readonly finishTimeoutMs: number;
}

export interface FollowerParts {
  readonly session: Session;
  readonly request: Pick<FinishRequest, 'poll' | 'instruction'>;
  readonly reconnect: () => Promise<Sides>;
  readonly findings: Findings;
  readonly warn: (warning: string) => void;
}

/** A key that changes all the time is copied at most once in this time. */
const ROUND_INTERVAL_MS = 100;
const NOTE_INTERVAL_MS = 2000;
const KEYS_SHOWN_MAX = 5;

export class Follower {
  readonly #parts: FollowerParts;
  readonly #options: FollowOptions;
  readonly #keys: KeyStates;
  readonly #lines: StatusLines;
  readonly #largeValues = new LargeValues();
  readonly #counts = { changes: 0, comparisons: 1 };
  #rounds: Rounds | undefined;
  #cutOver: CutOver | undefined;
  #source: Pick<Store, 'keyCount'> | undefined;
  /** When the last round that ended had begun. */
  #heardAtMs: number;
  #notedAtMs = Number.NEGATIVE_INFINITY;
  #failures = 0;
  #isReady = false;

  constructor(parts: FollowerParts, options: FollowOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#keys = new KeyStates(parts.session.clock, options);
    this.#lines = new StatusLines(parts.session, options.label);
    this.#heardAtMs = parts.session.clock.monotonicMs();
  }

  /** Closes `sides`. @throws FeedRefused, before anything is written, if the source cannot be followed. */
  async run(sides: Sides): Promise<Tally> {
    let stopped: string | undefined;
    if (!this.#options.quiet) this.#lines.start(() => this.#status());
    try {
      let next: Sides | undefined = sides;
      while (!(await this.#connectAndFollow(next))) next = undefined;
    } catch (error) {
      if (error instanceof FeedRefused && this.#source === undefined) throw error;
      stopped = this.#parts.session.signal.aborted ? 'interrupted' : stopReason(error);
    } finally {
      this.#lines.stop();
    }
    return this.#tally(stopped);
  }

  /** Resolves with false, after a delay, if a side has failed. */
  async #connectAndFollow(given: Sides | undefined): Promise<boolean> {
    const { session, reconnect, warn } = this.#parts;
    let rounds: Rounds | undefined;
    try {
      const sides = given ?? (await reconnect());
      const parts = { session, sides, warn, keys: this.#keys, largeValues: this.#largeValues };
      rounds = new Rounds({ ...parts, options: this.#options, onGap: (cause) => this.#onGap(cause) });
      await rounds.open(this.#source === undefined);
      if (this.#source !== undefined) this.#onGap('connected again');
      [this.#rounds, this.#source] = [rounds, sides.source];
      await this.#follow(rounds);
      await Promise.allSettled([sides.source.check(true), sides.target.check(true)]);
      return true;
    } catch (error) {
      await this.#onFailure(error);
    } finally {
      [this.#rounds, this.#isReady] = [undefined, false];
      await rounds?.close();
    }
    await pause(session.clock, backoffMs(++this.#failures), session.signal);
    return false;
  }

  async #follow(rounds: Rounds): Promise<void> {
    const { clock, signal } = this.#parts.session;
    for (;;) {
      const cutOver = await this.#pollRequest();
      const startedMs = clock.monotonicMs();
      const round = await rounds.run(cutOver !== undefined);
      // A scan of the cluster ends quietly at an interrupt.
      if (signal.aborted) throw new RunStopped('interrupted');
      [this.#heardAtMs, this.#failures] = [startedMs, 0];
      this.#counts.changes += round.changed.length;
      const isPassRunning = rounds.pass !== undefined;
      if (cutOver === undefined && !isPassRunning && !this.#isReady) this.#announceReady();
      const verdict = cutOver?.onRound({ ...round, isPassRunning }, startedMs, clock.monotonicMs());
      if (verdict === 'done') return;
      if (verdict === 'give up') return this.#giveUp(round);
      if (verdict === 'still changing') this.#announceChanges(round.changed);
      if (!isPassRunning)
        await pause(clock, Math.max(0, startedMs + ROUND_INTERVAL_MS - clock.monotonicMs()), signal);
    }
  }

  async #pollRequest(): Promise<CutOver | undefined> {
    if (this.#cutOver !== undefined) return this.#cutOver;
    const atMs = await this.#parts.request.poll().catch((error: UsageError) => {
      throw new RunStopped(stopReason(error));
    });
    if (atMs === undefined) return undefined;
    this.#lines.announce(
      'finishing',
      this.#isReady ? 'finishing' : 'finishing, once all keys have been compared',
    );
    this.#cutOver = new CutOver(atMs, this.#options.finishTimeoutMs);
    return this.#cutOver;
  }

  /** @throws the error, unless connecting again may help. */
  async #onFailure(error: unknown): Promise<void> {
    const { clock, signal } = this.#parts.session;
    const isOutage = error instanceof KvError || error instanceof UsageError;
    if (!isOutage || error instanceof RunStopped || error instanceof FeedRefused || signal.aborted)
      throw error;
    if ((await this.#pollRequest())?.isOverdue(clock.monotonicMs())) throw error;
    if (this.#failures === 0 || this.#isNoteDue())
      this.#lines.announce('disconnected', `${error.message}; connecting again`);
  }

  #onGap(cause: string): void {
    this.#counts.comparisons += 1;
    this.#isReady = false;
    const advice = this.#cutOver
      ? ' before finishing, so keep the writers stopped'
      : ', so keep the writers running until "ready"';
    this.#lines.announce('gap', `${cause}; comparing all keys${advice}`);
  }

  #announceReady(): void {
    const { session, request } = this.#parts;
    const { problems } = this.#keys;
    this.#isReady = true;
    let shown = 0;
    for (const { key, problem } of problems.values()) {
      if (shown++ === KEYS_SHOWN_MAX) break;
      this.#lines.announce('problem', `${keyText(key, session)}: ${problem.message}`);
    }
    const steps = `stop the writers, then ${request.instruction}`;
    const awaited = [...problems.values()].filter(({ mayPass }) => mayPass).length;
    const remedy =
      awaited === 0
        ? 'correct that, or if you can do without them,'
        : `kvcli keeps trying ${plural(awaited, 'key')} and cannot finish meanwhile; once that has passed,`;
    const failing = `ready, but ${plural(problems.size, 'key')} would fail the run; ${remedy} ${steps}`;
    this.#lines.announce('ready', problems.size === 0 ? `ready: ${steps}` : failing, {
      problems: problems.size,
    });
  }

  #announceChanges(changed: readonly StoreKey[]): void {
    if (!this.#isNoteDue()) return;
    const keys = changed.slice(0, KEYS_SHOWN_MAX).map((key) => keyText(key, this.#parts.session));
    this.#lines.announce('still-changing', `a writer has not stopped, and changes ${keys.join(', ')}`);
  }

  #isNoteDue(): boolean {
    const nowMs = this.#parts.session.clock.monotonicMs();
    if (nowMs - this.#notedAtMs < NOTE_INTERVAL_MS) return false;
    this.#notedAtMs = nowMs;
    return true;
  }

  /** Lists the keys that are not known to agree. A key whose request failed is listed already. */
  #giveUp({ changed, hasFailures }: Round): void {
    const { problems, unconfirmed } = this.#keys;
    const message = `it still changed ${formatDuration(this.#options.finishTimeoutMs)} after the request to finish`;
    for (const key of [...changed, ...unconfirmed.values()])
      problems.set(idOf(key), { key, problem: { reason: 'changing', message } });
    if (problems.size === 0 || hasFailures)
      throw new RunStopped('the sides did not settle within --finish-timeout');
  }

  #status(): Status {
    const { ledger, backlog, problems } = this.#keys;
    const [pass, { size }, { large }] = [this.#rounds?.pass, ledger, backlog];
    // A comparison passes over both sides.
    const total =
      pass?.kind === 'copying' ? this.#source?.keyCount : 2 * Math.max(size, this.#source?.keyCount ?? 0);
    const phase = this.#cutOver ? 'finishing' : this.#isReady ? 'following' : 'comparing';
    return {
      phase: this.#rounds === undefined ? 'reconnecting' : (pass?.kind ?? phase),
      percent: pass && total ? Math.min(99, Math.floor((100 * pass.keys) / total)) : null,
      keys: size,
      lagMs: Math.round(this.#parts.session.clock.monotonicMs() - this.#heardAtMs),
      waitingKeys: large.keys,
      waitingBytes: large.bytes,
      problems: problems.size,
      largeValue: this.#largeValues.text ?? null,
    };
  }

  async #tally(stopped: string | undefined): Promise<Tally> {
    const { ledger, problems } = this.#keys;
    const pauseMs = this.#cutOver && this.#parts.session.clock.monotonicMs() - this.#cutOver.requestedAtMs;
    for (const { key, problem } of problems.values()) {
      ledger.delete(key);
      await this.#parts.findings.add(key, problem);
    }
    const follow = { ...this.#counts, pauseMs: pauseMs === undefined ? null : Math.round(pauseMs) };
    return { keys: ledger.size + problems.size, passed: ledger.counts, gone: 0, stopped, follow };
  }
}
