/**
 * Maps errors to HTTP: a status code, and an `application/problem+json` body that says whether the error is definite.
 */
import { type ErrorCode, KvError, messageOf, requireKvError } from '../../base/errors.ts';
import type { HttpResponse } from '../../ports/http.ts';
import { jsonBody } from './responses.ts';

/**
 * Error codes specific to HTTP.
 *
 * - `KEY_ABSENT`: the key does not exist.
 * - `UNKNOWN_ROUTE`, `UNKNOWN_METHOD`: no route matches the path, or the method.
 * - `FORBIDDEN`: a cross-site request, or a Host header that is not allowed.
 * - `CONDITION_FAILED`: the key does not satisfy If-Match or If-None-Match, or a condition of a transaction.
 */
export type HttpCode = 'KEY_ABSENT' | 'UNKNOWN_ROUTE' | 'UNKNOWN_METHOD' | 'FORBIDDEN' | 'CONDITION_FAILED';

export const PROBLEM_TYPE = 'application/problem+json';

/** An error with an explicit HTTP status. Always definite. */
export class HttpError extends Error {
  readonly status: number;
  readonly code: ErrorCode | HttpCode;
  readonly headers: Readonly<Record<string, string>>;

  constructor(
    status: number,
    code: ErrorCode | HttpCode,
    message: string,
    headers: Readonly<Record<string, string>> = {},
  ) {
    super(message);
    this.name = 'HttpError';
    this.status = status;
    this.code = code;
    this.headers = headers;
  }
}

/** A condition of a transaction does not hold. */
export class FailedCondition extends HttpError {
  readonly index: number;

  constructor(index: number) {
    super(412, 'CONDITION_FAILED', `conditions[${index}] does not hold; nothing was written`);
    this.index = index;
  }
}

/** The status of a definite error, by code. */
const DEFINITE: Partial<Record<ErrorCode, number>> = {
  BAD_REQUEST: 400,
  AUTH_REQUIRED: 401,
  AUTH_FAILED: 401,
  PERMISSION_DENIED: 403,
  TOO_LARGE: 413,
  UNKNOWN_TYPE: 501,
  JOIN_REFUSED: 409,
  PROTOCOL: 500,
  WRONG_TYPE: 409,
  INTERNAL: 500,
  NO_SPACE: 507,
};
/** All other definite errors are temporary: the client may retry on this node or another. */
const UNAVAILABLE = 503;
/** All indeterminate errors. */
const UNKNOWN_OUTCOME = 504;

/** The JSON body of an error response. */
export interface Problem {
  readonly status: number;
  readonly code: ErrorCode | HttpCode;
  readonly definite: boolean;
  readonly detail: string;
  /** The index of the condition of a transaction that failed. */
  readonly condition?: number;
}

/** Any other error is a bug. */
export function isExpected(error: unknown): error is HttpError | KvError {
  return error instanceof HttpError || error instanceof KvError;
}

/** A bug is thrown again, for the request's fault boundary. */
export function problemOf(error: unknown): Problem {
  if (error instanceof HttpError) {
    const { status, code, message } = error;
    const condition = error instanceof FailedCondition ? { condition: error.index } : {};
    return { status, code, definite: true, detail: message, ...condition };
  }
  const { code, definite, message } = requireKvError(error);
  const status = definite ? (DEFINITE[code] ?? UNAVAILABLE) : UNKNOWN_OUTCOME;
  return { status, code, definite, detail: message };
}

/** @param hasErrorField adds `error`, the only field that Upstash clients show. */
export function problemResponse(error: unknown, hasErrorField = false): HttpResponse {
  const problem: Problem = isExpected(error)
    ? problemOf(error)
    : { status: 500, code: 'INTERNAL', definite: false, detail: messageOf(error) };
  const retry = problem.status === UNAVAILABLE ? { 'Retry-After': '1' } : {};
  const challenge =
    problem.status === 401 ? { 'WWW-Authenticate': 'Basic realm="Quoral", charset="UTF-8"' } : {};
  const own = error instanceof HttpError ? error.headers : isExpected(error) ? {} : { Connection: 'close' };
  return {
    status: problem.status,
    headers: { 'Content-Type': PROBLEM_TYPE, 'Cache-Control': 'no-store', ...retry, ...challenge, ...own },
    body: jsonBody(hasErrorField ? { ...problem, error: `${problem.code} ${problem.detail}` } : problem),
  };
}

/** The response that a route adds if it needs a string. */
export const NEEDS_STRING = { 409: 'The key holds a collection.' };

/** Whether a response counts as a failed request. An absent key and an unmet condition are ordinary results. */
export function isFailure(status: number): boolean {
  return status >= 400 && status !== 404 && status !== 412;
}
