/** The options for a running cluster that requires a login or TLS. They are the same as kvcli's. */
import { ACCESS_OPTIONS, type AccessFlags, resolveAccess } from '../../../cli/access.js';
import { UsageError } from '../../../cli/usage-error.js';
import { definite } from '../../../src/base/errors.js';
import { loginOf } from '../../../src/client/login.js';
import { type ClusterUrl, isUrlLike, parseUrl } from '../../../src/client/url.js';
import { TcpNetwork } from '../../../src/os/tcp-network.js';
import type { GivenOptions, OptionSpecs } from '../../harness/options.js';
import type { Shell } from '../../harness/shell.js';

const SHARED_WITH_KVCLI: OptionSpecs = Object.fromEntries(
  ACCESS_OPTIONS.map(({ name, value, help }) => [
    name,
    { group: 'access', help, ...(value !== undefined && { value: value.toUpperCase() }) },
  ]),
);

export const ACCESS_SPECS: OptionSpecs = {
  ...SHARED_WITH_KVCLI,
  tls: {
    group: 'cluster',
    help: 'use TLS; also between the nodes that it starts',
  },
};

export interface BenchAccess {
  readonly flags: AccessFlags;
  /** Set if `--nodes` is a URL. */
  readonly url: ClusterUrl | undefined;
}

/** @throws KvError `BAD_REQUEST` */
export function accessOf(given: GivenOptions): BenchAccess {
  const nodes = given.text('nodes');
  const stray = ACCESS_OPTIONS.find(({ name }) => name !== 'tls' && given.isExplicit(name));
  if (nodes === undefined && stray !== undefined)
    throw definite('BAD_REQUEST', `--${stray.name} applies only to a cluster given with --nodes`);
  const flags = {
    user: given.text('user'),
    passwordFile: given.text('password-file'),
    tls: given.isSet('tls'),
    tlsCa: given.text('tls-ca'),
    tlsCert: given.text('tls-cert'),
    tlsKey: given.text('tls-key'),
  };
  return { flags, url: nodes !== undefined && isUrlLike(nodes) ? parseUrl(nodes) : undefined };
}

/** A shell whose connections log in and use TLS as the options say. @throws KvError `BAD_REQUEST` */
export async function withAccess(shell: Shell, { flags, url }: BenchAccess): Promise<Shell> {
  const access = await resolveAccess(flags, url, process.env).catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
    throw definite('BAD_REQUEST', [error.message, error.advice].filter(Boolean).join('; '), error);
  });
  return { ...shell, network: new TcpNetwork({ tls: access.tls }), login: await loginOf(access)?.() };
}
