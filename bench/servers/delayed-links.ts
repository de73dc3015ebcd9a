/** The same round trip between any two servers. A client that connects to a server's own address is not delayed. */
import { LinkProxy } from '../../cli/dev/proxy/link-proxy.ts';
import { type Address, splitAddress } from '../../src/ports/network.ts';

export class DelayedLinks {
  readonly roundTripMs: number;
  readonly #proxy: LinkProxy;

  constructor(roundTripMs: number) {
    this.roundTripMs = roundTripMs;
    this.#proxy = new LinkProxy(
      () => roundTripMs / 2,
      () => 'peer',
    );
  }

  /** Returns the address that the server at `address` must advertise to its peers. */
  expose(address: Address): Promise<Address> {
    return this.#proxy.expose(address, splitAddress(address).port);
  }

  stop(): void {
    this.#proxy.close();
  }
}
