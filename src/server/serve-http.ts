/**
 * The HTTP port of a node. It opens before the node starts and closes after it stops, so that probes always get a
 * response.
 */
import type { HttpHost } from '../gateway/http/context.ts';
import { HttpGateway } from '../gateway/http/gateway.ts';
import type { OptionKey, ServerOptions } from '../options/table.ts';
import { consoleFilesIn } from '../os/console-folder.ts';
import { listenHttp } from '../os/node-http.ts';
import type { TlsAcceptor } from '../os/tls/acceptor.ts';
import type { Log } from '../ports/log.ts';
import { splitAddress, withReachedHost } from '../ports/network.ts';

export interface HttpSettings
  extends Pick<ServerOptions, 'listen' | 'advertise' | Extract<OptionKey, `http${string}`>> {
  /** The folder with the built files of the web console. */
  readonly consoleFolder?: string;
}

export interface HttpPort {
  /** The address as configured. For port 0, the bound address. */
  readonly address: string;
  /** Reports the node as stopping, and rejects further data requests. */
  beginStop(): void;
  close(): Promise<void>;
}

/** The HTTP address to advertise to the other members; empty without HTTP. */
export function httpAddressOf({ listen, advertise, http, httpAdvertise }: HttpSettings): string {
  if (http === '' || httpAdvertise[0] !== undefined) return http === '' ? '' : httpAdvertise[0]!;
  return withReachedHost(http, advertise || listen);
}

/**
 * @param host the node, once it has opened its storage.
 * @param clientsReleased defined while the node holds back clients.
 * @throws KvError `CONNECT_FAILED` when the address is in use or not local.
 */
export async function serveHttp(
  { listen, advertise, http, httpAdvertise, httpKeepAlive, consoleFolder }: HttpSettings,
  log: Log,
  host: () => HttpHost | undefined,
  clientsReleased: () => Promise<void> | undefined = () => undefined,
  tls?: TlsAcceptor,
): Promise<HttpPort | undefined> {
  if (http === '') return undefined;
  const gateway = new HttpGateway({
    host,
    clientsReleased,
    log,
    consoleFiles: consoleFolder === undefined ? undefined : consoleFilesIn(consoleFolder),
    addresses: [listen, ...(advertise === '' ? [] : [advertise]), http, ...httpAdvertise],
  });
  const listener = await listenHttp(http, gateway, { keepAliveTimeoutMs: httpKeepAlive * 1000 }, tls);
  log.info(tls === undefined ? 'serving HTTP' : 'serving HTTPS', { address: listener.address });
  return {
    address: splitAddress(http).port === 0 ? listener.address : http,
    beginStop: () => {
      gateway.isStopping = true;
    },
    close: () => listener.close(),
  };
}
