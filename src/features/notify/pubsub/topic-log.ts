/**
 * The channels on which this node has published lately, so that it can tell a peer what that has missed. A *position* counts the messages
 * of one run of the node. The log keeps only a channel's last position in each segment, so a busy channel takes little room.
 */

import type { Address } from '../../../service/channels.ts';
import { addressOf, bytesOfId, idOf, MISSED_BYTES_MAX, type Missed } from './missed-topics.ts';

const SEGMENT_BYTES_MAX = MISSED_BYTES_MAX / 16;
const SEGMENTS_MAX = 1024;

export interface Position {
  readonly run: string;
  readonly count: number;
}

interface Segment {
  readonly counts: Map<string, number>;
  bytes: number;
  lastCount: number;
}

export class TopicLog {
  readonly #run: string;
  /** Oldest first. */
  readonly #segments: Segment[] = [];
  #open: Segment | undefined;
  #bytes = 0;
  #count = 0;
  /** The channels up to this position are no longer known. */
  #forgottenCount = 0;

  /** @param run differs at each start of the node. */
  constructor(run: string) {
    this.#run = run;
  }

  get position(): Position {
    return { run: this.#run, count: this.#count };
  }

  add(address: Address): void {
    const segment = this.#open ?? this.#openSegment();
    const { counts } = segment;
    const { size } = counts;
    const id = idOf(address);
    segment.lastCount = ++this.#count;
    if (counts.set(id, this.#count).size === size) return;
    segment.bytes += bytesOfId(id);
    this.#bytes += bytesOfId(id);
    if (segment.bytes > SEGMENT_BYTES_MAX) this.#open = undefined;
    while (this.#bytes > MISSED_BYTES_MAX || this.#segments.length > SEGMENTS_MAX) {
      const oldest = this.#segments.shift()!;
      this.#bytes -= oldest.bytes;
      this.#forgottenCount = Math.max(this.#forgottenCount, oldest.lastCount);
    }
  }

  /** Records a message on every channel. */
  addAll(): void {
    this.#forgottenCount = ++this.#count;
  }

  /** Ends the current segment. @returns the position, at which {@link between} may then end. */
  cut(): number {
    this.#open = undefined;
    return this.#count;
  }

  /** @param since a position of another run, or none, stands for the start of this run. */
  between(since: Position | undefined, endCount = this.#count): Missed {
    const startCount = since?.run === this.#run ? since.count : 0;
    if (startCount >= endCount) return [];
    if (startCount < this.#forgottenCount) return 'all';
    const ids = new Set<string>();
    for (const { counts, lastCount } of this.#segments)
      if (lastCount > startCount && lastCount <= endCount)
        for (const [id, count] of counts) if (count > startCount) ids.add(id);
    return Array.from(ids, addressOf);
  }

  #openSegment(): Segment {
    this.#open = { counts: new Map(), bytes: 0, lastCount: this.#count };
    this.#segments.push(this.#open);
    return this.#open;
  }
}
