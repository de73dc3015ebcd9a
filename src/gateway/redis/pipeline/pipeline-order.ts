/**
 * Decides when the next command of a `fenced` connection starts, by the rule in `pipeline-rule.ts`. Commands start in request
 * order, so a waiting command blocks all later ones. Nothing is allocated unless an outcome is indeterminate.
 *
 * In three cases, a command starts although it must follow a command in flight:
 *
 * - A read shares the result of a read of its key that started after this request had arrived, and after
 *   the last acquire. That is rule 1 of `service/reads/shared-read.ts`.
 * - A fence in a long run of one command skips the other fences of the run, unless it is the last.
 * - A message joins the messages in flight, because every receiver gets them in the order in which they started.
 *
 * A command that need only follow commands on its key may also be admitted to the end of that key's *chain*, where it does not block later
 * requests. It counts as in flight, and `held-commands.ts` begins it in its turn. The same holds for a script behind other scripts.
 */

import {
  followsAll,
  isFence,
  mayBeBatched,
  PIPELINE_DEPTH_MAX,
  precedesAll,
  type Step,
} from './pipeline-rule.ts';
import type { UnknownOutcomes } from './unknown-outcomes.ts';

/** Shorter runs stay in order, so that `DEL data; DEL lock1; DEL lock2` releases neither lock early. */
export const LONG_RUN_MIN = 8;

export interface OrderedStep extends Step {
  /** The number of bytes that the connection had received when the step started. */
  readonly receivedOffset: number;
  /** If it is the last of its chain, the index among the keys in flight; otherwise −1. Managed by {@link PipelineOrder}. */
  keyIndex: number;
  /** Its neighbors in the chain. Managed by {@link PipelineOrder}. */
  earlierOnKey: this | undefined;
  laterOnKey: this | undefined;
  /** It has a read in flight, whose result can be shared. */
  readonly isReading: boolean;
  /** Compares the bytes, because hashes can collide. */
  hasKeyOf(other: this): boolean;
}

export interface LookAhead<S> {
  /** Whether the `count` requests after `step` have arrived, and all have its command, variant and role. */
  isRepeated(step: S, count: number): boolean;
  /** Whether `step` should enter the chain that ends with `last`, rather than wait. Either is safe. */
  shouldFollow(step: S, last: S): boolean;
}

/**
 * - `share`: start it, and answer it from the record of {@link PipelineOrder.leader}.
 * - `follow`: it must not take effect before the earlier steps of its chain, and must be aborted if one has an indeterminate outcome.
 * - `abort`: fail it without running it.
 */
export type Decision = 'start' | 'share' | 'follow' | 'wait' | 'abort';

export class PipelineOrder<S extends OrderedStep> {
  /** After a `share` decision, the read whose result is shared. */
  leader: S | undefined;
  readonly #ahead: LookAhead<S>;
  readonly #unknown: UnknownOutcomes;
  /** Commands in flight: all of them, the messages, those that precede all others, and those that run alone. */
  #running = 0;
  #messages = 0;
  #blocking = 0;
  #alone = 0;
  /** A read that started before this offset is too old to share: a later command follows the acquire there. */
  #lastAcquireOffset = -1;
  /** The last command of each key's chain. Lookups scan the hashes, and touch a step only on a match. */
  readonly #keySteps: (S | undefined)[] = new Array(PIPELINE_DEPTH_MAX).fill(undefined);
  readonly #keyHashes = new Int32Array(PIPELINE_DEPTH_MAX);
  #keyCount = 0;
  /** The current run of consecutive identical fences. Its first fence has already waited for its predecessors. */
  #runCommand: unknown;
  #runVariant: number | undefined;
  #runRole = '';
  #runLength = 0;
  #runReceivedOffset = 0;

  constructor(unknown: UnknownOutcomes, ahead: LookAhead<S>) {
    this.#unknown = unknown;
    this.#ahead = ahead;
  }

  /** A command runs alone. */
  get isExclusive(): boolean {
    return this.#alone > 0;
  }

  /** The number of steps in flight. */
  get running(): number {
    return this.#running;
  }

