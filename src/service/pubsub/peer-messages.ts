/** The bodies of the peer RPCs INTEREST and PUBLISH (`wire/FORMAT.md`). */
import { latin1, latin1Bytes } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { arrayField, type Body } from '../../wire/body.js';
import { type Message, NAME_BYTES_MAX, TOPIC_KINDS, type TopicKind } from './topics.js';

/** The number of a node's subscribers to a channel or pattern. */
export interface Interest {
  readonly kind: TopicKind;
  readonly name: string;
  readonly count: number;
}

export function encodeInterests(interests: readonly Interest[]): Body {
  return { topics: interests.map(({ kind, name, count }) => entryOf(kind, name, count)) };
}

/** @throws KvError `BAD_REQUEST` */
export function parseInterests(body: Body): Interest[] {
  return parseEntries('INTEREST', arrayField(body, 'topics'), (kind, name, count) =>
    typeof count === 'number' && Number.isSafeInteger(count) && count >= 0
      ? { kind, name, count }
      : undefined,
  );
}

export function encodeMessages(messages: readonly Message[]): Body {
  return { messages: messages.map(({ kind, channel, payload }) => entryOf(kind, channel, payload)) };
}

/** @throws KvError `BAD_REQUEST` */
export function parseMessages(body: Body): Message[] {
  return parseEntries('PUBLISH', arrayField(body, 'messages'), (kind, channel, payload) =>
    kind !== 'pattern' && payload instanceof Uint8Array ? { kind, channel, payload } : undefined,
  );
}

function entryOf(kind: TopicKind, name: string, value: number | Uint8Array): unknown[] {
  return [TOPIC_KINDS.indexOf(kind), latin1Bytes(name), value];
}

function parseEntries<T>(
  type: string,
  entries: readonly unknown[] | undefined,
  parse: (kind: TopicKind, name: string, value: unknown) => T | undefined,
): T[] {
  const malformed = () => definite('BAD_REQUEST', `malformed ${type}`);
  if (entries === undefined) throw malformed();
  return entries.map((entry) => {
    const [index, name, value]: readonly unknown[] = Array.isArray(entry) ? entry : [];
    const kind = typeof index === 'number' ? TOPIC_KINDS[index] : undefined;
    const isNamed = kind !== undefined && name instanceof Uint8Array && name.length <= NAME_BYTES_MAX[kind];
    const parsed = isNamed ? parse(kind, latin1(name), value) : undefined;
    if (parsed === undefined) throw malformed();
    return parsed;
  });
}
