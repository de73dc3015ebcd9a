/**
 * The steps of a long run. They grow with the distinct data that it is given or reads, so that linear work of any size completes,
 * while a loop over the same data ends.
 */
import { errorFor, hasReason, type KvError } from '../../base/errors.ts';
import type { Allowance } from '../../base/work-meter.ts';
import { isCollection, type Value } from '../../collections/collection.ts';
import { stringEnd } from '../../collections/strings.ts';

/** This many arguments, keys or strings in collections earn the fixed part again. By default each gets 8,000 steps, or several commands. */
const ITEMS_PER_LIMIT = 25_000;
/** The same for their bytes. By default each gets 32 steps, enough to decode and encode JSON. */
const BYTES_PER_LIMIT = 6_250_000;

export class GrowingAllowance implements Allowance {
  readonly kind = 'whole';
  readonly batchSteps = Number.POSITIVE_INFINITY;
  readonly error: KvError;
  stepsMax: number;
  readonly #fixedSteps: number;

  constructor(steps: number, isScript: boolean) {
    this.stepsMax = this.#fixedSteps = steps;
    this.error = errorFor('stepLimit', steps, isScript);
  }

  /** @param input plain data. Its byte arrays count, and its numbers, which stand for the arguments of a packed list. */
  onInput(input: unknown): void {
    if (input instanceof Uint8Array) this.#earn(1, input.length);
    else if (typeof input === 'number') this.#earn(1, 0);
    else if (typeof input === 'object' && input !== null)
      for (const part of Array.isArray(input) ? input : Object.values(input)) this.onInput(part);
  }

  /** An absent key earns nothing, because a script can name any number of them. */
  onValue(value: Value | undefined): void {
    if (value === undefined) return;
    if (!isCollection(value)) this.#earn(1, value.length);
    // The root of a tree may hold entries too, but only a page of them.
    else if (value.isPaged) this.#earn(1, 0);
    else this.#earn(1 + value.size, value.length);
  }

  onLeaf(page: Uint8Array): void {
    let strings = 0;
    for (let at = 1; at < page.length; at = stringEnd(page, at)) strings++;
    this.#earn(strings, page.length);
  }

  #earn(items: number, bytes: number): void {
    this.stepsMax += this.#fixedSteps * (items / ITEMS_PER_LIMIT + bytes / BYTES_PER_LIMIT);
  }
}

export function killedError(): KvError {
  return errorFor('scriptKilled');
}

/** Whether a long run was stopped at its step limit, or killed. */
export function isStopped(error: KvError): boolean {
  return hasReason(error, 'stepLimit') || hasReason(error, 'scriptKilled');
}
