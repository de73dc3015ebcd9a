/** Reads a value with many small replies. The pieces are consistent only if the key does not change meanwhile. */
import type { CollectionType } from '../../../src/collections/collection.js';
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { accepted } from './key-replies.js';
import { bytesIn, type Command, itemsIn, stringIn } from './pipeline.js';
import { type RedisSource, type SourceKey, WORD_BYTES } from './source.js';
import { SCAN_COMMANDS, storedBytesMin } from './types.js';

export interface Shape {
  readonly type: CollectionType;
  readonly count: number;
  /** An estimate; undefined if there is none. */
  readonly bytes: number | undefined;
}

export const PIECE_BYTES = 256 * 1024;
const PIECE_ELEMENTS_MAX = 1000;
/** One element can be most of a collection, so a piece counts as the whole, or as this if that size is unknown. */
const UNKNOWN_BYTES = 16 * 1024 * 1024;

export async function* stringPieces(source: RedisSource, key: SourceKey): AsyncGenerator<Uint8Array> {
  const bytes = pieceBytes(source);
  for (let at = 0; ; at += bytes) {
    const command = ['GETRANGE', key.name, String(at), String(at + bytes - 1)];
    const piece = bytesIn(accepted((await source.send(key.database, [command], bytes))[0]));
    yield piece;
    if (piece.length < bytes) return;
  }
}

/** The pieces start with one element, and grow as long as the elements are small. Only those of a list never overlap. */
export async function* collectionPieces(
  source: RedisSource,
  key: SourceKey,
  { type, count, bytes }: Shape,
): AsyncGenerator<readonly Reply[]> {
  const ask = async (command: Command) =>
    itemsIn(accepted((await source.send(key.database, [command], bytes ?? UNKNOWN_BYTES))[0]));
  let [elements, cursor] = [1, '0'];
  do {
    let items: readonly Reply[];
    if (type === 'list') {
      const end = Number(cursor) + elements;
      items = await ask(['LRANGE', key.name, cursor, String(end - 1)]);
      cursor = items.length < elements ? '0' : String(end);
    } else {
      const [next, page] = await ask([
        SCAN_COMMANDS[type as keyof typeof SCAN_COMMANDS],
        key.name,
        cursor,
        'COUNT',
        String(elements),
      ]);
      [cursor, items] = [stringIn(next), itemsIn(page)];
    }
    yield items;
    // Small elements at the start say nothing about later ones, so the average size bounds a piece too.
    const elementBytes = Math.max(storedBytesMin(type, items) / elements, (bytes ?? 0) / (count || 1));
    elements = Math.min(8 * elements, Math.ceil(pieceBytes(source) / elementBytes), PIECE_ELEMENTS_MAX);
  } while (cursor !== '0');
}

/** Splits the field names of a hash into the arguments of several commands. */
export function* fieldPieces(source: RedisSource, pairs: readonly Reply[]): Generator<string[]> {
  for (let at = 0; at < pairs.length; ) {
    const fields: string[] = [];
    for (let bytes = 0; at < pairs.length && bytes < pieceBytes(source); at += 2) {
      const field = stringIn(pairs[at]);
      fields.push(field);
      bytes += field.length + WORD_BYTES;
    }
    yield fields;
  }
}

function pieceBytes({ condition }: RedisSource): number {
  return Math.min(PIECE_BYTES, condition.windowBytes);
}
