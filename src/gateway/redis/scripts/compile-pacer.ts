/** Limits how much source is compiled in one turn of the event loop, because a MULTI or a pipeline may bring many scripts. */
import type { Clock } from '../../../ports/clock.js';

/** A turn starts no more compilations after this much. */
const TURN_BYTES = 128 * 1024;
/** The fixed cost of a compilation. */
const OVERHEAD_BYTES = 1024;

export class CompilePacer {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #queue: { readonly bytes: number; readonly proceed: () => void }[] = [];
  #turnBytes = 0;

  constructor(clock: Pick<Clock, 'defer'>) {
    this.#clock = clock;
  }

  /** @returns undefined if the source may be compiled now, and otherwise when it may. */
  admit(bytes: number): Promise<void> | undefined {
    if (this.#turnBytes >= TURN_BYTES)
      return new Promise((proceed) => void this.#queue.push({ bytes, proceed }));
    this.#charge(bytes);
    return undefined;
  }

  #charge(bytes: number): void {
    if (this.#turnBytes === 0) this.#clock.defer(() => this.#nextTurn());
    this.#turnBytes += OVERHEAD_BYTES + bytes;
  }

  #nextTurn(): void {
    this.#turnBytes = 0;
    let count = 0;
    for (const { bytes, proceed } of this.#queue) {
      if (this.#turnBytes >= TURN_BYTES) break;
      this.#charge(bytes);
      proceed();
      count++;
    }
    this.#queue.splice(0, count);
  }
}
