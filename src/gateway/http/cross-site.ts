/**
 * Blocks web pages of other sites from reading or writing through the browser of a user who can reach this node.
 *
 * - DNS rebinding: a page whose host name resolves to this node is same-origin for the browser, but its name appears in
 *   `Host`. The node therefore accepts only IP addresses, `localhost` and its configured names.
 * - Cross-site request forgery: any page can make the browser send simple requests. The node rejects writes that
 *   `Sec-Fetch-Site` or `Origin` marks as cross-site.
 *
 * Responses have no CORS headers, so a cross-site page cannot read them.
 */
import type { HttpRequest } from '../../ports/http.ts';
import { HttpError } from './problem.ts';
import type { Route } from './route.ts';

const ADDRESS = /^(?:\d{1,3}(?:\.\d{1,3}){3}|\[[\da-f:.]+\]|(?:.*\.)?localhost)$/;

/** The host part of `name:port`, in lower case. */
export function hostNameOf(host: string): string {
  return host.replace(/:\d*$/, '').toLowerCase();
}

/**
 * @param names the allowed host names, in lower case. IP addresses are always allowed.
 * @throws HttpError 403 or 421.
 */
export function rejectCrossSite({ headers }: HttpRequest, route: Route, names: ReadonlySet<string>): void {
  const { host, origin } = headers;
  if (typeof host === 'string' && !route.isProbe) {
    const name = hostNameOf(host);
    if (!ADDRESS.test(name) && !names.has(name)) {
      const advice = `use its IP address, or start the node with --http-advertise ${name}:PORT`;
      throw new HttpError(421, 'FORBIDDEN', `the host name ${name} is not allowed for this node: ${advice}`);
    }
  }
  if (route.method === 'GET' && !route.isWrite) return;
  const site = headers['sec-fetch-site'];
  // Over plain HTTP to a remote host, browsers send neither header for links and images, so the source of the request
  // is unknown.
  const isUnattributed =
    route.method === 'GET' && site === undefined && /^Mozilla\//.test(String(headers['user-agent']));
  const isCrossSite = site === 'cross-site' || site === 'same-site' || isUnattributed;
  if (isCrossSite || (typeof origin === 'string' && !isOriginOf(origin, host)))
    throw new HttpError(403, 'FORBIDDEN', 'cross-site requests are not allowed to write');
}

function isOriginOf(origin: string, host: unknown): boolean {
  return (
    typeof host === 'string' && /^https?:\/\/(.*)$/.exec(origin.toLowerCase())?.[1] === host.toLowerCase()
  );
}
