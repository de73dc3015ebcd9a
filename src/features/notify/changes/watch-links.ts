/** Connects both sides of the watch protocol to the peer links (`src/docs/notify.md`). */

import type { PeerLink } from '../../../links/peer-link.ts';
import type { BackgroundTask } from '../../../service/background-task.ts';
import type { StoreParts } from '../../../service/cluster/parts.ts';
import { callLocally } from '../../../wire/peer-rpc.ts';
import type { WatchMember } from './channel.ts';
import { Notifier } from './notifier.ts';
import { Subscriptions } from './subscriptions.ts';

/** Several times the tick at which a replica answers an idle poll. */
const TIMEOUT_MS = 3000;

export type WatchLinksParts = StoreParts<
  'clock' | 'committer' | 'coordinator' | 'hasher' | 'peers' | 'replica' | 'self' | 'state'
>;

export class WatchLinks implements BackgroundTask {
  readonly notifier: Notifier;
  readonly subscriptions: Subscriptions;
  /** The connected peers. A new connection is a new object. */
  readonly peers: () => WatchMember[];
  readonly #connections = new WeakMap<PeerLink, WatchMember>();

  constructor(parts: WatchLinksParts, queueBytesMax: number | undefined) {
    const { clock, committer, coordinator, hasher, peers, replica, state } = parts;
    const { name } = parts.self;
    const notifier = new Notifier({ clock, committer, replica, epoch: () => state.epoch, queueBytesMax });
    const self: WatchMember = {
      name,
      isLive: true,
      replyTimes: parts.self.replyTimes,
      call: (rpc, request) => callLocally(notifier.handlers, name, rpc, request),
    };
    this.notifier = notifier;
    this.peers = () => [...peers.links()].flatMap((link) => this.#connections.get(link) ?? []);
    this.subscriptions = new Subscriptions({
      clock,
      stragglers: coordinator.stragglers,
      hasher,
      placement: () => coordinator.placement,
      members: () => [self, ...this.peers()],
    });
  }

  onTick(nowMs: number): void {
    this.notifier.onTick(nowMs);
    this.subscriptions.onTick();
  }

  onClusterChange(): void {
    this.subscriptions.onClusterChange();
  }

  onLinkUp(link: PeerLink): void {
    this.#connections.set(link, {
      name: link.name,
      replyTimes: link.replyTimes,
      get isLive() {
        return link.isLive;
      },
      call: (rpc, request) => link.call(rpc, request, TIMEOUT_MS),
    });
    this.subscriptions.onClusterChange();
  }

  onLinkDown(link: PeerLink): void {
    this.#connections.delete(link);
    this.notifier.drop(link.name);
    this.subscriptions.onClusterChange();
  }

  stop(): void {
    this.subscriptions.stop();
  }
}
