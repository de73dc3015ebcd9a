/** Converts replies to the results of the typed methods. A nil reply counts as 0, or as an empty array. */
import type { Reply } from '../../wire/resp/reply-reader.ts';
import { bufferReply, textReply } from '../requests/command-reply.ts';

export type Converter<T> = (reply: Reply) => T;

export const asText = textReply as Converter<string>;
export const asRecord = textReply as Converter<Record<string, string>>;
export const asBytes = bufferReply as Converter<Uint8Array>;
export const asBytesPairs = bufferReply as Converter<[Uint8Array, Uint8Array][]>;
export const asScoredText = textReply as Converter<[string, number]>;
export const asScoredBytes = bufferReply as Converter<[Uint8Array, number]>;
export const asNumber: Converter<number> = (reply) => Number(textReply(reply));
export const asBoolean: Converter<boolean> = (reply) => asNumber(reply) > 0;
export const asNothing: Converter<void> = () => {};

export function orNull<T>(convert: Converter<T>): Converter<T | null> {
  return (reply) => (reply.type === 'nil' ? null : convert(reply));
}

export function arrayOf<T>(convert: Converter<T>): Converter<T[]> {
  return (reply) => ('items' in reply ? reply.items.map(convert) : []);
}

export function firstOf<T>(convert: Converter<T>): Converter<T | null> {
  return (reply) => arrayOf(convert)(reply)[0] ?? null;
}

/** Nil if there is no such item. */
export function itemAt(reply: Reply, index: number): Reply {
  return ('items' in reply ? reply.items[index] : undefined) ?? { type: 'nil' };
}
