/** Bounds the large values in one attempt's concurrent steps. Each is copied several times, and for every replica. */
import { latin1Bytes } from '../base/bytes.ts';
import { Semaphore } from '../base/semaphore.ts';
import type { Registers } from './protocol/registers.ts';
import { SLOW_BYTES } from './protocol/steps.ts';

export class ValueWindow {
  readonly #registers: Pick<Registers, 'storedBytesOf'>;
  readonly #semaphore: Semaphore;
  /** The steps on smaller values fit in the window together. */
  readonly #bytesMin: number;
  /** The keys whose old or new value takes long to move. */
  readonly slow = new Set<string>();
  /** The size of the latest value, which predicts that of a key that this node does not store. */
  latestBytes = 0;

  /** @param width the most steps that the caller starts at once. */
  constructor(registers: Pick<Registers, 'storedBytesOf'>, bytesMax: number, width: number) {
    this.#registers = registers;
    this.#semaphore = new Semaphore(bytesMax);
    this.#bytesMin = bytesMax / width;
  }

  /** A step on this key will move so many bytes. */
  expect(name: string, bytes: number): void {
    if (bytes > SLOW_BYTES) this.slow.add(name);
  }

  /** @param name a key in Latin-1. @param writtenBytes of the value that the step stores. */
  run<T>(name: string, step: () => Promise<T>, writtenBytes = 0): Promise<T> {
    this.latestBytes = this.#registers.storedBytesOf(latin1Bytes(name)) ?? this.latestBytes;
    const bytes = Math.max(this.latestBytes, writtenBytes);
    this.expect(name, bytes);
    return bytes <= this.#bytesMin ? step() : this.#semaphore.run(bytes, step);
  }
}
