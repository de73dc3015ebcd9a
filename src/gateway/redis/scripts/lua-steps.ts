/** Connects the interpreter's own step counter to the meter of the current run. */
import { currentMeter, spendAfterwards, type WorkMeter } from '../../../base/work-meter.js';
import { SCRIPT_STEPS_MAX } from '../../../scripting/limits.js';
import { ReplyError } from '../errors.js';

export const NO_STEPS_LEFT = `the scripts of this transaction exceeded their common limit of ${SCRIPT_STEPS_MAX} steps; split it`;

/** A script was stopped at the step limit. Inside MULTI, that limit is the transaction's. */
export class OutOfSteps extends ReplyError {}

/** All scripts of a MULTI share the limit, because they run in one turn. */
const stepsOfScripts = new WeakMap<WorkMeter, number>();

/** Gives the next script of the current run the whole limit. */
export function renewScriptLimit(): void {
  stepsOfScripts.delete(currentMeter()!);
}

export class LuaSteps {
  readonly meter = currentMeter()!;
  /** What the interpreter may take. */
  readonly stepsMax: number;
  readonly #earlier = stepsOfScripts.get(this.meter) ?? 0;

  /** @throws KvError if the run must be postponed. */
  constructor() {
    // Even loading a script may take far more than a minimal allowance.
    if (this.meter.allowance.kind === 'minimal' || this.meter.stepsLeft < 1) this.meter.exhaust();
    this.stepsMax = Math.floor(Math.min(SCRIPT_STEPS_MAX - this.#earlier, this.meter.stepsLeft));
  }

  /** @param paid the part that the meter has counted already. @throws KvError if the meter is exhausted. */
  spend(steps: number, paid = 0): void {
    stepsOfScripts.set(this.meter, this.#earlier + steps);
    spendAfterwards(Math.max(0, steps - paid));
  }

  /** The interpreter has reached a limit. @throws KvError if that may have been the meter's. */
  onStopped(): void {
    if (this.stepsMax < SCRIPT_STEPS_MAX - this.#earlier) this.meter.exhaust();
  }
}
