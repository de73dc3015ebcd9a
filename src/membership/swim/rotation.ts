/**
 * A shuffled round robin over member names. Each name comes up once per round, in an order that differs between rounds
 * and between nodes. This bounds the time until a failed member is probed (SWIM §4.3).
 */
import type { Random } from '../../ports/random.ts';

export class Rotation {
  readonly #random: Random;
  #names: string[] = [];
  #next = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Inserts new names at random positions in the rest of this round, and drops the names that are gone. */
  update(names: readonly string[]): void {
    const known = new Set(this.#names);
    const wanted = new Set(names);
    const passed = this.#names.slice(0, this.#next).filter((name) => wanted.has(name));
    const ahead = this.#names.slice(this.#next).filter((name) => wanted.has(name));
    for (const name of names)
      if (!known.has(name)) ahead.splice(this.#random.below(ahead.length + 1), 0, name);
    this.#names = [...passed, ...ahead];
    this.#next = passed.length;
  }

  /** The next eligible name; undefined if there is none. */
  next(isEligible: (name: string) => boolean): string | undefined {
    for (let tried = 0; tried < 2 * this.#names.length; tried++) {
      if (this.#next === 0 || this.#next >= this.#names.length) this.#shuffle();
      const name = this.#names[this.#next++]!;
      if (isEligible(name)) return name;
    }
    return undefined;
  }

  #shuffle(): void {
    const names = this.#names;
    for (let i = names.length - 1; i > 0; i--) {
      const j = this.#random.below(i + 1);
      [names[i], names[j]] = [names[j]!, names[i]!];
    }
    this.#next = 0;
  }
}
