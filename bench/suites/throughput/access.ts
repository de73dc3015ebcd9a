/** The options for a running cluster that requires a login or TLS. They are the same as kvcli's. */
import { ACCESS_OPTIONS, type AccessFlags, resolveAccess } from '../../../cli/access.ts';
import { UsageError } from '../../../cli/usage-error.ts';
import { type ClusterUrl, isUrlLike, parseUrl } from '../../../src/client/options/url.ts';
import { loginOf } from '../../../src/client/transport/login.ts';
import { TcpNetwork } from '../../../src/os/tcp-network.ts';
import type { Arguments } from '../../harness/options.ts';
import { optionalText, usageError } from '../../harness/options.ts';
import type { Shell } from '../../harness/shell.ts';

const LOGIN_FLAGS = ACCESS_OPTIONS.filter(({ name }) => name !== 'tls');

/** {@link accessOf} reads their values. */
export const LOGIN_OPTIONS: Record<never, never> = Object.fromEntries(
  LOGIN_FLAGS.map(({ name, value, help }) => [name, optionalText(`${name} ${value?.toUpperCase()}`, help)]),
);

export interface BenchAccess {
  readonly flags: AccessFlags;
  /** Set if `--nodes` is a URL. */
  readonly url: ClusterUrl | undefined;
}

/** @throws KvError `BAD_REQUEST` */
export function accessOf(given: Arguments): BenchAccess {
  const text = (flag: string) => given[flag]?.toString();
  const nodes = text('nodes');
  const stray = LOGIN_FLAGS.find(({ name }) => name in given);
  if (nodes === undefined && stray !== undefined)
    throw usageError(`--${stray.name} applies only to a cluster given with --nodes`);
  const flags = {
    user: text('user'),
    passwordFile: text('password-file'),
    tls: given.tls === true,
    tlsCa: text('tls-ca'),
    tlsCert: text('tls-cert'),
    tlsKey: text('tls-key'),
  };
  return { flags, url: nodes !== undefined && isUrlLike(nodes) ? parseUrl(nodes) : undefined };
}

/** A shell whose connections log in and use TLS as the options say. @throws KvError `BAD_REQUEST` */
export async function withAccess(shell: Shell, { flags, url }: BenchAccess): Promise<Shell> {
  const access = await resolveAccess(flags, url, process.env).catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
    throw usageError([error.message, error.advice].filter(Boolean).join('; '), error);
  });
  return { ...shell, network: new TcpNetwork({ tls: access.tls }), login: await loginOf(access)?.() };
}
