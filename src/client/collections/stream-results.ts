/** The results of the methods on streams. */
import { arrayOf, asBytes, asNumber, asText, type Converter, itemAt } from './results.ts';

export interface StreamEntry<Fields = Record<string, string>> {
  readonly id: string;
  /** Empty only for a pending entry that has been deleted. */
  readonly fields: Fields;
}

/** Its fields keep their order, and may repeat. */
export type StreamBufferEntry = StreamEntry<[field: Uint8Array, value: Uint8Array][]>;

export interface PendingEntry {
  readonly id: string;
  readonly consumer: string;
  /** The time since its last delivery. */
  readonly idleMs: number;
  readonly deliveries: number;
}

export interface ClaimedEntries<Entry = StreamEntry> {
  readonly entries: Entry[];
  /** Continues the search; undefined at its end. */
  readonly cursor: string | undefined;
}

export const asEntries = entriesOf<Record<string, string>>((reply) =>
  Object.fromEntries(fieldsOf(asText)(reply)),
);
export const asBufferEntries = entriesOf(fieldsOf(asBytes));

export const asPending: Converter<PendingEntry[]> = arrayOf((reply) => ({
  id: asText(itemAt(reply, 0)),
  consumer: asText(itemAt(reply, 1)),
  idleMs: asNumber(itemAt(reply, 2)),
  deliveries: asNumber(itemAt(reply, 3)),
}));

/** For XREAD and XREADGROUP of one key. */
export function ofOnlyStream<T>(convert: Converter<T[]>): Converter<T[]> {
  return (reply) => ('pairs' in reply ? reply.pairs.flatMap(([, entries]) => convert(entries)) : []);
}

export function claimed<T>(convert: Converter<T[]>): Converter<ClaimedEntries<T>> {
  return (reply) => {
    const cursor = asText(itemAt(reply, 0));
    return { entries: convert(itemAt(reply, 1)), cursor: cursor === '0-0' ? undefined : cursor };
  };
}

function entriesOf<Fields>(asFields: Converter<Fields>): Converter<StreamEntry<Fields>[]> {
  return arrayOf((entry) => ({ id: asText(itemAt(entry, 0)), fields: asFields(itemAt(entry, 1)) }));
}

function fieldsOf<T>(convert: Converter<T>): Converter<[T, T][]> {
  return (reply) => {
    const flat = arrayOf(convert)(reply);
    return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i]!, flat[2 * i + 1]!]);
  };
}
