/**
 * Tells the peers how many subscribers this node has for each channel and pattern: everything when a link comes up, and
 * the changes once per turn. A peer forgets the counts when the link goes down, so nothing is ever retried.
 */
import { ACKNOWLEDGE_TIMEOUT_MS, isResponding, type Link, type LinkPorts } from './link.js';
import { INTEREST, type Interest } from './rpcs.js';
import { byKind, TOPIC_KINDS, type TopicKind, type TopicTable } from './topics.js';

/** With the longest names, a frame has about 4 MiB. */
const TOPICS_PER_FRAME = 4096;

export class Announcer {
  readonly #local: TopicTable<{ readonly size: number }>;
  readonly #links: () => Iterable<Link>;
  readonly #ports: LinkPorts;
  readonly #changed = byKind(() => new Set<string>());
  /** Defined while this turn has changes. */
  #acknowledged: Promise<unknown> | undefined;

  constructor(local: TopicTable<{ readonly size: number }>, links: () => Iterable<Link>, ports: LinkPorts) {
    this.#local = local;
    this.#links = links;
    this.#ports = ports;
  }

  /** Resolves when every responding peer has the topic's new count, or has timed out. It never rejects. */
  onChange(kind: TopicKind, name: string): Promise<unknown> {
    this.#changed[kind].add(name);
    this.#acknowledged ??= new Promise((resolve) =>
      this.#ports.flusher.beforeFlush(() => resolve(this.#sendChanges())),
    );
    return this.#acknowledged;
  }

  /** Resolves like {@link onChange}. */
  onLinkUp(link: Link): Promise<unknown> {
    return this.#send(
      [link],
      this.#interestsIn((kind) => this.#local.of(kind).keys()),
    );
  }

  #sendChanges(): Promise<unknown> {
    const interests = this.#interestsIn((kind) => this.#changed[kind]);
    for (const kind of TOPIC_KINDS) this.#changed[kind].clear();
    this.#acknowledged = undefined;
    return this.#send(
      [...this.#links()].filter(({ isUp }) => isUp),
      interests,
    );
  }

  #interestsIn(namesOf: (kind: TopicKind) => Iterable<string>): Interest[] {
    return TOPIC_KINDS.flatMap((kind) =>
      Array.from(namesOf(kind), (name) => ({ kind, name, count: this.#local.of(kind).get(name)?.size ?? 0 })),
    );
  }

  /** A silent peer is sent the counts too, because its link may recover without reconnecting. */
  #send(links: readonly Link[], interests: readonly Interest[]): Promise<unknown> {
    const awaited: Promise<unknown>[] = [];
    for (let at = 0; at < interests.length; at += TOPICS_PER_FRAME) {
      const topics = interests.slice(at, at + TOPICS_PER_FRAME);
      for (const link of links) {
        const done = link.call(INTEREST, { topics }, ACKNOWLEDGE_TIMEOUT_MS).catch(() => undefined);
        if (isResponding(link, this.#ports.clock)) awaited.push(done);
      }
    }
    return Promise.all(awaited);
  }
}
