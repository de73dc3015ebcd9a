/**
 * Finds out which messages of its peers this node has missed. `src/docs/notify.md` explains each rule.
 *
 * A peer sends its position with its messages. This node has all that its subscribers were owed up to there, unless the connection has broken
 * since, or a subscription was confirmed before the peer knew of it. In both cases it asks the peer for the channels after that position.
 */
import { majority } from '../../../membership/config/cluster-config.ts';
import { HEARTBEAT_INTERVAL_MS, SILENCE_SUSPECT_MS } from '../../../membership/heartbeat.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Link } from './link.ts';
import type { Missed } from './missed-topics.ts';
import { MISSED } from './rpcs.ts';
import type { Position } from './topic-log.ts';

/** Much longer than a silent link lasts. Without a reply, every channel counts as missed. */
const QUESTION_TIMEOUT_MS = 30_000;
/** A peer that may be running cannot say what it has published. After this long without a link, every channel counts as missed. */
const UNREACHED_MS_MAX = 3000;

export interface LossDetectorOptions<Topic> {
  readonly clock: Clock;
  readonly links: () => Iterable<Link>;
  /** Whether the failure detector, which also hears from the other members, considers the member alive. */
  readonly isAlive: (member: string) => boolean;
  /** This node's channels and patterns. */
  readonly topics: () => Set<Topic>;
  /** @param among the topics that the loss can concern. */
  readonly onMissed: (missed: Missed, among: ReadonlySet<Topic>) => void;
}

interface Peer<Topic> {
  /** It stays while a question is open, so that the next connection can ask again if this one breaks. */
  complete?: Position | undefined;
  latest?: Position | undefined;
  /** Set while a question is open, to the topics of the next one. */
  waiting?: Set<Topic> | undefined;
  /** Set from the end of a connection until the next. The time is counted in ticks, so that a local stall adds little. */
  outage?: { readonly wasSilent: boolean; unreachedMs: number } | undefined;
}

export class LossDetector<Topic> {
  readonly #options: LossDetectorOptions<Topic>;
  /** By name, because a new address replaces the link. */
  readonly #peers = new Map<string, Peer<Topic>>();

  constructor(options: LossDetectorOptions<Topic>) {
    this.#options = options;
  }

  onPosition(link: Link, position: Position): void {
    const peer = this.#peerOf(link);
    peer.latest = position;
    if (peer.waiting === undefined) peer.complete = position;
  }

  onLinkUp(link: Link): void {
    const peer = { complete: this.#peers.get(link.name)?.complete };
    this.#peers.set(link.name, peer);
    void this.#ask(link, peer, this.#options.topics(), true);
  }

  onLinkDown(link: Link): void {
    if (link.isClosed) return;
    const wasSilent = this.#options.clock.monotonicMs() - link.heardAtMs >= SILENCE_SUSPECT_MS;
    this.#peerOf(link).outage = { wasSilent, unreachedMs: 0 };
  }

  /** Subscriptions to these topics are confirmed, although the peer may not know of them yet. */
  onUnacknowledged(link: Link, topics: readonly Topic[]): void {
    if (!link.isUp) return;
    const peer = this.#peerOf(link);
    if (peer.waiting === undefined) void this.#ask(link, peer, new Set(topics), false);
    else for (const topic of topics) peer.waiting.add(topic);
  }

  /** A peer that has died closes its connection, or is silent to all members. Neither is a reason to disconnect a subscriber. */
  onTick(): void {
    const { isAlive, topics, onMissed } = this.#options;
    const links = [...this.#options.links()];
    const isCutOff = links.filter(({ isUp }) => isUp).length + 1 < majority(links.length + 1);
    for (const { name } of links) {
      const outage = this.#peers.get(name)?.outage;
      if (outage === undefined) continue;
      const mayBeRunning = isAlive(name) || (isCutOff && outage.wasSilent);
      outage.unreachedMs = mayBeRunning ? outage.unreachedMs + HEARTBEAT_INTERVAL_MS : 0;
      if (outage.unreachedMs < UNREACHED_MS_MAX) continue;
      // A subscriber that reconnects to this node misses the peer's messages too.
      outage.unreachedMs = 0;
      onMissed('all', topics());
    }
  }

  onClusterChange(): void {
    const names = new Set(Array.from(this.#options.links(), ({ name }) => name));
    for (const name of this.#peers.keys()) if (!names.has(name)) this.#peers.delete(name);
  }

  async #ask(link: Link, peer: Peer<Topic>, topics: Set<Topic>, isReconnect: boolean): Promise<void> {
    if (topics.size === 0) return;
    const { generation } = link;
    const waiting = new Set<Topic>();
    peer.waiting = waiting;
    const question = { since: peer.complete, isReconnect };
    const reply = await link.call(MISSED, question, QUESTION_TIMEOUT_MS).catch(() => undefined);
    if (link.generation !== generation || link.isClosed) return;
    this.#options.onMissed(reply?.missed ?? 'all', topics);
    if (waiting.size > 0) return this.#ask(link, peer, waiting, false);
    peer.waiting = undefined;
    peer.complete = peer.latest ?? peer.complete;
  }

  #peerOf({ name }: Link): Peer<Topic> {
    return this.#peers.getOrInsert(name, {});
  }
}
