/** Converts the URLs among the arguments of `connect` into plain addresses and options. */
import { definite } from '../../base/errors.ts';
import { checkNames } from './option-names.ts';
import type { ConnectOptions } from './options.ts';
import { type ClusterUrl, isUrlLike, parseUrl } from './url.ts';

export interface Target {
  readonly addresses: string | readonly string[];
  readonly options: ConnectOptions;
}

/** An option takes precedence over a URL, but cannot turn TLS off. @throws KvError `BAD_REQUEST` */
export function resolveTarget(addresses: string | readonly string[], options: ConnectOptions = {}): Target {
  // Checked here, because `checkNames` would quote the value, which may be a misplaced password.
  if (typeof options !== 'object' || options === null)
    throw definite('BAD_REQUEST', 'options must be an object such as { password: … }');
  checkNames(options, 'connect');
  const entries: readonly string[] = Array.isArray(addresses) ? addresses : [addresses];
  const urls = entries.map((entry) => (isUrlLike(String(entry)) ? parseUrl(String(entry)) : undefined));
  const url = urls.find((each) => each !== undefined);
  if (url === undefined) return { addresses, options };
  if (urls.some((other) => other !== undefined && !haveSameAccess(url, other)))
    throw definite('BAD_REQUEST', 'all URLs must have the same scheme, user and password');
  if (urls.some((other) => other !== undefined && other.db !== url.db))
    throw definite('BAD_REQUEST', 'all URLs must name the same database');
  if (url.isTls && options.tls === false)
    throw definite('BAD_REQUEST', 'a quorals:// URL requires TLS; remove tls: false, or use quoral://');
  return {
    addresses: entries.flatMap((entry, i) => urls[i]?.addresses ?? entry),
    options: {
      ...options,
      username: options.username ?? url.username,
      password: options.password ?? url.password,
      tls: options.tls ?? url.isTls,
      ...(url.db === undefined ? {} : { db: options.db ?? url.db }),
    },
  };
}

function haveSameAccess(a: ClusterUrl, b: ClusterUrl): boolean {
  return a.isTls === b.isTls && a.username === b.username && a.password?.join() === b.password?.join();
}
