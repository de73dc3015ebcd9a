/** The states of a long run, on the worker. It asks for them block by block, and keeps the latest. */
import type { FoundKey } from '../../ops/key-view.js';
import { entryBytesOf } from '../pages/sizes.js';
import type { ViewStates } from '../view.js';
import type { GrowingAllowance } from './allowance.js';
import { BoundedCache } from './bounded-cache.js';
import { type Questions, type RunTask, stateOf } from './messages.js';

export const STATE_CACHE_BYTES = 16 * 1024 * 1024;
/** A run may peek at this many keys, or at as many as it began with. */
const PEEKS_MIN = 256;
/** A long run has no predictions, and is costly to repeat, so a void one more than doubles its keys. */
const MISSING_PER_KEY = 8;

export class BlockingStates implements ViewStates {
  /** The unlocked states that the run has used. If there is one, the run is void. */
  readonly peeked = new Map<string, FoundKey>();
  readonly #task: RunTask;
  readonly #questions: Questions;
  readonly #allowance: GrowingAllowance;
  readonly #places = new Map<string, { readonly block: number; readonly at: number; isUsed: boolean }>();
  readonly #blocks = new BoundedCache<number, readonly FoundKey[]>(STATE_CACHE_BYTES);
  #peekedBytes = 0;

  constructor(task: RunTask, questions: Questions, allowance: GrowingAllowance) {
    this.#task = task;
    this.#questions = questions;
    this.#allowance = allowance;
    for (const [block, names] of task.blocks.entries())
      for (const [at, name] of names.entries()) this.#places.set(name, { block, at, isUsed: false });
  }

  get size(): number {
    return this.#task.keyCount + this.peeked.size;
  }

  /** Half of the limit stays free for the right keys after wrong ones. */
  get missingMin(): number {
    const { missingMin = 0, keyCount, limits } = this.#task;
    return Math.max(missingMin, Math.min(MISSING_PER_KEY * keyCount, limits.keysMax / 2 - keyCount));
  }

  get hasPredictions(): boolean {
    return this.#task.hasPredictions || this.peeked.size > 0;
  }

  get(name: string): FoundKey | undefined {
    const place = this.#places.get(name);
    if (place === undefined) return this.peeked.get(name);
    const state = (this.#blocks.get(place.block) ?? this.#load(place.block))[place.at]!;
    if (!place.isUsed) this.#allowance.onValue(state.value);
    place.isUsed = true;
    return state;
  }

  predict(name: string): FoundKey | undefined {
    const { mayPeek, keyCount, limits, isReadOnly } = this.#task;
    const isFull = this.peeked.size >= Math.max(PEEKS_MIN, keyCount) || this.#peekedBytes > STATE_CACHE_BYTES;
    if (!mayPeek || isFull || (!isReadOnly && this.size >= limits.keysMax)) return undefined;
    const plain = this.#questions.peek(name);
    if (plain === undefined) return undefined;
    const state = stateOf(plain);
    this.peeked.set(name, state);
    this.#peekedBytes += entryBytesOf(name, state.value);
    this.#allowance.onValue(state.value);
    return state;
  }

  #load(block: number): readonly FoundKey[] {
    const states = this.#questions.block(block).map(stateOf);
    const bytes = states.reduce((sum, { value }) => sum + entryBytesOf('', value), 0);
    this.#blocks.add(block, states, bytes);
    return states;
  }
}
