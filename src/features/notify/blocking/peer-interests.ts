/** Tells the peers for which keys this node has waiters, and keeps what they tell. Both hold for one connection. */

import { definite } from '../../../base/errors.ts';
import { type AnnouncedLink, Announcements } from '../../../links/announcements.ts';
import type { Clock } from '../../../ports/clock.ts';
import { NO_INTEREST } from '../../../service/waiter-barriers.ts';
import { handle, type RequestOf } from '../../../wire/peer-rpc.ts';
import type { WatchMember } from '../changes/channel.ts';
import { TAGS_PER_MESSAGE, WAITED_KEYS } from './rpcs.ts';
import type { WaitedKeys } from './waited-keys.ts';

const TIMEOUT_MS = 3000;

type Message = RequestOf<typeof WAITED_KEYS>;

export interface PeerInterestsParts {
  readonly clock: Clock;
  /** The connected peers. A new connection is a new object. */
  readonly peers: () => readonly WatchMember[];
  readonly links: () => Iterable<AnnouncedLink>;
}

export class PeerInterests {
  readonly handler = handle(WAITED_KEYS, (request, { name }) => this.#onWaitedKeys(name, request));
  /** Each peer's interest, by tag. */
  readonly byPeer = new Map<WatchMember, Map<number, number>>();
  /** The number of interested peers by tag, so that any other key costs one lookup. */
  readonly peerCounts = new Map<number, number>();
  readonly #parts: PeerInterestsParts;
  readonly #own: WaitedKeys;
  readonly #changed = new Set<number>();
  readonly #announcements = new Announcements<Message>({
    rpc: WAITED_KEYS,
    timeoutMs: TIMEOUT_MS,
    whole: (missed, { isLive }) =>
      isLive && (missed.length > 0 || this.#own.byTag.size > 0)
        ? this.#messagesOf([...this.#own.byTag.keys()], true)
        : undefined,
  });
  #hasAnnounced = false;

  constructor(parts: PeerInterestsParts, own: WaitedKeys) {
    this.#parts = parts;
    this.#own = own;
  }

  /** The changes of one turn share a message. */
  onOwnChange(tag: number): void {
    if (this.#changed.size === 0) this.#parts.clock.defer(() => this.#announce());
    this.#changed.add(tag);
    this.#hasAnnounced = true;
  }

  /** Catches up with lost and new connections, and with failed messages. */
  onTick(): void {
    if (this.#hasAnnounced) this.#announce();
    if (this.byPeer.size === 0) return;
    const peers = this.#parts.peers();
    for (const peer of this.byPeer.keys()) if (!peers.includes(peer)) this.#forget(peer);
  }

  #announce(): void {
    const changes = this.#messagesOf([...this.#changed], false);
    this.#changed.clear();
    for (const link of this.#parts.links()) void this.#announcements.inform(link, changes);
  }

  #messagesOf(tags: readonly number[], isAll: boolean): Message[] {
    const messages: Message[] = [];
    for (let at = 0; at < tags.length || (isAll && at === 0); at += TAGS_PER_MESSAGE) {
      const keys = tags
        .slice(at, at + TAGS_PER_MESSAGE)
        .map((tag) => [tag, this.#own.announcedInterestIn(tag)] as const);
      messages.push({ isFirst: isAll && at === 0, keys });
    }
    return messages;
  }

  #onWaitedKeys(name: string, { isFirst, keys }: Message) {
    const peer = this.#parts.peers().find((each) => each.name === name);
    if (peer === undefined) throw definite('BUSY', 'the link is not up yet');
    if (isFirst === true) this.#forget(peer);
    const interests = this.byPeer.get(peer) ?? new Map<number, number>();
    for (const [tag, interest] of keys) {
      if (interests.delete(tag)) this.#count(tag, -1);
      if (interest === NO_INTEREST) continue;
      interests.set(tag, interest);
      this.#count(tag, 1);
    }
    if (interests.size > 0) this.byPeer.set(peer, interests);
    else this.byPeer.delete(peer);
    return {};
  }

  #forget(peer: WatchMember): void {
    for (const tag of this.byPeer.get(peer)?.keys() ?? []) this.#count(tag, -1);
    this.byPeer.delete(peer);
  }

  #count(tag: number, change: number): void {
    const count = (this.peerCounts.get(tag) ?? 0) + change;
    if (count > 0) this.peerCounts.set(tag, count);
    else this.peerCounts.delete(tag);
  }
}
