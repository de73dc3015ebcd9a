/** Finds hashes whose fields have TTLs, which a copy would lose. */

import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { KeyProblem } from '../migration/findings.js';
import type { StoreKey } from '../migration/store.js';
import { accepted, KeyChanged, TTL_ABSENT } from './key-replies.js';
import { pieceBytes } from './piece-reader.js';
import { integerIn, itemsIn, stringIn } from './pipeline.js';
import { type RedisServer, WORD_BYTES } from './server.js';

/** @param pairs fields of the hash, and their values. @throws KeyProblem or KeyChanged */
export async function requireNoFieldTtl(
  source: RedisServer,
  key: StoreKey,
  pairs: readonly Reply[],
): Promise<void> {
  if (!source.checksFieldTtls) return;
  for (const fields of fieldPieces(source, pairs)) {
    const [reply] = await source.send(key.database, [
      ['HPTTL', key.name, 'FIELDS', String(fields.length), ...fields],
    ]);
    const ttls = itemsIn(accepted(reply)).map(integerIn);
    if (ttls.some((ttlMs) => ttlMs >= 0))
      throw new KeyProblem(
        'field-ttl',
        'Quoral cannot store TTLs of fields; --drop-field-ttls copies the hash without them',
      );
    // A field that is gone may have had one.
    if (ttls.includes(TTL_ABSENT)) throw new KeyChanged();
  }
}

/** Splits the field names of a hash into the arguments of several commands. */
function* fieldPieces(source: RedisServer, pairs: readonly Reply[]): Generator<string[]> {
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
