/**
 * Meters a connection's commands without data, such as INFO and COMMAND DOCS, by their arguments and replies. They have effects, so
 * they cannot be discarded like a trial. The connection waits afterwards instead.
 */
import { spend } from '../../base/work-meter.js';
import { Ticket, type WorkBudget } from '../../scheduling/work-budget.js';

const COMMAND_STEPS = 20;
const ARGUMENT_STEPS = 30;
/** Most long replies consist of many small items. The rest of a longer one is not counted, because it is mostly copied. */
const STEPS_PER_REPLY_BYTE = 2;
const REPLY_BYTES_MAX = 1024 * 1024;

export class KeylessWork {
  /** Defined while the connection must not start another command. */
  pause: Promise<void> | undefined;
  readonly #work: WorkBudget;
  readonly #onResume: () => void;
  #ticket = new Ticket('other');

  constructor(work: WorkBudget, onResume: () => void = () => {}) {
    this.#work = work;
    this.#onResume = onResume;
  }

  /** @param begin starts the command, and returns the bytes of replies that it has written. */
  run(argumentCount: number, begin: () => number): void {
    const mustWait = this.#work.runAndCharge(this.#ticket, () => {
      const bytes = Math.min(Math.max(0, begin()), REPLY_BYTES_MAX);
      spend(COMMAND_STEPS + argumentCount * ARGUMENT_STEPS + bytes * STEPS_PER_REPLY_BYTE);
    });
    if (mustWait) this.pause ??= new Promise((resolve) => this.#wait(resolve));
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
