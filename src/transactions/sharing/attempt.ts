/**
 * One attempt to commit a batch of transactions under one id, whose record is pending: lock, run, validate, commit, clean
 * up. `src/docs/transactions.md` explains each rule.
 */

import { assert, definite, indefinite, type KvError } from '../../base/errors.ts';
import { onKey } from '../../ops/key-events.ts';
import { asKvErrorOrCrash, crashOnAssertion } from '../../ports/fatal-assertion.ts';
import type { Holder, Steps } from '../protocol/steps.ts';
import { NO_WRITES, type Writes } from '../protocol/transaction-record.ts';
import { RunClock } from '../run-clock.ts';
import { ALONE, CONFLICT, LISTING_CHANGED, type Setback, type Unknown, WATCH_CHANGED } from '../run-end.ts';
import type { Batch } from './batch.ts';
import { type LockParts, Locks } from './locks.ts';
import { Publishing } from './publishing.ts';
import { Series } from './series.ts';
import { SpeculativeSeries, type Speculator } from './speculation.ts';

export interface AttemptParts extends LockParts {
  readonly speculator: Speculator;
}

/** What holds for all remaining participants. */
export type Decision = { readonly kind: 'committed'; readonly series: Series } | Setback | Unknown;

/** After this many rounds, a shared attempt locks no further keys. */
const DISCOVERY_ROUNDS_MAX = 6;
const NOT_ACCEPTED = 'the sender of the transaction did not accept its result';

export class Attempt {
  readonly batch: Batch;
  readonly owner: Holder;
  readonly steps: Steps;
  readonly locks: Locks;
  /** The number of the present series. */
  round = 0;
  /** Whether it has uploaded pages under its lane's key. */
  hasPagedRecord = false;
  readonly #parts: AttemptParts;
  readonly #runClock: RunClock;
  /** The latest series, unless that could not predict. */
  #speculation: SpeculativeSeries | undefined;
  #hasOffered = false;
  /** Set from the validation of a series that publishes. */
  #publishing: Publishing | undefined;
  /** The delivery of its messages, if the releases must wait for it. */
  #beforeRelease: Promise<void> | undefined;
  /** The committed writes. Undefined if the commit is undecided. */
  #committed: Writes | undefined = NO_WRITES;

  constructor(batch: Batch, owner: Holder, parts: AttemptParts, locks = new Locks(batch, owner, parts)) {
    this.batch = batch;
    this.owner = owner;
    this.steps = parts.steps;
    this.locks = locks;
    this.#parts = parts;
    this.#runClock = new RunClock(parts.roundTrips);
  }

  /** Runs all steps up to the commit, and sends any messages. Never throws. Call {@link cleanUp} and {@link announce} afterwards. */
  async decide(): Promise<Decision> {
    const decision = await this.#decide();
    const publishing = this.#publishing;
    if (decision.kind !== 'committed') publishing?.end();
    else if (publishing?.precedesWrites === true) await publishing.send();
    else if (publishing?.coversAllKeys === false) this.#beforeRelease = publishing.send();
    else void publishing?.send();
    return decision;
  }

