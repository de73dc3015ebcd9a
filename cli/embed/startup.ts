/** One call of `startNode` or `startCluster`: its deadline, its log, and what to undo if it fails. */
import { setMaxListeners } from 'node:events';
import { definite, KvError, messageOf } from '../../src/base/errors.ts';
import type { LogEntry } from './types.ts';

export interface StartupOptions {
  readonly onLog: ((entry: LogEntry) => void) | undefined;
  readonly timeoutMs: number;
}

export class Startup {
  /** What the start is waiting for, for the error after a timeout. */
  obstacle = 'set "onLog" to see the cause';
  readonly #onLog: StartupOptions['onLog'];
  readonly #controller = new AbortController();
  readonly #undo: (() => Promise<void>)[] = [];

  private constructor(onLog: StartupOptions['onLog']) {
    this.#onLog = onLog;
    // Each starting node adds a listener, and Node.js would print a warning at the eleventh.
    setMaxListeners(0, this.signal);
  }

  /** Runs `start`. If it fails, undoes its steps, the last one first. */
  static async run<T>(
    { onLog, timeoutMs }: StartupOptions,
    start: (startup: Startup) => Promise<T>,
  ): Promise<T> {
    const startup = new Startup(onLog);
    const timer = setTimeout(() => {
      const message = `the start took longer than startTimeoutMs (${timeoutMs} ms): ${startup.obstacle}`;
      startup.cancel(definite('TIMEOUT', message));
    }, timeoutMs);
    try {
      return await start(startup);
    } catch (error) {
      startup.cancel(error);
      for (const undo of startup.#undo.reverse()) await undo().catch(() => {});
      throw publicError(startup.signal.reason);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Aborted by the first failure, which is its reason. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  cancel(reason: unknown): void {
    this.#controller.abort(reason);
  }

  onFailure(undo: () => Promise<void>): void {
    this.#undo.push(undo);
  }

  readonly onLogLine = (line: string): void => {
    const entry: LogEntry = JSON.parse(line);
    const { node, msg, waitingFor, seed = waitingFor, reason } = entry;
    if (seed !== undefined && reason !== undefined) this.obstacle = `${node} is ${msg} (${seed}): ${reason}`;
    // The node logs in the middle of its work, which an error of the program must not interrupt.
    try {
      Promise.resolve(this.#onLog?.(entry)).catch(() => {});
    } catch {}
  };
}

/** The server bundle has its own copy of `KvError`, for which the program's `instanceof` would be false. */
export function publicError(error: unknown): KvError {
  if (error instanceof KvError) return error;
  const { name, code, definite: isDefinite, cause, syscall } = Object(error);
  if (name === 'KvError') return new KvError(code, messageOf(error), { definite: isDefinite, cause });
  // The network's errors are all of the first kind, so a failed system call concerns a file.
  return definite(syscall === undefined ? 'INTERNAL' : 'STORAGE_FAILED', messageOf(error), error);
}
