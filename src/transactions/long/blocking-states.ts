/** The states of a long run, on the worker. It asks for them block by block, and keeps the latest. */
import { currentMeter, spend, spendOnCopy } from '../../base/work-meter.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { UNKNOWN } from '../local-states.ts';
import { entryBytesOf } from '../pages/sizes.ts';
import { manyMissing, type ViewStates } from '../view.ts';
import type { GrowingAllowance } from './allowance.ts';
import { BoundedCache } from './bounded-cache.ts';
import { type Questions, type RunTask, stateOf } from './messages.ts';

export const STATE_CACHE_BYTES = 16 * 1024 * 1024;
/** A run may peek at this many keys, or at as many as it began with. */
const PEEKS_MIN = 256;
/** Each key may cause this many loads without paying, so a few passes complete in any order, although each use loads a whole block. */
const FREE_LOADS = 3;

interface Place {
  readonly block: number;
  readonly at: number;
  isUsed: boolean;
  loads: number;
}

export class BlockingStates implements ViewStates {
  /** The unlocked states that the run has used. If there is one, the run is void. */
  readonly peeked = new Map<string, FoundKey>();
  /** The keys that the run has taken for absent. */
  readonly guessed = new Set<string>();
  readonly #task: RunTask;
  readonly #questions: Questions;
  readonly #allowance: GrowingAllowance;
  readonly #places = new Map<string, Place>();
  readonly #blocks = new BoundedCache<number, readonly FoundKey[]>(STATE_CACHE_BYTES);
  #peekedBytes = 0;

  constructor(task: RunTask, questions: Questions, allowance: GrowingAllowance) {
    this.#task = task;
    this.#questions = questions;
    this.#allowance = allowance;
    for (const [block, names] of task.blocks.entries())
      for (const [at, name] of names.entries())
        this.#places.set(name, { block, at, isUsed: false, loads: 0 });
  }

  get size(): number {
    return this.#task.keyCount + this.peeked.size + this.guessed.size;
  }

  /** A long run is costly to repeat. */
  get missingMin(): number {
    const { missingMin = 0, keyCount, limits } = this.#task;
    return Math.max(missingMin, manyMissing(keyCount, limits));
  }

  get hasPredictions(): boolean {
    return this.#task.hasPredictions || this.peeked.size + this.guessed.size > 0;
  }

  get(name: string): FoundKey | undefined {
    const place = this.#places.get(name);
    if (place === undefined) return this.guessed.has(name) ? UNKNOWN : this.peeked.get(name);
    const state = (this.#blocks.get(place.block) ?? this.#load(place))[place.at]!;
    if (!place.isUsed) this.#allowance.onValue(state.value);
    place.isUsed = true;
    return state;
  }

  predict(name: string, writtenCount: number): FoundKey | undefined {
    return this.#task.mayPeek ? this.#peek(name) : this.#guess(name, writtenCount);
  }

  /** The rest of the run would add nothing. */
  onOverflow(): void {
    currentMeter()?.exhaust();
  }

  /** A run that writes its keys, as when it creates them, may go on. */
  #guess(name: string, writtenCount: number): FoundKey | undefined {
    const { mayGuess, limits } = this.#task;
    const isFull = this.guessed.size >= this.missingMin + writtenCount || this.size >= limits.keysMax / 2;
    if (!mayGuess || isFull) return undefined;
    this.guessed.add(name);
    return UNKNOWN;
  }

  #peek(name: string): FoundKey | undefined {
    const { keyCount, limits, isReadOnly } = this.#task;
    const isFull = this.peeked.size >= Math.max(PEEKS_MIN, keyCount) || this.#peekedBytes > STATE_CACHE_BYTES;
    if (isFull || (!isReadOnly && this.size >= limits.keysMax)) return undefined;
    const plain = this.#questions.peek(name);
    if (plain === undefined) return undefined;
    const state = stateOf(plain);
    this.peeked.set(name, state);
    this.#peekedBytes += entryBytesOf(name, state.value);
    this.#allowance.onValue(state.value);
    return state;
  }

  #load(place: Place): readonly FoundKey[] {
    const { block } = place;
    const isPaid = ++place.loads > FREE_LOADS;
    if (isPaid) spend(this.#task.reloadSteps[block]!);
    const states = this.#questions.block(block).map(stateOf);
    const bytes = states.reduce((sum, { value }) => sum + entryBytesOf('', value), 0);
    this.#blocks.add(block, states, bytes);
    if (isPaid) spendOnCopy(bytes);
    return states;
  }
}
