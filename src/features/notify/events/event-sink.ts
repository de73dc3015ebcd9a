/** Turns the events of committed changes into pub/sub messages. */
import { latin1Bytes } from '../../../base/bytes.ts';
import { databaseOf } from '../../../base/databases.ts';
import { KEY_BYTES_MAX } from '../../../base/limits.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import { type EventOnKey, type EventSink, eventBytes, onKey } from '../../../ops/key-events.ts';
import { type EventForm, type Message, messageOfEvent } from '../../../service/channels.ts';
import { type PubSub, withIds } from '../pubsub/pubsub.ts';
import { parseFlags } from './flags.ts';

/** @returns undefined if the flags enable no message. */
export function eventSinkOf(flags: string, pubsub: PubSub): EventSink | undefined {
  const { forms, enabled } = parseFlags(flags);
  if (forms.length === 0 || enabled.length === 0) return undefined;
  const names = new Set(enabled);

  const ofWrites = enabled.filter((name) => name !== 'expired' && name !== 'evicted');

  /** A `__keyspace` channel is the same for every event, and a `__keyevent` channel for every key of a database. */
  function* possibleEvents(keys: Iterable<string>): Generator<EventOnKey> {
    const databases = new Set<number>();
    for (const key of keys) {
      const bytes = latin1Bytes(key);
      if (isSystemKey(bytes)) continue;
      const isFirst = databases.size < databases.add(databaseOf(bytes)).size;
      yield* onKey(key, isFirst ? ofWrites : ofWrites.slice(0, 1));
    }
  }

  return {
    enabled,
    publish(all, reach = 'cluster', id) {
      const events = all.filter(([, name]) => names.has(name));
      if (events.length === 0) return undefined;
      const bytes = events.reduce((sum, [key]) => sum + eventBytes(key), 0);
      // The transaction's own messages have the plain id.
      const messages = withIds(messagesOf(events, forms), id && { ...id, publication: `${id.publication}e` });
      return pubsub.publishEvents(messages, events.length * forms.length, bytes, reach);
    },
    addressesOf: (events) => [...messagesOf(events, forms)],
    onLoss: (keys) => pubsub.lose(messagesOf(possibleEvents(keys), forms)),
  };
}

function* messagesOf(events: Iterable<EventOnKey>, forms: readonly EventForm[]): Generator<Message> {
  for (const [stored, name] of events) {
    const key = latin1Bytes(stored);
    if (isSystemKey(key)) continue;
    for (const form of forms) {
      const message = messageOfEvent({ form, name, key });
      // The native protocol sends a channel in the place of a key.
      if (message.channel.length <= KEY_BYTES_MAX) yield message;
    }
  }
}
