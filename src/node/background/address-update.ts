/**
 * Keeps the configured address of this node's identity with the right process. After a restart at a different address
 * the node records the new one, unless another process with its identity runs at the configured one. Then it gives way.
 */
import { Locator, type Sighting } from '../../links/locate.ts';
import { memberNamed } from '../../membership/config/cluster-config.ts';
import { relocate } from '../../membership/config/config-changes.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { BackgroundTask } from '../../service/background-task.ts';
import type { NodeParts } from '../node-parts.ts';

export interface AddressUpdateOptions
  extends Pick<NodeParts, 'clock' | 'state' | 'agreement' | 'peers' | 'links' | 'history'> {
  readonly log: Log;
  readonly address: () => string;
  /** The node advertises an address that it has not bound, so a copy may advertise the same one. */
  readonly isIndirect: boolean;
  /** Another process with this node's identity runs at this address, and has precedence. */
  readonly onDuplicate: (address: string) => void;
}

/** How long peers must report another process. Their link to one that has died stops being live much sooner. */
const REPORTED_MS = 10_000;

export class AddressUpdate implements BackgroundTask {
  readonly #options: AddressUpdateOptions;
  readonly #locator: Locator;
  #updating: Promise<void> | undefined;
  /** A link has gone down, perhaps because a process that advertises the same address took it over. */
  #mustCheck = false;
  /** Since when peers have reported, without a break, that they are connected to another process. */
  #reportedSinceMs: number | undefined;
  /** When a peer first replied without having a link with this process. A link that cannot come up must not block the move for good. */
  #unlinkedSinceMs: number | undefined;
  #hasEnded = false;

  constructor(options: AddressUpdateOptions) {
    this.#options = options;
    this.#locator = new Locator(options.links);
  }

  onTick(): void {
    const { state, address } = this.#options;
    const known = state.me;
    if (this.#hasEnded || this.#updating !== undefined || known?.identity !== state.identity.id) return;
    if (known.address === address() && !this.#mustCheck) return;
    this.#mustCheck = false;
    this.#updating = this.#update(known.address).finally(() => {
      this.#updating = undefined;
    });
  }

  onLinkDown(): void {
    this.#mustCheck = this.#options.isIndirect;
  }

  async stop(): Promise<void> {
    this.#hasEnded = true;
    this.#locator.cancel();
    await this.#updating;
  }

  async #update(configured: string): Promise<void> {
    const { clock, address, onDuplicate } = this.#options;
    const hasMoved = configured !== address();
    const startMs = clock.monotonicMs();
    const [holder, claims] = await Promise.all([
      this.#locator.ask(configured),
      hasMoved ? this.#claims() : [],
    ]);
    if (this.#hasEnded) return;
    const rivals = claims.filter((claim) => claim !== undefined && claim !== address());
    // Of two copies that have both moved, the one with the lower address stays.
    const winner = rivals.find((rival) => rival === configured || rival! < address());
    this.#reportedSinceMs = winner === undefined ? undefined : (this.#reportedSinceMs ?? clock.monotonicMs());
    if (claims.length > 0) this.#unlinkedSinceMs ??= clock.monotonicMs();
    const awaitsLinks = claims.length > 0 && startMs - this.#unlinkedSinceMs! < REPORTED_MS;
    const isDuplicate = this.#isDuplicate(holder);
    if (isDuplicate || startMs - (this.#reportedSinceMs ?? startMs) >= REPORTED_MS) {
      this.#hasEnded = true;
      onDuplicate(isDuplicate ? configured : winner!);
    } else if (hasMoved && rivals.length === 0 && !awaitsLinks) await this.#relocate(configured);
  }

  /** The old address may also lead to this very process. */
  #isDuplicate(holder: Sighting | undefined): boolean {
    const { state, history } = this.#options;
    return this.#knowsThisNode(holder) && holder.name === state.identity.name && holder.run !== history.run;
  }

  /**
   * For each peer that replies but has no link with this process, the address of its link with this identity, if it has one. A copy votes
   * as the same acceptor, so two copies that proposed with different peers would each have a majority.
   */
  async #claims(): Promise<(string | undefined)[]> {
    const { state, peers } = this.#options;
    const claims = [...peers.links()].map(async (link) => {
      if (link.isUp) return [];
      const peer = await this.#locator.ask(link.address);
      if (!this.#knowsThisNode(peer) || peers.get(peer.name)?.isUp !== false) return [];
      return [peer.running.get(state.identity.name)];
    });
    return (await Promise.all(claims)).flat();
  }

  #knowsThisNode(sighting: Sighting | undefined): sighting is Sighting {
    const { config, identity } = this.#options.state;
    if (sighting === undefined || sighting.config.clusterId !== config?.clusterId) return false;
    return memberNamed(sighting.config, identity.name)?.identity === identity.id;
  }

  async #relocate(before: string): Promise<void> {
    const { state, agreement, log, address } = this.#options;
    const { name, id } = state.identity;
    const moved = { name, identity: id, address: address() };
    try {
      // Only `before` was checked. If another process has recorded its address meanwhile, the next tick checks that one.
      const chosen = await agreement.change((config) =>
        memberNamed(config, name)?.address === before ? relocate(config, moved) : config,
      );
      if (memberNamed(chosen, name)?.address === moved.address)
        log.info('updated the address in the cluster configuration', { before, address: moved.address });
    } catch (error) {
      log.debug('could not update the address; will retry', {
        error: messageOrCrash(this.#options.clock, error),
      });
    }
  }
}
