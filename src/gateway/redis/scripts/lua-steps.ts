/** Connects the interpreter's own step counter to the meter of the current run. */
import { currentMeter, spendAfterwards } from '../../../base/work-meter.ts';

export class LuaSteps {
  readonly meter = currentMeter()!;
  readonly #before = this.meter.steps;

  /** @throws KvError if the run must be postponed. */
  constructor() {
    // Even loading a script may take far more than a minimal allowance.
    if (this.meter.allowance.kind === 'minimal' || this.meter.stepsLeft < 1) this.meter.exhaust();
  }

  /** What the interpreter may take. It grows with the allowance of a long run. */
  get stepsMax(): number {
    return Math.floor(this.meter.allowance.stepsMax - this.#before);
  }

  /** @param paid the part that the meter has counted already. @throws KvError if the meter is exhausted. */
  spend(steps: number, paid = 0): void {
    spendAfterwards(Math.max(0, steps - paid));
  }
}
