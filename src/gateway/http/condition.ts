/** Conditions of writes: If-Match and If-None-Match, with the ETag that a value was read with. */

import { definite } from '../../base/errors.js';
import { type Condition, pairOf } from '../../ops/keys.js';
import type { HttpCall } from './call.js';
import { versionOfEtag } from './etag.js';
import { HttpError } from './problem.js';

/**
 * When a write may take place: always, unless the request says otherwise.
 * @throws KvError for a condition that writes do not have: whoever sends one counts on it.
 */
export function conditionOf(call: HttpCall): Condition | undefined {
  const [match, noneMatch] = [call.header('if-match'), call.header('if-none-match')];
  if (call.header('if-unmodified-since') !== undefined)
    throw definite('UNKNOWN_TYPE', 'writes cannot depend on if-unmodified-since: give the ETag as if-match');
  if (match !== undefined && noneMatch !== undefined)
    throw definite('BAD_REQUEST', 'there are if-match and if-none-match: give one of them');
  if (noneMatch === '*') return 'absent';
  if (noneMatch !== undefined)
    throw definite('UNKNOWN_TYPE', 'for a write, if-none-match can be * only: the key must be absent');
  if (match === undefined) return undefined;
  if (match === '*') return 'present';
  const version = versionOfEtag(match);
  if (version !== undefined) return pairOf(version);
  throw definite('BAD_REQUEST', `if-match is ${JSON.stringify(match)}, but must be one ETag, or *`);
}

/** What is answered when a condition does not hold. */
export function conditionFailed(): HttpError {
  return new HttpError(
    412,
    'CONDITION_FAILED',
    'the key is not what the condition says; nothing was changed',
  );
}
