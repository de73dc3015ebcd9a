/** Copies, checks or compares one key, in either direction. Every method throws KeyProblem if it fails for that key. */

import { formatDuration } from '../../../src/base/duration.ts';
import type { LargeValues, OnBytes } from '../../output/large-values.ts';
import { nextTurn, type Session } from '../../session.ts';
import { type AnyValue, closeValue } from '../large/spooled-collection.ts';
import { hasFieldTtls } from '../large/timed-hash.ts';
import { CLOCK_ERROR_MS } from '../remote-clock.ts';
import { CAPPED_FROM_MS, differenceOf } from './difference.ts';
import { KeyProblem, type Reason } from './findings.ts';
import type { Guard, KeyState, Sides, Snapshot, Store, StoreKey } from './store.ts';
import { type Summary, summaryOf, UNREADABLE } from './summary.ts';

export type Mode = 'copy' | 'dry-run' | 'verify';

export interface CopierParts<Source extends Store | Snapshot = Store> {
  readonly session: Pick<Session, 'clock' | 'signal'>;
  readonly sides: Sides<Source>;
  readonly largeValues: LargeValues;
  readonly ttlToleranceMs: number;
}

/** A state of a key in the source, which the target can store. It is valid until the function that receives it ends. */
export interface Original extends KeyState {
  readonly onBytes: OnBytes;
}

/** A read of the target fails for these reasons only if it finds a value that was not copied from the cluster. */
const UNREADABLE_REASONS: readonly Reason[] = ['type', 'size', 'expiry'];

export class Copier<Source extends Store | Snapshot = Store> {
  readonly sides: Sides<Source>;
  readonly #parts: CopierParts<Source>;

  constructor(parts: CopierParts<Source>) {
    this.sides = parts.sides;
    this.#parts = parts;
  }

  /** A field with a deadline up to this may be gone from either side, and so counts in no comparison. */
  get lapsedUntilMs(): number {
    return Math.max(...this.sides.clocksMs()) + CLOCK_ERROR_MS;
  }

  /** On the clock of the `endsAtMs` fields. All later expiries count as equal. */
  get cappedFromMs(): number {
    return CAPPED_FROM_MS - Math.max(...this.sides.clocksMs()) + this.#parts.session.clock.monotonicMs();
  }

  /** Resolves with the state that was handled, or with undefined if the key is gone. */
  run(key: StoreKey, mode: Mode): Promise<KeyState | undefined> {
    return this.withOriginal(key, async (original) => {
      if (original === undefined) return undefined;
      const needsComparison = mode === 'verify' || !this.sides.target.replaces;
      const copy = needsComparison ? await this.inTarget(key) : undefined;
      if (mode === 'verify' || copy !== undefined) {
        const difference = this.differenceOf(await this.summaryOf(original), copy);
        if (difference === undefined) return original;
        throw mode === 'verify' ? difference : this.existsProblem(difference.message);
      }
      const isAbsent = async () => !(await this.sides.target.has(key));
      return mode === 'dry-run' || (await this.write(key, original, isAbsent)) ? original : undefined;
    });
  }

  /** For a key of the target. With a snapshot, it must be one that the snapshot lacks. */
  async requireInSource(key: StoreKey): Promise<void> {
    const source: Store | Snapshot = this.sides.source;
    if ('has' in source && (await source.has(key))) return;
    const difference = this.differenceOf(undefined, await this.inTarget(key));
    if (difference !== undefined) throw difference;
  }

  /** Passes undefined if the source lacks the key. */
  withOriginal<T>(key: StoreKey, use: (original: Original | undefined) => Promise<T>): Promise<T> {
    const { source, target } = this.sides;
    return this.#parts.largeValues.track(2, async (onBytes) => {
      let result: T | undefined;
      const onState = async (state: KeyState) => {
        await target.requireStorable(key, state);
        if (hasFieldTtls(state.value)) this.#requireCloseClocks();
        result = await use({ value: state.value, endsAtMs: state.endsAtMs, onBytes });
      };
      return (await source.read(key, onState, onBytes)) ? (result as T) : use(undefined);
    });
  }

  /** Undefined if the target lacks the key. */
  async inTarget(key: StoreKey): Promise<Summary | undefined> {
    let summary: Summary | undefined;
    const onState = async (state: KeyState) => {
      summary = await this.summaryOf(state);
    };
    try {
      await this.#parts.largeValues.track(1, (onBytes) => this.sides.target.read(key, onState, onBytes));
      return summary;
    } catch (error) {
      if (error instanceof KeyProblem && UNREADABLE_REASONS.includes(error.reason)) return UNREADABLE;
      throw error;
    }
  }

  /** Resolves with false, and writes nothing, if the original has expired. */
  async write(key: StoreKey, original: Original, guard: Guard): Promise<boolean> {
    if (original.endsAtMs <= this.#parts.session.clock.monotonicMs()) return false;
    if ((await this.sides.target.write(key, original, guard, original.onBytes)) === 'written') return true;
    // Redis's WATCH cannot tell the expiry of a field from a write.
    const lapses = hasFieldTtls(original.value) ? ', or its fields expired there during every attempt' : '';
    throw this.existsProblem(`another client has written it in ${this.sides.target.name}${lapses}`);
  }

  summaryOf(state: KeyState): Promise<Summary> {
    const { session, sides } = this.#parts;
    const endOf = (deadlineMs: number) =>
      session.clock.monotonicMs() + deadlineMs - Math.max(...sides.clocksMs());
    return summaryOf(state, sides.precision, () => nextTurn(session), endOf);
  }

  /** Closes the stream. */
  async groupsDigestOf(stream: AnyValue): Promise<bigint | undefined> {
    const summary = this.summaryOf({ value: stream, endsAtMs: Number.POSITIVE_INFINITY });
    return (await summary.finally(() => closeValue(stream))).groupsDigest;
  }

  differenceOf(original: Summary | undefined, copy: Summary | undefined): KeyProblem | undefined {
    const { session, sides, ttlToleranceMs: toleranceMs } = this.#parts;
    const [sourceName, targetName] = [sides.source.name, sides.target.name];
    return differenceOf(original, copy, {
      sourceName,
      targetName,
      nowMs: session.clock.monotonicMs(),
      toleranceMs,
      cappedFromMs: this.cappedFromMs,
      lapsedUntilMs: this.lapsedUntilMs,
    });
  }

  existsProblem(detail: string): KeyProblem {
    return new KeyProblem('exists', `${detail}; --replace overwrites it`);
  }

  /** A field keeps its deadline, so its remaining TTL changes by the difference between the clocks. */
  #requireCloseClocks(): void {
    const clocksMs = this.sides.clocksMs();
    const skewMs = Math.max(...clocksMs) - Math.min(...clocksMs);
    if (skewMs <= Math.max(this.#parts.ttlToleranceMs, CLOCK_ERROR_MS)) return;
    throw new KeyProblem(
      'field-ttl',
      `its fields have TTLs, but the clocks of the two sides differ by ${formatDuration(skewMs)}; synchronize them`,
    );
  }
}
