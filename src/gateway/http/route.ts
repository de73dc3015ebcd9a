/**
 * An entry in the route table. Dispatch, the OpenAPI document and the table in `cli/docs/http.md` all derive from it.
 */

import type { RequestKind } from '../../base/origin.ts';
import type { HttpResponse } from '../../ports/http.ts';
import type { HttpContext } from './context.ts';
import { KEY_BASE64, type Parameter } from './parameter.ts';
import type { Schema } from './schema.ts';

export type Method = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';

export interface Route {
  /** A GET route also serves HEAD, unless it writes. */
  readonly method: Method;
  /** A pattern such as `/v1/kv/{key}`. The last parameter may contain slashes. */
  readonly path: string;
  /** Other spellings of a path without parameters. They are not documented. */
  readonly aliases?: readonly string[];
  readonly summary: string;
  /** How a request is counted. Absent if it uses no data, or its commands are counted one by one. */
  readonly kind?: RequestKind;
  /** All query parameters, and any Quoral-specific headers. */
  readonly parameters: readonly Parameter<unknown>[];
  /** Response descriptions by status, excluding the common errors in `openapi.ts`. */
  readonly responses: Readonly<Record<number, string>>;
  /** Response media types. Defaults to JSON. */
  readonly produces?: readonly string[];
  /** The schema of a JSON response. Defaults to any object. */
  readonly result?: Schema;
  /** The request body, if the route takes one. */
  readonly consumes?: { readonly type: string; readonly schema: Schema };
  /** The handler reports errors in its own response format instead of `application/problem+json`. */
  readonly hasOwnErrors?: true;
  /** The route writes even on GET, so that a mere link could trigger it. Enables the cross-site check. */
  readonly isWrite?: true;
  /** The handler evaluates preconditions such as If-Match. Other routes reject them. */
  readonly isConditional?: true;
  /** Exempt from the Host check: probes and scrapers may use any name, and the route reveals no stored data. */
  readonly isProbe?: true;
  /** Exempts the route from the login: always, or with `--public-metrics`. */
  readonly login?: 'never' | 'unless-public';
  /** The handler. `problem.ts` converts its exceptions to responses. */
  readonly run: (context: HttpContext) => HttpResponse | Promise<HttpResponse>;
}

export function mayWrite({ method, isWrite }: Route): boolean {
  return isWrite === true || (method !== 'GET' && method !== 'HEAD');
}

/**
 * The route's path when the key is in the query, such as `/v1/kv/` or `/v1/kv/incr`; undefined if it has no such form.
 */
export function pathWithoutKey({ path, parameters }: Route): string | undefined {
  return parameters.includes(KEY_BASE64) ? path.replace('{key}', '').replace('//', '/') : undefined;
}
