/** Checks the `--tls-*` options, and opens the files that they name. */
import { definite } from '../base/errors.ts';
import type { OptionKey, ServerOptions } from '../options/table.ts';
import { openFilesMax } from '../os/open-files.ts';
import { TlsFiles } from '../os/tls-files.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import { splitAddress } from '../ports/network.ts';

type TlsOptions = Pick<ServerOptions, Extract<OptionKey, `tls${string}`>>;

/** Unfinished handshakes come on top of the connection limit, so they get only a small share of the open-file limit. */
const HANDSHAKES_SHARE = 1 / 16;
const HANDSHAKES_MAX = 4096;

/**
 * Resolves with undefined for a node without TLS.
 * @param address the advertised `host:port`.
 * @throws KvError `BAD_REQUEST` for inconsistent options or a file that cannot be used.
 */
export async function openTls(
  { tlsCert: cert, tlsKey: key, tlsCa: ca, tlsClientAuth, tlsOptional }: TlsOptions,
  address: string,
  clock: Clock,
  log: Log,
): Promise<TlsFiles | undefined> {
  const paths = { cert, key, ca };
  const missing = Object.entries(paths).flatMap(([part, path]) => (path === '' ? [`--tls-${part}`] : []));
  if (missing.length === Object.keys(paths).length && !tlsClientAuth && !tlsOptional) return undefined;
  if (missing.length > 0) {
    const advice = 'kvcli tls init creates the files for a trial';
    throw definite('BAD_REQUEST', `the --tls options also need ${missing.join(', ')}; ${advice}`);
  }
  const filesMax = openFilesMax() ?? Number.POSITIVE_INFINITY;
  return TlsFiles.open({
    paths,
    host: splitAddress(address).host,
    isOptional: tlsOptional,
    clientAuth: tlsClientAuth,
    handshakesMax: Math.min(HANDSHAKES_MAX, Math.ceil(filesMax * HANDSHAKES_SHARE)),
    clock,
    log,
  });
}
