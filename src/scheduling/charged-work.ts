/** Work that has effects, and so cannot be discarded like a trial. It is charged after it has run, and its owner then pauses if it must. */
import { Ticket, type WorkBudget } from './work-budget.ts';

export class ChargedWork {
  /** Defined while the owner must not do more. */
  pause: Promise<void> | undefined;
  readonly #work: WorkBudget;
  readonly #onResume: () => void;
  #ticket = new Ticket('other');

  constructor(work: WorkBudget, onResume: () => void = () => {}) {
    this.#work = work;
    this.#onResume = onResume;
  }

  charge(run: () => void): void {
    if (this.#work.runAndCharge(this.#ticket, run))
      this.pause ??= new Promise((resolve) => this.#wait(resolve));
  }

  #wait(resolve: () => void): void {
    this.#work.wait(this.#ticket, () => {
      this.#work.cancel(this.#ticket);
      this.#ticket = new Ticket('other');
      this.pause = undefined;
      resolve();
      this.#onResume();
    });
  }
}
