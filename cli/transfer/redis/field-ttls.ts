/** Finds hashes whose fields have TTLs, which a copy would lose. */
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { KeyProblem } from './findings.js';
import { accepted, KeyChanged, TTL_ABSENT } from './key-replies.js';
import { fieldPieces } from './pieces.js';
import { integerIn, itemsIn } from './pipeline.js';
import type { RedisSource, SourceKey } from './source.js';

/** @param pairs fields of the hash, and their values. @throws KeyProblem or KeyChanged */
export async function requireNoFieldTtl(
  source: RedisSource,
  key: SourceKey,
  pairs: readonly Reply[],
): Promise<void> {
  if (!source.survey.hasFieldTtls) return;
  for (const fields of fieldPieces(source, pairs)) {
    const [reply] = await source.send(key.database, [
      ['HPTTL', key.name, 'FIELDS', String(fields.length), ...fields],
    ]);
    const ttls = itemsIn(accepted(reply)).map(integerIn);
    if (ttls.some((ttlMs) => ttlMs >= 0))
      throw new KeyProblem('field-ttl', 'Quoral cannot store a hash whose fields have TTLs');
    // A field that is gone may have had one.
    if (ttls.includes(TTL_ABSENT)) throw new KeyChanged();
  }
}
