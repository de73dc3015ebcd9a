/**
 * A thread that computes for the event loop: the real one in `os/`, and one that replays in the simulator.
 *
 * Tasks, questions, answers and results are *plain*: scalars, byte arrays, and arrays and objects of these. They are copied in slices,
 * over several turns of the event loop, and must not change meanwhile. A long array on a SharedArrayBuffer is not copied.
 */
import { KvError } from '../base/errors.ts';

/** Blocks the thread until the event loop has answered. */
export type Ask = (question: unknown) => unknown;

/** The thread's function. It must be deterministic, and have no effect but its questions. */
export type WorkerMain = (task: unknown, ask: Ask) => unknown;

export interface Worker {
  /**
   * Runs one task, after the previous one has ended. The thread starts on demand.
   * @param answer may return a promise. Its error stops the task.
   * @throws that error, the one given to {@link stop}, or a definite KvError if the thread has crashed or run out of memory.
   */
  run(task: unknown, answer: (question: unknown) => unknown): Promise<unknown>;
  /** Ends the thread, and fails its task. */
  stop(error: Error): void;
}

/** A task has exceeded the memory limit. Unlike a full replica's `NO_SPACE`, it would recur in a trial run. */
export class OutOfMemory extends KvError {
  constructor() {
    const advice = 'process less data at once, or raise --max-memory';
    super('NO_SPACE', `the request needs more memory than this node has left; ${advice}`, { definite: true });
  }
}
