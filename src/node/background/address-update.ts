/**
 * Keeps the configured address of this node's identity with the right process. After a restart at a different address
 * the node records the new one, unless another process with its identity runs at the configured one. Then it gives way.
 */
import { messageOf } from '../../base/errors.js';
import { Locator, type Sighting } from '../../links/locate.js';
import { memberNamed } from '../../membership/config/cluster-config.js';
import { relocate } from '../../membership/config/config-changes.js';
import type { Log } from '../../ports/log.js';
import type { NodeParts } from '../node-parts.js';
import type { BackgroundTask } from './background-task.js';

export interface AddressUpdateOptions
  extends Pick<NodeParts, 'clock' | 'state' | 'agreement' | 'peers' | 'links' | 'history'> {
  readonly log: Log;
  readonly address: () => string;
  /** The node advertises an address that it has not bound, so a copy may advertise the same one. */
  readonly isIndirect: boolean;
  /** Another process with this node's identity runs at the configured address. */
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
    const [holder, isReported] = await Promise.all([
      this.#locator.ask(configured),
      hasMoved && this.#isReportedAt(configured),
    ]);
    if (this.#hasEnded) return;
    this.#reportedSinceMs = isReported ? (this.#reportedSinceMs ?? clock.monotonicMs()) : undefined;
    if (this.#isDuplicate(holder) || startMs - (this.#reportedSinceMs ?? startMs) >= REPORTED_MS) {
      this.#hasEnded = true;
      onDuplicate(configured);
    } else if (hasMoved && !isReported) await this.#relocate(configured);
  }

  /** The old address may also lead to this very process. */
  #isDuplicate(holder: Sighting | undefined): boolean {
    const { state, history } = this.#options;
    return this.#knowsThisNode(holder) && holder.name === state.identity.name && holder.run !== history.run;
  }

  /** Whether a peer that has no link with this process has one with its identity at the configured address. */
  async #isReportedAt(configured: string): Promise<boolean> {
    const { state, peers } = this.#options;
    const reports = [...peers.links()].map(async (link) => {
      if (link.isUp) return false;
      const peer = await this.#locator.ask(link.address);
      if (!this.#knowsThisNode(peer) || peers.get(peer.name)?.isUp !== false) return false;
      return peer.running.get(state.identity.name) === configured;
    });
    return (await Promise.all(reports)).includes(true);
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
      log.debug('could not update the address; will retry', { error: messageOf(error) });
    }
  }
}
