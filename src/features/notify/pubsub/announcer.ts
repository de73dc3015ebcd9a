/** Tells the peers how many subscribers this node has for each channel and pattern. The changes of one turn share a message. */

import { asKvError } from '../../../base/errors.ts';
import { type AnnouncedLink, Announcements } from '../../../links/announcements.ts';
import { byKind, TOPIC_KINDS, type TopicKind } from '../../../service/channels.ts';
import type { RequestOf } from '../../../wire/peer-rpc.ts';
import { ACKNOWLEDGE_TIMEOUT_MS, informAll, isResponding, type Link, type LinkPorts } from './link.ts';
import type { Topic } from './local-subscribers.ts';
import { INTEREST } from './rpcs.ts';
import type { TopicTable } from './topic-table.ts';

/** With the longest names, a frame has about 4 MiB. */
const TOPICS_PER_FRAME = 4096;

/**
 * These errors cause no resend: the frame is still on its way, or the connection is ending. The counts can be so large that each resend
 * would time out too.
 */
const CODES_WITHOUT_RESEND = ['TIMEOUT', 'CONNECTION_LOST', 'CONNECT_FAILED', 'CLOSED'];

type Counts = RequestOf<typeof INTEREST>;

export interface AnnouncerOptions extends LinkPorts {
  readonly links: () => Iterable<Link>;
  /** The first subscriptions to these topics are confirmed without the peer. */
  readonly onUnacknowledged: (link: Link, topics: readonly Topic[]) => void;
}

export class Announcer {
  readonly #local: TopicTable<Topic>;
  readonly #options: AnnouncerOptions;
  /** The number of calls that each peer has not acknowledged. */
  readonly #errors = new WeakMap<AnnouncedLink, number>();
  /** This turn's new topics. */
  #created: Topic[] = [];
  readonly #changed = byKind(() => new Set<string>());
  readonly #announcements = new Announcements<Counts>({
    rpc: INTEREST,
    timeoutMs: ACKNOWLEDGE_TIMEOUT_MS,
    whole: (missed) => this.#allCounts(missed),
    isFailure: (error, link) => {
      this.#errors.set(link, (this.#errors.get(link) ?? 0) + 1);
      return !CODES_WITHOUT_RESEND.includes(asKvError(error).code);
    },
  });
  /** Defined while this turn has changes. */
  #acknowledged: Promise<unknown> | undefined;

  constructor(local: TopicTable<Topic>, options: AnnouncerOptions) {
    this.#local = local;
    this.#options = options;
  }

  /** Resolves when every responding peer has the topic's new count, or has timed out. It never rejects. */
  onChange(kind: TopicKind, name: string, created?: Topic): Promise<unknown> {
    if (created !== undefined) this.#created.push(created);
    this.#changed[kind].add(name);
    this.#acknowledged ??= new Promise((resolve) =>
      this.#options.flusher.beforeFlush(() => resolve(this.#sendChanges())),
    );
    return this.#acknowledged;
  }

  /** Resolves like {@link onChange}. */
  onLinkUp(link: Link): Promise<unknown> {
    return informAll(this.#announcements, [link], { clock: this.#options.clock });
  }

  onTick(): void {
    for (const link of this.#options.links()) void this.#announcements.inform(link);
  }

  #sendChanges(): Promise<unknown> {
    const changes = this.#countsOf((kind) => this.#changed[kind]);
    for (const kind of TOPIC_KINDS) this.#changed[kind].clear();
    this.#acknowledged = undefined;
    const created = this.#created;
    this.#created = [];
    return Promise.all(Array.from(this.#options.links(), (link) => this.#inform(link, changes, created)));
  }

  async #inform(link: Link, changes: readonly Counts[], created: readonly Topic[]): Promise<void> {
    const { clock, onUnacknowledged } = this.#options;
    const errors = this.#errors.get(link);
    const ended = this.#announcements.inform(link, changes);
    const waits = isResponding(link, clock);
    if (waits) await ended;
    if (!waits || this.#errors.get(link) !== errors) onUnacknowledged(link, created);
  }

  /** Includes the removed topics of the missed messages, because a peer drops a topic only for a count of 0. */
  #allCounts(missed: readonly Counts[]): Counts[] {
    const removed = byKind(() => new Set<string>());
    for (const { kind, name } of missed.flatMap(({ topics }) => topics))
      if (!this.#local.of(kind).has(name)) removed[kind].add(name);
    return this.#countsOf((kind) => [...this.#local.of(kind).keys(), ...removed[kind]]);
  }

  #countsOf(namesOf: (kind: TopicKind) => Iterable<string>): Counts[] {
    const topics = TOPIC_KINDS.flatMap((kind) =>
      Array.from(namesOf(kind), (name) => ({ kind, name, count: this.#local.of(kind).get(name)?.size ?? 0 })),
    );
    const frames: Counts[] = [];
    for (let at = 0; at < topics.length; at += TOPICS_PER_FRAME)
      frames.push({ topics: topics.slice(at, at + TOPICS_PER_FRAME) });
    return frames;
  }
}
