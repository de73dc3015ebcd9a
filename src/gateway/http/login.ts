/** Authenticates an HTTP request, from its `Authorization` header or Upstash's `_token` parameter. */

import { definite } from '../../base/errors.ts';
import { FROM_HTTP } from '../../base/origin.ts';
import { fromBase64, textOf } from '../../base/text-bytes.ts';
import type { HttpRequest } from '../../ports/http.ts';
import { type Caller, DEFAULT_PRINCIPAL } from '../../service/access/principal.ts';
import type { Service } from '../../service/service.ts';
import { unescapeBytes } from './escapes.ts';

const COLON = 0x3a;

/**
 * @param query the request's parameters, still percent-encoded.
 * @throws KvError `AUTH_REQUIRED`, or an error of the login.
 */
export async function logIn(
  service: Service,
  request: HttpRequest,
  query: ReadonlyMap<string, string>,
): Promise<Caller> {
  const { authenticator } = service;
  const caller = service.newCaller(FROM_HTTP, request.remote);
  // Without a cluster secret there are no passwords, and the header may be meant for a proxy.
  if (authenticator.credentials.clusterSecrets.length === 0) return caller;
  const token = tokenOf(request, query);
  if (token === undefined) {
    if (caller.principal.grants !== undefined) return caller;
    throw definite('AUTH_REQUIRED', 'this node requires a password: send it as Basic or Bearer credentials');
  }
  // A token is `user:password`, or the password of the default user.
  const colon = token.indexOf(COLON);
  const name = colon <= 0 ? DEFAULT_PRINCIPAL.name : (textOf(token.subarray(0, colon)) ?? '');
  return { ...caller, principal: await authenticator.logIn(name, token.subarray(colon + 1), request.remote) };
}

function tokenOf(
  { headers: { authorization } }: HttpRequest,
  query: ReadonlyMap<string, string>,
): Uint8Array | undefined {
  if (typeof authorization !== 'string') {
    const token = query.get('_token');
    return token === undefined ? undefined : unescapeToken(token);
  }
  const [, scheme = '', text = ''] = /^(Basic|Bearer) +(.*)$/is.exec(authorization) ?? [];
  const token = scheme.toLowerCase() === 'bearer' ? Buffer.from(text, 'latin1') : fromBase64(text);
  if (scheme !== '' && token !== undefined) return token;
  throw definite(
    'AUTH_FAILED',
    'the Authorization header must be "Basic" with Base64 credentials, or "Bearer" with a token',
  );
}

function unescapeToken(text: string): Uint8Array {
  try {
    // Generated tokens often contain a plus sign, and never a space.
    return unescapeBytes(text, false);
  } catch {
    // The original error quotes a part of the token.
    throw definite('BAD_REQUEST', 'a percent sign in _token must be written as %25');
  }
}
