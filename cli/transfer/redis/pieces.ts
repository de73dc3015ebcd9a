/** Reads a value with many small replies. The pieces are consistent only if the key does not change meanwhile. */

import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import type { StoreKey } from '../migration/store.ts';
import { hashWithTtls } from './field-ttls.ts';
import { accepted } from './key-replies.ts';
import { type Piece, PieceReader, pieceBytes, type Shape } from './piece-reader.ts';
import { bytesIn, itemsIn, stringIn } from './pipeline.ts';
import type { RedisServer } from './server.ts';
import { streamPieces } from './stream-pieces.ts';
import { collectionOf, SCAN_COMMANDS, storedBytesMin } from './types.ts';

export async function* stringPieces(source: RedisServer, key: StoreKey): AsyncGenerator<Uint8Array> {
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
  source: RedisServer,
  key: StoreKey,
  shape: Shape,
): AsyncGenerator<Piece> {
  const [{ type }, reader] = [shape, new PieceReader(source, key, shape)];
  if (type === 'stream') return yield* streamPieces(reader);
  let [elements, cursor] = [1, '0'];
  do {
    let items: readonly Reply[];
    if (type === 'list') {
      const end = Number(cursor) + elements;
      items = await reader.ask(['LRANGE', key.name, cursor, String(end - 1)]);
      cursor = items.length < elements ? '0' : String(end);
    } else {
      const [next, page] = await reader.ask([
        SCAN_COMMANDS[type],
        key.name,
        cursor,
        'COUNT',
        String(elements),
      ]);
      [cursor, items] = [stringIn(next), itemsIn(page)];
    }
    const convert = async () =>
      type === 'hash' ? hashWithTtls(source, key, items) : collectionOf(type, items);
    const piece = { bytesMin: storedBytesMin(type, items), nestedItems: 0, convert };
    yield piece;
    elements = reader.nextCount(elements, piece);
  } while (cursor !== '0');
}