  /** Unless it must wait, the step is in flight from now until {@link onEnd}. At most {@link PIPELINE_DEPTH_MAX} may be. */
  admit(step: S): Decision {
    const isAfterAll = followsAll(step.role);
    const cause = step.role === 'immediate' ? undefined : this.#unknown.before(step, isAfterAll);
    const isBlocked = this.#isBlocked(step, isAfterAll);
    if (!isBlocked && cause === undefined) return this.#admitOnKey(step);
    if (this.#isInsideLongRun(step) && this.#unknown.onKeyOf(step) === undefined)
      return this.#admitOnKey(step);
    if (isBlocked) return 'wait';
    this.#unknown.add(step, cause!);
    this.#enter(step, 0);
    return step.usesData ? 'abort' : 'start';
  }

  /** {@link admit} for a step that the caller keeps behind all steps in flight. Until it ends, the caller admits no step in another way. */
  admitBehindAll(step: S): 'follow' | 'wait' {
    if (this.#unknown.before(step, true) !== undefined) return 'wait';
    this.#enter(step, this.#positionInRun(step));
    return 'follow';
  }

  /** The next fence begins a new run, and so follows all earlier steps. */
  endRun(): void {
    this.#runLength = 0;
  }

  /** Gives the place of a read, which is the first of its chain, to a step that shares it. */
  handOver(leader: S, sharer: S): void {
    const { keyIndex, laterOnKey } = leader;
    if (keyIndex >= 0) this.#setLast(keyIndex, sharer);
    if (laterOnKey !== undefined) laterOnKey.earlierOnKey = sharer;
    sharer.laterOnKey = laterOnKey;
    leader.laterOnKey = undefined;
    leader.keyIndex = -1;
  }

  onEnd(step: S): void {
    this.#count(step, -1);
    const { keyIndex: index, earlierOnKey, laterOnKey } = step;
    if (earlierOnKey !== undefined) earlierOnKey.laterOnKey = laterOnKey;
    if (laterOnKey !== undefined) laterOnKey.earlierOnKey = earlierOnKey;
    step.earlierOnKey = undefined;
    step.laterOnKey = undefined;
    if (index < 0) return;
    if (earlierOnKey !== undefined) return this.#setLast(index, earlierOnKey);
    const last = this.#keySteps[--this.#keyCount]!;
    this.#keyHashes[index] = this.#keyHashes[this.#keyCount]!;
    this.#setLast(index, last);
  }

  #isBlocked({ role }: S, isAfterAll: boolean): boolean {
    if (!isAfterAll) return this.#blocking > 0;
    return this.#running > (role === 'publish' ? this.#messages : 0);
  }

  /** A request whose successor has not arrived may be the last of its run. */
  #isInsideLongRun(step: S): boolean {
    const position = this.#positionInRun(step);
    return position > 1 && this.#ahead.isRepeated(step, Math.max(1, LONG_RUN_MIN - position));
  }

  /**
   * The 1-based position in its run, or 0 if it is not a fence. A request that arrives after the previous one has
   * started begins a new run.
   */
  #positionInRun({ command, variant, role, endOffset }: S): number {
    if (!isFence(role)) return 0;
    const isSame = command === this.#runCommand && variant === this.#runVariant && role === this.#runRole;
    return isSame && endOffset <= this.#runReceivedOffset ? this.#runLength + 1 : 1;
  }

  #admitOnKey(step: S): Decision {
    if (!step.hasKey) {
      this.#enter(step, 0);
      return 'start';
    }
    const earlier = this.#inFlightOn(step);
    if (earlier === undefined) {
      this.#enter(step, this.#positionInRun(step));
      this.#setLast(this.#keyCount++, step);
      this.#keyHashes[step.keyIndex] = step.key.hashLo;
      return 'start';
    }
    if (!this.#canShare(earlier, step)) return this.#follow(earlier, step);
    this.#enter(step, 0);
    this.leader = earlier;
    return 'share';
  }

  #follow(last: S, step: S): Decision {
    if (!mayBeBatched(step.role) || !this.#ahead.shouldFollow(step, last) || !last.hasKeyOf(step))
      return 'wait';
    this.#enter(step, 0);
    this.#setLast(last.keyIndex, step);
    last.keyIndex = -1;
    last.laterOnKey = step;
    step.earlierOnKey = last;
    return 'follow';
  }

  #setLast(index: number, step: S): void {
    this.#keySteps[index] = step;
    step.keyIndex = index;
  }

  #inFlightOn({ key }: S): S | undefined {
    const hashes = this.#keyHashes;
    const low = key.hashLo | 0;
    for (let i = 0; i < this.#keyCount; i++)
      if (hashes[i] === low && this.#keySteps[i]!.key.hashHi === key.hashHi) return this.#keySteps[i];
    return undefined;
  }

  #canShare(earlier: S, step: S): boolean {
    return (
      step.role === 'read' &&
      step.endOffset <= earlier.receivedOffset &&
      earlier.startOffset > this.#lastAcquireOffset &&
      earlier.isReading &&
      earlier.hasKeyOf(step)
    );
  }

  #enter(step: S, runLength: number): void {
    step.keyIndex = -1;
    this.#count(step, 1);
    if (precedesAll(step.role)) this.#lastAcquireOffset = step.startOffset;
    this.#runLength = runLength;
    if (runLength === 0) return;
    this.#runCommand = step.command;
    this.#runVariant = step.variant;
    this.#runRole = step.role;
    this.#runReceivedOffset = step.receivedOffset;
  }

  #count({ role }: S, change: number): void {
    this.#running += change;
    if (role === 'publish') this.#messages += change;
    else if (precedesAll(role)) this.#blocking += change;
    if (role === 'alone') this.#alone += change;
  }
}
