/** A request to the HTTP API that failed. */

export class ApiError extends Error {
  /** 0 if no response arrived. */
  readonly status: number;
  /** An error code of the API, or `UNREACHABLE` if the response is missing or did not come from a node. */
  readonly code: string;
  /** False if the request may have taken effect. */
  readonly definite: boolean;

  constructor(status: number, code: string, message: string, definite: boolean) {
    super(message);
    this.name = 'ApiError';
    this.status = status;
    this.code = code;
    this.definite = definite;
  }
}

export function unreachableError(): ApiError {
  return new ApiError(0, 'UNREACHABLE', 'the node did not respond; check that it is running', false);
}

/** The error that a response describes. Its body is `application/problem+json`, unless `/redis` or a proxy wrote it. */
export function responseError(status: number, body: string): ApiError {
  const { code, detail, definite, error } = parseObject(body);
  if (typeof error === 'string' && /^[A-Z_]+ /.test(error)) return redisError(status, error);
  if (typeof code === 'string' && typeof detail === 'string')
    return new ApiError(status, code, detail, definite === true);
  const message = `a proxy responded with status ${status} instead of the node; check the proxy and the node`;
  return new ApiError(status, 'UNREACHABLE', message, false);
}

/** @param reply such as `ERR syntax error`. */
export function redisError(status: number, reply: string): ApiError {
  const [code = ''] = reply.split(' ', 1);
  const text = reply.slice(code.length + 1);
  const message = text.replace(/; it may have happened$/, '');
  const isDefinite = message === text && status !== 500;
  return new ApiError(status, code === 'NOPERM' ? 'PERMISSION_DENIED' : code, message, isDefinite);
}

export function hasCode(error: unknown, ...codes: readonly string[]): error is ApiError {
  return error instanceof ApiError && codes.includes(error.code);
}

/** An error's message as a sentence. */
export function sentenceOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  // A first word such as `n3` or `ttl=` is a name, and must keep its case.
  return message.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase()).replace(/(?<![.?!])$/, '.');
}

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}
