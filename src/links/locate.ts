/** Asks the node at an address who it is, and where the members that it is connected to run. Uses RING. */
import { addressProblem, type ClusterConfig, parseConfig } from '../membership/config/cluster-config.js';
import type { Address } from '../ports/network.js';
import { arrayField, type Body, mapField, stringField } from '../wire/body.js';
import { RING } from '../wire/message-type.js';
import { type OneShotPorts, requestOnce } from './request-once.js';

/** One node's reply. */
export interface Sighting {
  readonly name: string;
  /** The id of its process; undefined for an older version. */
  readonly run: string | undefined;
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
  const [config, name] = [parseConfig(ring), stringField(ring, 'self')];
  if (config === undefined || name === undefined) return undefined;
  const running = new Map<string, Address>();
  for (const item of arrayField(ring, 'running') ?? []) {
    const entry = mapField({ item }, 'item') ?? {};
    const address = stringField(entry, 'address') ?? '';
    if (addressProblem(address) === undefined) running.set(stringField(entry, 'name') ?? '', address);
  }
  return { name, run: stringField(ring, 'run'), config, running };
}
