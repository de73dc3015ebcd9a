/** Bounds the large values in one attempt's concurrent steps. Each is copied several times, and for every replica. */
import { Semaphore } from '../base/semaphore.js';
import type { Registers } from './registers.js';

export class ValueWindow {
  readonly #registers: Pick<Registers, 'storedBytesOf'>;
  readonly #semaphore: Semaphore;
  /** The steps on smaller values fit in the window together. */
  readonly #bytesMin: number;
  /** The size of the latest value, which predicts that of a key that this node does not store. */
  latestBytes = 0;

  /** @param width the most steps that the caller starts at once. */
  constructor(registers: Pick<Registers, 'storedBytesOf'>, bytesMax: number, width: number) {
    this.#registers = registers;
    this.#semaphore = new Semaphore(bytesMax);
    this.#bytesMin = bytesMax / width;
  }

  /** @param writtenBytes of the value that the step stores. */
  run<T>(key: Uint8Array, step: () => Promise<T>, writtenBytes = 0): Promise<T> {
    this.latestBytes = this.#registers.storedBytesOf(key) ?? this.latestBytes;
    const bytes = Math.max(this.latestBytes, writtenBytes);
    return bytes <= this.#bytesMin ? step() : this.#semaphore.run(bytes, step);
  }
}
