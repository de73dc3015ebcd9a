/**
 * Reads the deadlines of a hash's fields. Redis has no command that returns them with the values, and each expiry breaks a WATCH,
 * so they are read right after the values.
 */

import { FIELD_DEADLINE_MS_MAX } from '../../../src/base/limits.ts';
import type { Collection } from '../../../src/collections/collection.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import { TIMED_NAME_BYTES_MAX } from '../../../src/collections/hash/layout.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { KeyProblem } from '../migration/findings.ts';
import type { StoreKey } from '../migration/store.ts';
import { accepted, TTL_ABSENT } from './key-replies.ts';
import { pieceBytes } from './piece-reader.ts';
import { integerIn, itemsIn, stringIn } from './pipeline.ts';
import { type RedisServer, WORD_BYTES } from './server.ts';
import { collectionOf } from './types.ts';

/**
 * Leaves out the fields that have gone meanwhile. Undefined if none is left.
 * @param pairs fields of the hash, and their values.
 * @throws KeyProblem or KeyChanged
 */
export async function hashWithTtls(
  source: RedisServer,
  key: StoreKey,
  pairs: readonly Reply[],
): Promise<Collection | undefined> {
  if (!source.readsFieldTtls) return collectionOf('hash', pairs);
  const hash = new HashEditor(undefined, true);
  let at = 0;
  for (const fields of fieldPieces(source, pairs)) {
    const command = ['HPEXPIRETIME', key.name, 'FIELDS', String(fields.length), ...fields];
    const [reply] = await source.send(key.database, [command], fields.length * WORD_BYTES);
    const deadlines = itemsIn(accepted(reply));
    for (const [i, field] of fields.entries()) {
      const deadlineMs = integerIn(deadlines[i]);
      if (deadlineMs > FIELD_DEADLINE_MS_MAX) throw tooLate();
      if (deadlineMs > 0 && field.length > TIMED_NAME_BYTES_MAX)
        throw new KeyProblem(
          'size',
          `a field with a TTL has a name of over ${TIMED_NAME_BYTES_MAX} bytes; remove its TTL`,
        );
      if (deadlineMs !== TTL_ABSENT) hash.set(field, stringIn(pairs[at + 1]));
      if (deadlineMs > 0) hash.setDeadline(field, deadlineMs);
      at += 2;
    }
  }
  return hash.seal();
}

function tooLate(): KeyProblem {
  const latest = new Date(FIELD_DEADLINE_MS_MAX).toISOString().slice(0, 10);
  return new KeyProblem('expiry', `a field expires after ${latest}; shorten or remove its TTL`);
}

/** Splits the field names of a hash into the arguments of several commands. */
function* fieldPieces(source: RedisServer, pairs: readonly Reply[]): Generator<string[]> {
  for (let at = 0; at < pairs.length;) {
    const fields: string[] = [];
    for (let bytes = 0; at < pairs.length && bytes < pieceBytes(source); at += 2) {
      const field = stringIn(pairs[at]);
      fields.push(field);
      bytes += field.length + WORD_BYTES;
    }
    yield fields;
  }
}
