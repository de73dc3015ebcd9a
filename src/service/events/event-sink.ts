/** Turns the events of committed changes into pub/sub messages. */
import { latin1Bytes } from '../../base/bytes.js';
import { KEY_BYTES_MAX } from '../../base/limits.js';
import { isSystemKey } from '../../base/system-keys.js';
import { type EventOnKey, type EventSink, eventBytes } from '../../ops/key-events.js';
import type { PubSub } from '../pubsub/pubsub.js';
import { type Message, messageOfEvent } from '../pubsub/topics.js';
import { parseFlags } from './flags.js';

/** @returns undefined if the flags enable no message. */
export function eventSinkOf(flags: string, pubsub: PubSub): EventSink | undefined {
  const { forms, enabled } = parseFlags(flags);
  if (forms.length === 0 || enabled.length === 0) return undefined;
  const names = new Set(enabled);

  function* messagesOf(events: readonly EventOnKey[]): Generator<Message> {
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

  return {
    enabled,
    publish(all, reach) {
      const events = all.filter(([, name]) => names.has(name));
      if (events.length === 0) return;
      const bytes = events.reduce((sum, [key]) => sum + eventBytes(key), 0);
      pubsub.publishEvents(messagesOf(events), events.length * forms.length, bytes, reach);
    },
  };
}
