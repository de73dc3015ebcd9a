/**
 * Counts the work of the code that is running, in *steps*: about one Lua instruction, or 10 ns. Code whose time grows with
 * its input calls {@link spend}, and needs no reference to a node.
 *
 * A meter is current only during one synchronous call, so the nodes of a process never share one. Without a meter, as in the
 * client library, spending does nothing. `scheduling/work-budget.ts` creates the meters.
 */
import type { KvError } from './errors.ts';

/** For native copies. */
export const COPIED_BYTES_PER_STEP = 16;
/** For loops that look at each byte. */
export const SCANNED_BYTES_PER_STEP = 4;

/** What one run may spend. A run that exhausts any but a `whole` allowance is discarded, and repeated later. */
export interface Allowance {
  readonly kind: 'whole' | 'trial' | 'minimal';
  readonly stepsMax: number;
  /** Work that may end early does so after this many steps. */
  readonly batchSteps: number;
  readonly error: KvError;
}

let current: WorkMeter | undefined;

export class WorkMeter {
  readonly allowance: Allowance;
  steps = 0;
  /** The run does not count, even if it has caught the error. */
  isExhausted = false;

  constructor(allowance: Allowance) {
    this.allowance = allowance;
  }

  get stepsLeft(): number {
    return Math.max(0, this.allowance.stepsMax - this.steps);
  }

  measure<T>(run: () => T): T {
    const outer = current;
    current = this;
    try {
      return run();
    } finally {
      current = outer;
    }
  }

  exhaust(): never {
    this.isExhausted = true;
    throw this.allowance.error;
  }
}

export function currentMeter(): WorkMeter | undefined {
  return current;
}

/**
 * Pays for work before it is done. Shared state must be consistent at each call.
 * @throws KvError `TOO_LARGE` if the run cannot afford it.
 */
export function spend(steps: number): void {
  if (current === undefined) return;
  if (current.isExhausted || current.steps + steps > current.allowance.stepsMax) current.exhaust();
  current.steps += steps;
}

/** Like {@link spend}, for work that has been done, and so counts even if the run cannot afford it. */
export function spendAfterwards(steps: number): void {
  if (current !== undefined) current.steps += steps;
  spend(0);
}

export function spendOnCopy(bytes: number): void {
  spend(bytes / COPIED_BYTES_PER_STEP);
}

export function spendOnScan(bytes: number): void {
  spend(bytes / SCANNED_BYTES_PER_STEP);
}