  async #decide(): Promise<Decision> {
    assert(this.round === 0, 'an attempt is decided once');
    let series: Series | undefined;
    try {
      const { speculator } = this.#parts;
      if (speculator.suits(this.batch)) await this.#speculate();
      else if (this.#mayObserve())
        this.locks.mayBeAbsent = (key) => speculator.local.peek(key)?.value === undefined;
      series = await this.prepare();
      series?.namePages();
    } catch (error) {
      return { kind: 'failed', error: asKvErrorOrCrash(this.#parts.clock, error) };
    } finally {
      this.#speculation?.end();
    }
    if (series === undefined) return CONFLICT;
    assert(series.isIntact, 'no run of a committed series is void, or has lost its participant');
    assert(
      this.batch.participants().every((each) => series.runs.has(each)),
      'every remaining participant has a run',
    );
    if (series.writes.size === 0) return { kind: 'committed', series };
    const decision = await this.commit(series);
    if (decision.kind === 'committed') {
      this.#committed = series.writes;
      this.#publishExpiries();
    } else if (decision.kind === 'unknown') this.#committed = undefined;
    return decision;
  }

  /** Repeats rounds until a series is validated. @returns undefined if all participants have left. */
  async prepare(): Promise<Series | undefined> {
    const { batch, locks } = this;
    for (;;) {
      await locks.acquire();
      // A speculative series has no watches, and no run for a latecomer.
      if (this.round++ === 0 && this.#speculation === undefined) {
        this.#endFiredWatches();
        if (!locks.hasObservedKeys) batch.admit((job) => locks.covers(job));
      }
      locks.evict();
      batch.dropAbandoned();
      const series = await this.runSeries();
      if (batch.participants().length === 0) return undefined;
      const isCovered = !series.lacksLocks && locks.mayWrite(series.writes);
      if (series.isIntact && isCovered) {
        for (const name of series.writes.keys())
          assert(locks.states.has(name), 'validation covers every written key');
        if (await this.confirm(series)) return series;
      }
      this.#runClock.keep();
      locks.endExemptions();
      for (const participant of batch.participants()) {
        participant.unbind();
        if (batch.isShared && participant.job.runner.tookWholeTurn) participant.leave(ALONE);
      }
    }
  }

  async runSeries(): Promise<Series> {
    const { batch, locks } = this;
    // The serialization point, if validation shows that every key held its intent or its observed state now.
    const wallMs = this.#parts.clock.wallMs();
    const dueHashes = locks.expire(wallMs);
    if (dueHashes.length > 0) await locks.expireFields(dueHashes, wallMs);
    const nowMs = this.#runClock.next(wallMs);
    const hasListedExpiry = batch.first.job.listings?.expire(wallMs) === true;
    if (!hasListedExpiry && this.#speculation?.isIntact && this.#speculation.holdsAt(nowMs))
      return this.#speculation;
    this.#speculation?.end();
    const mayDiscover = !batch.isShared || this.round <= DISCOVERY_ROUNDS_MAX;
    this.#speculation = mayDiscover ? new SpeculativeSeries(locks, nowMs, this.#parts.speculator) : undefined;
    const series = this.#speculation ?? new Series(locks, nowMs, false);
    await series.runAll(batch.participants());
    return series;
  }

  /** Validates the keys and any listings, while the senders of forwarded transactions accept their results. @throws KvError */
  async confirm(series: Series): Promise<boolean> {
    const { locks } = this;
    this.#publishing = Publishing.of(series.runs, this.#parts.contention, this.batch.deadline);
    if (this.#publishing !== undefined) await this.#publishing.takeTurn();
    for (const [participant, { writes }] of series.runs) {
      participant.bind();
      if (participant.job.room !== 'unneeded') continue;
      assert(!this.batch.isShared, 'a job that locks on full replicas is alone');
      this.steps.registers.requireRoom(locks.states, writes);
    }
    const [isValid] = await Promise.all([
      locks.validate(),
      this.offer(series),
      this.validateListings(series),
    ]);
    this.batch.dropAbandoned();
    if (isValid && series.isIntact) return true;
    // The next round may wait for keys whose holder needs this turn.
    this.#publishing?.end();
    return false;
  }

  /** A participant leaves unless its listings still hold. Only a finished run has a result that depends on them. Never rejects. */
  async validateListings({ runs }: Series): Promise<void> {
    const participant = this.batch.first;
    const { listings } = participant.job;
    const run = runs.get(participant);
    if (listings === undefined || run?.kind !== 'finished' || run === WATCH_CHANGED) return;
    assert(!this.batch.isShared, 'a job with listings is alone');
    try {
      if (!(await listings.validate())) participant.leave(LISTING_CHANGED);
    } catch (error) {
      participant.leave({ kind: 'failed', error: asKvErrorOrCrash(this.#parts.clock, error) });
    }
  }

  /** A participant leaves unless its sender accepts. One that writes nothing needs no offer, because it may run twice. */
  async offer({ runs }: Series): Promise<void> {
    const offers: Promise<void>[] = [];
    for (const [participant, run] of runs) {
      const { sender } = participant.job;
      if (sender === undefined || run.kind !== 'finished' || run.writes.size === 0) continue;
      assert(this.round > 0, 'an offer names a round that a record can store');
      this.#hasOffered = true;
      offers.push(
        sender.offer(this.owner.id, this.round, run.outcome(), run.events).then((isAccepted) => {
          if (!isAccepted) participant.leave({ kind: 'failed', error: definite('BUSY', NOT_ACCEPTED) });
        }),
      );
    }
    await Promise.all(offers);
  }

  async commit(series: Series): Promise<Decision> {
    try {
      const round = this.#hasOffered ? this.round : undefined;
      const onProgress = () => {
        this.hasPagedRecord = true;
        this.batch.deadline.onProgress();
      };
      return (await this.steps.commit(this.owner.id, series.writes, round, {
        onProgress,
        onUploaded: () => this.#requireClients(),
        timeoutMs: this.commitTimeoutMs,
      }))
        ? { kind: 'committed', series }
        : CONFLICT;
    } catch (error) {
      const cause = asKvErrorOrCrash(this.#parts.clock, error);
      if (!cause.definite) return this.settle(series, cause);
      // Each participant tries alone, because the size of the shared record may be the cause.
      return this.batch.isShared ? ALONE : { kind: 'failed', error: cause };
    }
  }

  /** A client may leave during the upload of a paged record, which takes most of the time of a large commit. @throws KvError, definite. */
  #requireClients(): void {
    for (const { job } of this.batch.participants()) {
      const error = job.problemOfClient();
      if (error !== undefined) throw error;
    }
  }

  /** 0 for the default. */
  protected get commitTimeoutMs(): number {
    return 0;
  }

  /** Learns the outcome of a commit that may have happened, by trying to abort. */
  async settle(series: Series, cause: KvError): Promise<Decision> {
    const record = await this.steps
      .abort(this.owner.id)
      .catch((error) => crashOnAssertion(this.#parts.clock, error));
    // A missing record proves nothing: another node may have finished the transaction either way.
    if (record === undefined)
      return {
        kind: 'unknown',
        error: indefinite(cause.code, `the commit did not complete: ${cause.message}`, cause),
      };
    return record.state === 'committed' ? { kind: 'committed', series } : { kind: 'failed', error: cause };
  }

  /** Gives each remaining participant its result. */
  announce(decision: Decision): void {
    if (decision.kind === 'committed')
      for (const [participant, run] of decision.series.runs) participant.leave({ kind: 'done', run });
    else for (const participant of this.batch.participants()) participant.leave(decision);
  }

  /**
   * Releases the keys. Never throws: a request that meets a remaining intent resolves it, and so does the sweeper.
   * @returns whether the lane may be reused.
   */
  async cleanUp(): Promise<boolean> {
    const writes = this.#committed;
    if (this.#beforeRelease !== undefined) await this.#beforeRelease;
    return writes !== undefined && ((await this.locks.release(writes)) || writes.size === 0);
  }

  /** Publishes the events of the committed expiries. They belong to no participant, and precede the events of all participants. */
  #publishExpiries(): void {
    const { expired } = this.locks;
    if (expired.size === 0) return;
    this.#parts.coordinator.events?.publish(
      [...expired].flatMap(([name, { events }]) => onKey(name, events)),
    );
  }

  async #speculate(): Promise<void> {
    const { clock, speculator } = this.#parts;
    const series = new SpeculativeSeries(this.locks, this.#runClock.next(clock.wallMs()), speculator);
    this.#speculation = series;
    await series.runAll(this.batch.participants());
    this.#runClock.keep();
    for (const name of series.untouchedKeys()) this.locks.skipped.add(name);
    if (series.isIntact && this.#mayObserve()) this.locks.expectedWrites = series.writes;
  }

  /** No key is observed after a conflict. The keys would probably change again, and only locks hold other transactions back. */
  #mayObserve(): boolean {
    return this.batch.participants().every(({ job }) => job.conflicts === 0);
  }

  /**
   * Ends the participants whose watched keys have changed. The locks came after the WATCH, so this holds even if the attempt
   * fails.
   */
  #endFiredWatches(): void {
    for (const participant of this.batch.participants())
      if (participant.job.hasWatchChanged(this.locks.states))
        participant.leave({ kind: 'done', run: WATCH_CHANGED });
  }
}
