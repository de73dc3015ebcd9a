/** `kvd dev --latency`: puts each node in a zone of its own, behind a proxy that takes its usual port. */
import { splitAddress } from '../../src/ports/network.ts';
import { anyFreePort } from './ports.ts';
import { betweenServers, LinkProxy } from './proxy/link-proxy.ts';

export class DevRegions {
  readonly #proxy: LinkProxy;
  /** Reserved for nodes, which may not be listening yet. */
  readonly #ports = new Set<number>();

  constructor(roundTripMs: number) {
    this.#proxy = new LinkProxy(betweenServers(() => roundTripMs));
  }

  /** Opens the proxy at `address`. @returns the address that the node must listen on, and its further options. */
  async place(name: string, address: string): Promise<{ listen: string; options: string[] }> {
    const { host, port: proxyPort } = splitAddress(address);
    let port: number;
    do port = await anyFreePort(host);
    while (this.#ports.has(port));
    this.#ports.add(port);
    await this.#proxy.expose(name, port, proxyPort);
    return {
      listen: `${host}:${port}`,
      options: ['--advertise', address, '--zone', `region-${name.slice(1)}`],
    };
  }

  close(): void {
    this.#proxy.close();
  }
}
