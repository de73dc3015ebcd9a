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
  /** The size of each old value that is larger. */
  readonly #largeBytes = new Map<string, number>();
  /** The size of the latest value, which predicts that of a key that this node does not store. */
  #latestBytes = 0;
  /** The keys whose old or new value takes long to move. */
  readonly slow = new Set<string>();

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

  /** The key holds about so many bytes. */
  learn(name: string, bytes: number): void {
    this.#latestBytes = bytes;
    if (bytes > this.#bytesMin) this.#largeBytes.set(name, Math.max(bytes, this.#largeBytes.get(name) ?? 0));
  }

  /** Estimates the size of a key before its first step. */
  measure(name: string): void {
    this.learn(name, this.#registers.storedBytesOf(latin1Bytes(name)) ?? this.#latestBytes);
  }

  /** @param name a key in Latin-1, whose size is learned or measured. @param writtenBytes of the value that the step stores. */
  run<T>(name: string, step: (name: string) => Promise<T>, writtenBytes = 0): Promise<T> {
    const bytes = Math.max(this.#largeBytes.get(name) ?? 0, writtenBytes);
    this.expect(name, bytes);
    return bytes <= this.#bytesMin ? step(name) : this.#runLarge(name, step, bytes);
  }

  /** Separate from {@link run}, which would otherwise allocate the closure's context on every call. */
  #runLarge<T>(name: string, step: (name: string) => Promise<T>, bytes: number): Promise<T> {
    return this.#semaphore.run(bytes, () => step(name));
  }
}
