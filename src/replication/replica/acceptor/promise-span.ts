/**
 * The recent promises of one key, as ranges of versions. A proposal is computed from a base at or above the record that the replica held
 * when it promised, so it can only skip versions between that record and its ballot. A version outside all ranges was not skipped by
 * any atomic operation that counted on this replica.
 *
 * Widening a range is always safe. Old ranges are merged into one that starts at zero, so time bounds only the memory.
 */
import { compareVersions, NO_VERSION, type Version } from '../../../version/version.ts';

const SPANS_MAX = 64;
/** A write that is delayed for longer has usually timed out. */
const KEPT_MS = 2000;

/** A linked list in descending ballot order, so the newest promise comes first. */
export class PromiseSpan {
  /** Both ends are exclusive. */
  #fromTime = 0;
  #fromNode = 0;
  ballotTime = 0;
  #ballotNode = 0;
  /** False if the range also stands for earlier promises, or for those of another process. It then includes its ballot. */
  #isOwn = false;
  /** Rounded, so that V8 stores it in place. */
  #promisedAtMs = 0;
  #earlier: PromiseSpan | undefined;

  /** @param from undefined if this process did not make the promise. */
  constructor(
    from: Version | undefined,
    ballot: Version,
    promisedAtMs: number,
    earlier: PromiseSpan | undefined,
  ) {
    this.reset(from, ballot, promisedAtMs, earlier);
  }

  /** Reuses a span that is in no list any more. */
  reset(
    from: Version | undefined,
    ballot: Version,
    promisedAtMs: number,
    earlier: PromiseSpan | undefined,
  ): void {
    this.#fromTime = (from ?? NO_VERSION).time;
    this.#fromNode = (from ?? NO_VERSION).node;
    this.ballotTime = ballot.time;
    this.#ballotNode = ballot.node;
    this.#isOwn = from !== undefined;
    this.#promisedAtMs = Math.ceil(promisedAtMs);
    this.#earlier = earlier;
    this.#mergeOld();
  }

  isOwnPromiseTo(time: number, node: number): boolean {
    return this.#isOwn && this.ballotTime === time && this.#ballotNode === node;
  }

  /** The proposer has chosen this base, and will not go back to an older one. */
  narrow({ time, node }: Version): void {
    if (compareVersions(time, node, this.#fromTime, this.#fromNode) <= 0) return;
    this.#fromTime = time;
    this.#fromNode = node;
  }

  /** The list without the promise to this ballot. A released promise skips nothing. */
  without(time: number, node: number): PromiseSpan | undefined {
    if (this.isOwnPromiseTo(time, node)) return this.#earlier;
    this.#earlier = this.#earlier?.without(time, node);
    return this;
  }

  /** `own`: this replica promised that very ballot, and no other proposal can have skipped it. */
  statusOf(time: number, node: number): SpanStatus {
    for (let span: PromiseSpan | undefined = this; span !== undefined; span = span.#earlier) {
      const order = compareVersions(time, node, span.ballotTime, span.#ballotNode);
      if (order > 0) break;
      if (order === 0) return span.#isOwn ? 'own' : 'skippable';
      if (compareVersions(time, node, span.#fromTime, span.#fromNode) > 0) return 'skippable';
    }
    return 'clear';
  }

  #mergeOld(): void {
    let last = this.#earlier;
    for (let spans = 2; last !== undefined && last.#earlier !== undefined; spans++, last = last.#earlier) {
      if (spans < SPANS_MAX && last.#promisedAtMs > this.#promisedAtMs - KEPT_MS) continue;
      last.#fromTime = 0;
      last.#fromNode = 0;
      last.#isOwn = false;
      last.#earlier = undefined;
      return;
    }
  }
}

export type SpanStatus = 'clear' | 'own' | 'skippable';
