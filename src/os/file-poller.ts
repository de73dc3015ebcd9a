/**
 * Notices changes in small files. It polls their content, because a watch would miss a rename or a swapped symbolic
 * link, which is how editors and Kubernetes replace files.
 */
import { stat } from 'node:fs/promises';
import { messageOf } from '../base/errors.ts';
import type { Clock, Timer } from '../ports/clock.ts';

const POLL_MS = 1000;
/** A change counts once a second read after this long agrees, so that a half-written file is not used. */
const SETTLE_MS = 100;

/** `T` is the content, which is compared as JSON. */
export interface PolledFiles<T> {
  readonly paths: readonly string[];
  read(): Promise<T>;
  /** Throws to reject the content. */
  onChanged(content: T): void | Promise<void>;
  /** Called once for each change that could not be read or was rejected. */
  onProblem(problem: string): void;
}

export class FilePoller<T> {
  readonly #files: PolledFiles<T>;
  readonly #clock: Clock;
  /** The last reading that was applied or reported, and the last reading: the content or the problem. */
  #handled = '';
  #previous = '';
  #repeatAtMs: number | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(files: PolledFiles<T>, clock: Clock) {
    this.#files = files;
    this.#clock = clock;
  }

  /** Polls for changes from `content` until {@link close}. */
  async start(content: T): Promise<void> {
    this.#handled = JSON.stringify(content);
    // A pipe can be read only once, and opening it again may block.
    const stats = await Promise.all(this.#files.paths.map((path) => stat(path).catch(() => undefined)));
    if (stats.every((each) => each?.isFile() !== false)) this.#schedule(POLL_MS);
  }

  /** Treats the content as changed at this wall-clock time. Replaces an earlier request. */
  repeatAt(wallMs: number | undefined): void {
    this.#repeatAtMs = wallMs;
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
  }

  #schedule(delayMs: number): void {
    if (!this.#isClosed) this.#timer = this.#clock.setTimer(delayMs, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    if (this.#repeatAtMs !== undefined && this.#clock.wallMs() >= this.#repeatAtMs) {
      this.#repeatAtMs = undefined;
      this.#handled = '';
    }
    const reading = this.#files.read();
    const text = await reading.then((content) => JSON.stringify(content), messageOf);
    if (text !== this.#handled && text === this.#previous) {
      this.#handled = text;
      await reading
        .then((content) => this.#files.onChanged(content))
        .catch((error: unknown) => this.#files.onProblem(messageOf(error)));
    }
    this.#previous = text;
    this.#schedule(text === this.#handled ? POLL_MS : SETTLE_MS);
  }
}
