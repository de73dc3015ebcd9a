/**
 * Atomic operations on one key that take place together: in turn, and with one record. Each has its own deadline, and an answer
 * of its own.
 */
import { type ErrorCode, KvError } from '../../base/errors.js';
import type { Version } from '../../version/version.js';
import { FROM_NODE } from '../origin.js';
import type { Responder } from '../peer.js';
import type { AtomicOperation, FoundKey, KeyState } from './atomic-operation.js';

export interface WaitingOperation {
  readonly operation: AtomicOperation;
  /** Monotonic. */
  readonly deadlineMs: number;
}

const NOTHING = new Uint8Array(0);
export const OVERDUE = 'the atomic operation did not end in time';

export class AtomicBatch implements Responder {
  readonly origin = FROM_NODE;
  /** Those that have not been answered. */
  #waiting: readonly WaitingOperation[];
  /** What the last run has refused. */
  readonly #refused = new Map<AtomicOperation, KvError>();
  readonly #onEnd: () => void;

  /** @param onEnd called when all have been answered. */
  constructor(waiting: readonly WaitingOperation[], onEnd: () => void) {
    this.#waiting = waiting;
    this.#onEnd = onEnd;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /**
   * Applies the operations one after the other.
   * @param next the version that the key has once something has changed.
   * @returns what the key is to hold; undefined: nothing has changed.
   */
  run(found: FoundKey, next: Version, nowMs: number): KeyState | undefined {
    this.#refused.clear();
    let changed: KeyState | undefined;
    for (const { operation } of this.#waiting) {
      try {
        const before =
          changed === undefined ? found : { value: changed.value, expiryMs: changed.expiryMs, version: next };
        changed = operation.change(before, nowMs) ?? changed;
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        this.#refused.set(operation, error);
      }
    }
    return changed;
  }

  /** Answers those whose time is over. @param isDefinite nothing has been proposed: they have not happened, and will not. */
  expire(nowMs: number, isDefinite: boolean): void {
    if (this.#waiting.every(({ deadlineMs }) => deadlineMs > nowMs)) return;
    const overdue = this.#waiting.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ deadlineMs }) => deadlineMs > nowMs);
    for (const { operation } of overdue) operation.onError('QUORUM_TIMEOUT', OVERDUE, isDefinite);
  }

  /** Those that clients have given ids to. */
  calls(): readonly AtomicOperation[] {
    return this.#waiting.map(({ operation }) => operation).filter(({ call }) => call !== undefined);
  }

  /** Answers one of them, if it still waits. */
  answer(operation: AtomicOperation, tell: () => void): void {
    const left = this.#waiting.filter((each) => each.operation !== operation);
    if (left.length === this.#waiting.length) return;
    this.#waiting = left;
    tell();
  }

  /** What these are answered by the last run, to be kept; empty: it was refused, or has had its answer before. */
  answersOf(operations: readonly AtomicOperation[]): readonly (Uint8Array | undefined)[] {
    const waiting = new Set(this.#waiting.map(({ operation }) => operation));
    return operations.map((operation) =>
      waiting.has(operation) && !this.#refused.has(operation) ? operation.answerBytes?.() : NOTHING,
    );
  }

  /** Nobody waits any more. */
  end(): void {
    this.#answer(() => {});
  }

  onRead(): void {}

  onWritten(_token: number, time: number, node: number): void {
    const version = { time, node };
    this.#answer((operation) => {
      const error = this.#refused.get(operation);
      if (error === undefined) operation.onDone(version);
      else operation.onError(error.code, error.message, true);
    });
  }

  onError(_token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#answer((operation) => operation.onError(code, message, isDefinite));
  }

  #answer(tell: (operation: AtomicOperation) => void): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { operation } of waiting) tell(operation);
    this.#onEnd();
  }
}
