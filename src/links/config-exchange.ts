/**
 * Spreads the cluster configuration: when two nodes find that their epochs differ, the older side receives the newer
 * configuration.
 */
import type { Admission } from '../membership/changes/admission.ts';
import type { ClusterState } from '../membership/cluster-state.ts';
import { CONFIG_PULL, CONFIG_PUSH } from '../membership/rpcs.ts';
import { messageOrCrash } from '../ports/fatal-assertion.ts';
import type { Log } from '../ports/log.ts';
import { RING } from '../wire/message-type.ts';
import { readRequest } from '../wire/peer-rpc.ts';
import type { PeerLink } from './peer-link.ts';
import { type OneShotPorts, requestOnce } from './request-once.ts';

export interface ConfigExchangeOptions {
  readonly state: ClusterState;
  readonly admission: Admission;
  readonly log: Log;
  readonly ports: OneShotPorts;
}

const TIMEOUT_MS = 3000;

export class ConfigExchange {
  readonly #options: ConfigExchangeOptions;
  /** Peers with an exchange in flight. */
  readonly #peers = new Set<string>();

  constructor(options: ConfigExchangeOptions) {
    this.#options = options;
  }

  /** A peer has sent its epoch: pulls a newer configuration from it, or pushes ours. */
  onPeerEpoch(link: PeerLink, epoch: number): void {
    const { state } = this.#options;
    if (epoch > state.epoch) this.#run(link.name, () => this.#pull(link));
    else if (epoch < state.epoch) this.#run(link.name, () => this.#push(link));
  }

  /** A peer disagrees about the owners of a slot. One side has a stale configuration, but it is not known which. */
  onOwnersMismatch(link: PeerLink): void {
    this.#run(link.name, async () => {
      // The response to the push contains the peer's epoch, which shows whether to pull.
      if ((await this.#push(link)) > this.#options.state.epoch) await this.#pull(link);
    });
  }

  /**
   * A peer has rejected this node as a non-member. Its configuration shows whether this node was removed while it was
   * down.
   */
  onNotAMember(link: PeerLink): void {
    this.#run(link.name, () => this.#fetchFrom(link.address, link.name));
  }

  /** The node at this address has announced a newer configuration. */
  onNewerConfig(address: string, name: string): void {
    this.#run(address, () => this.#fetchFrom(address, name));
  }

  /** Uses RING, which a node also serves to non-members. */
  async #fetchFrom(address: string, name: string): Promise<void> {
    const { admission, ports } = this.#options;
    const config = await requestOnce(ports, { address, name, type: RING, body: {} }, TIMEOUT_MS);
    await admission.onConfig(readRequest(CONFIG_PUSH, { config }));
  }

  /** @param peer a name or an address. */
  #run(peer: string, exchange: () => Promise<unknown>): void {
    if (this.#peers.has(peer)) return;
    this.#peers.add(peer);
    exchange()
      .catch((error) =>
        this.#options.log.debug('configuration exchange failed', {
          peer,
          error: messageOrCrash(this.#options.ports.clock, error),
        }),
      )
      .finally(() => this.#peers.delete(peer));
  }

  async #pull(link: PeerLink): Promise<void> {
    await this.#options.admission.onConfig(await link.call(CONFIG_PULL, {}, TIMEOUT_MS));
  }

  /** @returns the peer's epoch after the push. */
  async #push(link: PeerLink): Promise<number> {
    const response = await link.call(CONFIG_PUSH, { config: this.#options.state.config }, TIMEOUT_MS);
    return response.epoch;
  }
}
