/** Finds the subscriptions that a message matches. */

import { latin1Bytes } from '../../../base/bytes.ts';
import { Glob } from '../../../base/glob.ts';
import { type Address, byKind, type TopicKind } from '../../../service/channels.ts';

/** Judges a pattern only by its first character. */
function isEventTopic(kind: TopicKind, name: string): boolean {
  return kind === 'pattern' ? /^[_*?[\\]/.test(name) : kind === 'channel' && name.startsWith('__key');
}

export class TopicTable<V> {
  readonly #values = byKind(() => new Map<string, V>());
  readonly #globs = new Map<string, { readonly glob: Glob; readonly serial: number }>();
  #serial = 0;
  #eventTopics = 0;

  get mayMatchEvents(): boolean {
    return this.#eventTopics > 0;
  }

  of(kind: TopicKind): ReadonlyMap<string, V> {
    return this.#values[kind];
  }

  set(kind: TopicKind, name: string, value: V): void {
    if (!this.#values[kind].has(name) && isEventTopic(kind, name)) this.#eventTopics++;
    this.#values[kind].set(name, value);
    if (kind === 'pattern' && !this.#globs.has(name))
      this.#globs.set(name, { glob: new Glob(latin1Bytes(name)), serial: ++this.#serial });
  }

  delete(kind: TopicKind, name: string): void {
    if (this.#values[kind].delete(name) && isEventTopic(kind, name)) this.#eventTopics--;
    if (kind === 'pattern') this.#globs.delete(name);
  }

  /**
   * Adds up `count` over the message's channel and then each matching pattern. It yields where it may be paused, and the table may
   * change at those points and in `count`.
   */
  *sum(
    { kind, channel }: Address,
    count: (value: V, pattern: string | undefined) => number,
  ): Generator<void, number> {
    const exact = this.#values[kind].get(channel);
    let total = exact === undefined ? 0 : count(exact, undefined);
    if (kind === 'shard' || this.#globs.size === 0) return total;
    const bytes = latin1Bytes(channel);
    const lastSerial = this.#serial;
    for (const [pattern, { glob, serial }] of this.#globs) {
      // A pattern that is removed and added again during a pause must not count twice.
      if (serial > lastSerial) break;
      if (glob.matches(bytes)) total += count(this.#values.pattern.get(pattern)!, pattern);
      yield;
    }
    return total;
  }
}
