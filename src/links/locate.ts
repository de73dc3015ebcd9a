/** Asks the node at an address who it is, and where the members that it is connected to run. Uses RING. */
import { addressProblem, type ClusterConfig, parseConfig } from '../membership/config/cluster-config.ts';
import type { Address } from '../ports/network.ts';
import type { Body } from '../wire/body.ts';
import { RING } from '../wire/message-type.ts';
import { LOCATE_RPC } from '../wire/requests/admin.ts';
import { parse } from '../wire/schema.ts';
import { type OneShotPorts, requestOnce } from './request-once.ts';

/** One node's reply. */
export interface Sighting {
  readonly name: string;
  /** The id of its process. */
  readonly run: string;
  readonly config: ClusterConfig;
  /** The addresses of the node itself and of its live peers, by name. They may differ from those in `config`. */
  readonly running: ReadonlyMap<string, Address>;
}

const TIMEOUT_MS = 2000;

export class Locator {
  readonly #ports: OneShotPorts;
  readonly #cancels = new Set<() => void>();

  constructor(ports: OneShotPorts) {
    this.#ports = ports;
  }

  /** Resolves with undefined if no member of any cluster replies in time. */
  async ask(address: Address): Promise<Sighting | undefined> {
    let cancel = (): void => {};
    const request = requestOnce(this.#ports, { address, type: RING, body: {} }, TIMEOUT_MS, (given) => {
      cancel = given;
    });
    this.#cancels.add(cancel);
    const ring = await request.catch(() => ({}));
    this.#cancels.delete(cancel);
    return parseSighting(ring);
  }

  /** Ends the requests in flight. */
  cancel(): void {
    for (const cancel of this.#cancels) cancel();
  }
}

/** Undefined unless `ring` is a valid reply to RING. */
export function parseSighting(ring: Body): Sighting | undefined {
  const [config, reply] = [parseConfig(ring), parse(LOCATE_RPC.reply, ring)];
  if (config === undefined || reply === undefined) return undefined;
  const running = reply.running.filter(({ address }) => addressProblem(address) === undefined);
  return {
    name: reply.self,
    run: reply.run,
    config,
    running: new Map(running.map(({ name, address }) => [name, address])),
  };
}
