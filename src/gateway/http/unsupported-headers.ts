/** Rejects headers that change the meaning of a request and that its route does not implement. Ignoring them would corrupt data. */
import type { HttpRequest } from '../../ports/http.ts';
import { HttpError } from './problem.ts';
import { mayWrite, type Route } from './route.ts';

/** Applies to every request. @throws HttpError 412 or 501. */
export function rejectUnsupportedHeaders({ headers }: HttpRequest, route: Route): void {
  // Node removes only the chunked coding, and passes on the bytes of any other.
  if (String(headers['transfer-encoding'] ?? 'chunked').toLowerCase() !== 'chunked')
    throw new HttpError(501, 'UNKNOWN_TYPE', 'Transfer-Encoding must be chunked; send the body uncompressed');
  if (route.isConditional) return;
  const match = headers['if-match'];
  const isGuarded =
    match !== undefined || headers['if-none-match'] === '*' || headers['if-unmodified-since'] !== undefined;
  if (isGuarded && mayWrite(route))
    throw new HttpError(501, 'UNKNOWN_TYPE', `${route.path} does not support preconditions; use /v1/kv/KEY`);
  if (match !== undefined && match !== '*')
    throw new HttpError(412, 'CONDITION_FAILED', `${route.path} has no ETag; omit If-Match`);
}

/** Applies to a body that is stored as a value. @throws HttpError 400 or 415. */
export function requireVerbatimBody({ headers }: HttpRequest): void {
  if (headers['content-range'] !== undefined) {
    const message = 'partial writes are not supported; send the whole value without Content-Range';
    throw new HttpError(400, 'BAD_REQUEST', message);
  }
  if ((headers['content-encoding'] ?? 'identity') !== 'identity') {
    const message = 'values are stored verbatim; send the body without Content-Encoding';
    throw new HttpError(415, 'BAD_REQUEST', message, { 'Accept-Encoding': 'identity' });
  }
}
