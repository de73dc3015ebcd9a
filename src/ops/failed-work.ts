/** The work of an operation that failed. It counts toward a transaction's limit, or repeating the operation would be free. */
import { KvError } from '../base/errors.js';

class CostlyError extends KvError {
  readonly work: number;

  constructor({ code, message, definite }: KvError, work: number) {
    super(code, message, { definite });
    this.work = work;
  }
}

/** The same error, with more work to its account. @param work in bytes, like that of an outcome. */
export function withWork(error: unknown, work: number): unknown {
  return error instanceof KvError && work > 0 ? new CostlyError(error, work + workOf(error)) : error;
}

export function workOf(error: unknown): number {
  return error instanceof CostlyError ? error.work : 0;
}
