/** The optional `redirect` parameter, which sends a client to a replica of its key to save a network hop. */
import { latin1 } from '../../base/bytes.ts';
import type { HttpResponse } from '../../ports/http.ts';
import { arrayField } from '../../wire/body.ts';
import type { HttpContext } from './context.ts';
import type { Parameter } from './parameter.ts';
import { NO_BODY } from './responses.ts';
import type { Route } from './route.ts';

export const REDIRECT: Parameter<number> = {
  name: 'redirect',
  in: 'query',
  description: 'redirect with this status to the first live replica of the key, if that is another node',
  allowed: '307 or 308',
  schema: { type: 'integer', enum: [307, 308] },
  fallback: 0,
  parse: (bytes) => [307, 308].find((status) => latin1(bytes) === String(status)),
};

export const REDIRECTS = { 307: 'Resend the request to the replica at `Location`.', 308: 'Same as 307.' };

/** Wraps a handler so that it redirects if the client asked for that and another node is the first live replica. */
export function withRedirect(keyOf: (context: HttpContext) => Uint8Array, run: Route['run']): Route['run'] {
  return async (context) => {
    const status = context.param(REDIRECT);
    const address = status === 0 ? undefined : await redirectTarget(context, keyOf(context));
    return address === undefined ? run(context) : redirectResponse(context, status, address);
  };
}

/** The HTTP address of the key's first live replica; undefined if that is this node or it has no HTTP port. */
async function redirectTarget(context: HttpContext, key: Uint8Array): Promise<string | undefined> {
  const { host } = context;
  const { owners } = await context.store().owners(key);
  const first = arrayField({ owners }, 'owners')?.find(
    (owner) => (owner as { live?: unknown }).live === true,
  );
  const { name, http } = (first ?? {}) as { name?: unknown; http?: unknown };
  return name === host.name || typeof http !== 'string' ? undefined : http;
}

/** Drops the `redirect` parameter, so that nodes that disagree about the first replica cannot cause a loop. */
function redirectResponse({ request }: HttpContext, status: number, address: string): HttpResponse {
  const [path = '', query = ''] = request.target.replace(/^https?:\/\/[^/?]*/i, '').split(/\?(.*)/s);
  const rest = query.split('&').filter((part) => !part.startsWith('redirect='));
  // The request's own scheme also holds during a switch to TLS, when the target may not have it yet.
  const scheme = request.isTls === true ? 'https' : 'http';
  const location = `${scheme}://${address}${path}${rest.length === 0 ? '' : `?${rest.join('&')}`}`;
  return { status, headers: { Location: location, 'Cache-Control': 'no-store' }, body: NO_BODY };
}
