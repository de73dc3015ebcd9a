/** Parses and evaluates the preconditions of a request on one key (RFC 9110, section 13). */

import { definite } from '../../base/errors.ts';
import type { HttpResponse } from '../../ports/http.ts';
import { timeToWallMs, type Version } from '../../version/version.ts';
import type { HttpContext } from './context.ts';
import { type EtagList, etagOf, matchesStrongly, matchesWeakly, parseEtagList } from './etag.ts';
import { HttpError } from './problem.ts';
import { NO_BODY } from './responses.ts';

/** If-Match and If-None-Match. At least one is present. */
export interface Precondition {
  readonly match: EtagList | undefined;
  readonly noneMatch: EtagList | undefined;
}

/** The responses that {@link conditionalResponse} adds to a route. */
export const CONDITIONAL_READ = {
  304: 'The value has not changed, according to If-None-Match or If-Modified-Since.',
  412: 'The key does not satisfy If-Match or If-Unmodified-Since.',
};
export const CONDITIONAL_WRITE = { 412: 'The key does not satisfy If-Match or If-None-Match.' };

const SECOND_MS = 1000;
/** The current format, and the two obsolete ones that a server must accept. `Date.parse` alone accepts almost anything. */
const HTTP_DATE = /^\w{3,9}, \d\d[ -]\w{3}[ -]\d{2,4} [\d:]{8} GMT$|^\w{3} \w{3} [ \d]\d [\d:]{8} \d{4}$/;

/**
 * The precondition of a write; undefined if it is unconditional.
 * @throws KvError for a malformed or unsupported one. Ignoring it would perform a write that the client meant to prevent.
 */
export function preconditionOf(context: HttpContext): Precondition | undefined {
  const [match, noneMatch] = [etagsIn(context, 'if-match'), etagsIn(context, 'if-none-match')];
  // A date cannot distinguish two writes in one second. If-Match takes precedence over it.
  if (match === undefined && context.header('if-unmodified-since') !== undefined)
    throw definite(
      'UNKNOWN_TYPE',
      'if-unmodified-since is not supported for writes; use if-match with the ETag',
    );
  return match === undefined && noneMatch === undefined ? undefined : { match, noneMatch };
}

/** @param version undefined for an absent key. */
export function isSatisfied({ match, noneMatch }: Precondition, version: Version | undefined): boolean {
  if (match !== undefined && !matchesStrongly(match, version)) return false;
  return noneMatch === undefined || !matchesWeakly(noneMatch, version);
}

/**
 * Adds the ETag to the response to a read, and replaces it with 304 if the client already has this version.
 * @throws HttpError 412.
 */
export function conditionalResponse(
  context: HttpContext,
  version: Version,
  response: HttpResponse,
): HttpResponse {
  if (!isExpected(context, version)) throw conditionFailed();
  const headers = { ...response.headers, ETag: etagOf(version) };
  return isCached(context, version) ? { status: 304, headers, body: NO_BODY } : { ...response, headers };
}

export function conditionFailed(): HttpError {
  return new HttpError(412, 'CONDITION_FAILED', 'the key does not meet the condition; nothing was changed');
}

function isExpected(context: HttpContext, version: Version): boolean {
  const match = etagsIn(context, 'if-match');
  if (match !== undefined) return matchesStrongly(match, version);
  const sinceMs = dateIn(context, 'if-unmodified-since');
  return sinceMs === undefined || timeToWallMs(version.time) < sinceMs + SECOND_MS;
}

function isCached(context: HttpContext, version: Version): boolean {
  const noneMatch = context.header('if-none-match');
  // If the header is malformed, the full response is always correct.
  if (noneMatch !== undefined) return matchesWeakly(parseEtagList(noneMatch) ?? [], version);
  // A date equal to Last-Modified is not enough: the client may have an earlier write of the same second.
  const sinceMs = dateIn(context, 'if-modified-since');
  return sinceMs !== undefined && timeToWallMs(version.time) < sinceMs;
}

function etagsIn(context: HttpContext, name: string): EtagList | undefined {
  const header = context.header(name);
  if (header === undefined) return undefined;
  const list = parseEtagList(header);
  if (list !== undefined) return list;
  throw definite('BAD_REQUEST', `${name} is ${JSON.stringify(header)}, but must be ETags in quotes, or *`);
}

/** Milliseconds since 1970. Undefined for an invalid date too, which the RFC requires a server to ignore. */
function dateIn(context: HttpContext, name: string): number | undefined {
  const header = context.header(name);
  if (header === undefined || !HTTP_DATE.test(header)) return undefined;
  const dateMs = Date.parse(header.endsWith('GMT') ? header : `${header} GMT`);
  return Number.isNaN(dateMs) ? undefined : dateMs;
}
