/** Validates the encoding of a collection that comes from outside the cluster, as in an import or a restore. */

import { unreachable } from '../base/errors.ts';
import { Collection } from './collection.ts';
import { Entries, isFragmented } from './entries.ts';
import { requireOrder } from './field-order.ts';
import { encodeFieldState, parseDeadline, requireTimedName, withNothingHidden } from './hash/layout.ts';
import { isOversized } from './page.ts';
import { isScoreKey } from './score-key.ts';
import { StreamCheck } from './stream/check.ts';
import { malformed } from './strings.ts';
import { codeIn, TIMED_HASH_CODE, TRAITS, widthsOf } from './types.ts';

/** The result refers to `bytes`. @throws KvError `BAD_REQUEST` or `TOO_LARGE` */
export function parseCollection(bytes: Uint8Array): Collection {
  const collection = Collection.decode(bytes);
  if (collection.isPaged) throw malformed('a directory is incomplete');
  const { type, sections } = collection;
  const { isSorted, mayBeEmpty } = TRAITS[type];
  if (sections[0]!.count === 0 && !mayBeEmpty) throw malformed('it is empty');
  if (sections.some(isFragmented)) throw malformed('it has too many pages');
  if (sections.some(({ pages }) => pages.some(isOversized))) throw malformed('a page is too large');
  if (collection.hasOrder) requireOrder(bytes, sections[0]!.count);
  const code = codeIn(bytes);
  const decoded = widthsOf(code).map((width, i) => {
    const entries = new Entries(sections[i]!, width);
    const strings = entries.slice();
    for (let at = width; isSorted && at < strings.length; at += width)
      if (strings[at - width]! >= strings[at]!) throw malformed('its entries are not sorted');
    return { entries, strings };
  });
  switch (type) {
    case 'hash':
      if (code === TIMED_HASH_CODE) requireDeadlines(decoded.map(({ entries }) => entries));
      break;
    case 'zset':
      requireSameMembers(decoded[0]!.strings, decoded[1]!.entries);
      break;
    case 'stream': {
      const check = new StreamCheck();
      for (const [section, { strings }] of decoded.entries()) check.add(section, strings);
      check.finish();
      break;
    }
    case 'set':
    case 'list':
      break;
    default:
      unreachable(type);
  }
  return collection;
}

function requireSameMembers(byMember: readonly string[], byScore: Entries): void {
  if (byMember.length !== 2 * byScore.count) throw malformed('its two sections differ');
  for (let at = 0; at < byMember.length; at += 2) {
    const key = byMember[at + 1]!;
    if (!isScoreKey(key)) throw malformed('a score is invalid');
    if (byScore.get(key + byMember[at]!) === undefined) throw malformed('its two sections differ');
  }
}

/** Hidden fields never leave a cluster, so none may enter one. */
function requireDeadlines([values, byField, byDeadline, state]: readonly Entries[]): void {
  if (byField!.count === 0) throw malformed('no field has a deadline');
  const strings = byField!.slice();
  let [nextMs, areSame] = [Number.POSITIVE_INFINITY, byField!.count === byDeadline!.count];
  for (let at = 0; at < strings.length; at += 2) {
    const [field, deadline] = [strings[at]!, strings[at + 1]!];
    requireTimedName(field);
    nextMs = Math.min(nextMs, parseDeadline(deadline));
    if (values!.get(field) === undefined) throw malformed('a deadline has no field');
    areSame &&= byDeadline!.get(deadline + field) !== undefined;
  }
  if (!areSame) throw malformed('its two sections of deadlines differ');
  if (state!.count !== 1 || state!.slice()[0] !== encodeFieldState(withNothingHidden(nextMs)))
    throw malformed('its state differs from its deadlines');
}
