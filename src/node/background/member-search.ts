/**
 * Finds the other members after this node has restarted at a new address, because they may have moved too. While a link
 * is down, the node asks its seeds and the members' addresses who runs there, and whom that node is connected to. A
 * reply only tells the link where to dial; the handshake checks the member as always.
 *
 * A node that kept its address never searches: the members that moved find it.
 */
import { Locator } from '../../links/locate.ts';
import { memberNamed } from '../../membership/config/cluster-config.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { Address } from '../../ports/network.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { NodeParts } from '../node-parts.ts';

export interface MemberSearchOptions extends Pick<NodeParts, 'clock' | 'state' | 'peers' | 'links'> {
  readonly log: Log;
  readonly seeds: readonly Address[];
  readonly address: () => Address;
}

/** The pause between rounds grows by a step while no link comes up, because a member may be down for days. */
const PAUSE_STEP_MS = 100;
const PAUSE_MS_MAX = 5000;

export class MemberSearch implements BackgroundTask {
  readonly #options: MemberSearchOptions;
  readonly #locator: Locator;
  readonly #asking = new Map<Address, Promise<void>>();
  /** The addresses that have been reported as belonging to another cluster. */
  readonly #foreign = new Set<Address>();
  #hasMoved = false;
  #pauseMs = 0;
  #nextMs = 0;

  constructor(options: MemberSearchOptions) {
    this.#options = options;
    this.#locator = new Locator(options.links);
  }

  start(): void {
    this.onTick(this.#options.clock.monotonicMs());
  }

  onTick(nowMs: number): void {
    this.#hasMoved ||= this.#options.links.hasAddressChanged();
    if (!this.#hasMoved || nowMs < this.#nextMs) return;
    const addresses = this.#candidates();
    if (addresses.length === 0) return;
    this.#nextMs = nowMs + this.#pauseMs;
    this.#pauseMs = Math.min(this.#pauseMs + PAUSE_STEP_MS, PAUSE_MS_MAX);
    for (const address of addresses) {
      if (this.#asking.has(address)) continue;
      const asked = this.#ask(address)
        .catch((error) =>
          this.#options.log.debug('search failed', {
            address,
            error: messageOrCrash(this.#options.clock, error),
          }),
        )
        .finally(() => this.#asking.delete(address));
      this.#asking.set(address, asked);
    }
  }

  onLinkUp(): void {
    this.#pauseMs = 0;
    this.#nextMs = 0;
  }

  async stop(): Promise<void> {
    this.#locator.cancel();
    await Promise.all(this.#asking.values());
  }

  /** Empty while every link is up. */
  #candidates(): Address[] {
    const { state, peers, seeds, address } = this.#options;
    const links = [...peers.links()];
    if (links.every((link) => link.isUp || link.isClosed)) return [];
    const configured = state.config!.members.map((member) => member.address);
    const all = new Set([...seeds, ...configured, ...links.map((link) => link.address)]);
    return [...all].filter((each) => each !== address());
  }

  async #ask(address: Address): Promise<void> {
    const { state, peers, log } = this.#options;
    const sighting = await this.#locator.ask(address);
    if (sighting === undefined) return;
    const { config, running } = sighting;
    if (config.clusterId !== state.config?.clusterId) {
      if (!this.#foreign.has(address)) log.warn('ignoring a node of another cluster', { address });
      this.#foreign.add(address);
      return;
    }
    await state.adopt(config);
    for (const [name, at] of running) {
      const link = peers.get(name);
      if (link?.member.identity === memberNamed(config, name)?.identity) link?.dialAt(at);
    }
  }
}
