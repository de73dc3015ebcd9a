/** Validates the encoding of a collection that comes from outside the cluster, as in an import or a restore. */

import { Collection, WIDTHS } from './collection.js';
import { Entries, isFragmented } from './entries.js';
import { isOversized } from './page.js';
import { isScoreKey } from './score-key.js';
import { StreamCheck } from './stream/check.js';
import { malformed } from './strings.js';

/** The result refers to `bytes`. @throws KvError `BAD_REQUEST` */
export function parseCollection(bytes: Uint8Array): Collection {
  const collection = Collection.decode(bytes);
  if (collection.isPaged) throw malformed('a directory is incomplete');
  const { type, size, sections } = collection;
  if (size === 0 && type !== 'stream') throw malformed('it is empty');
  if (sections.some(isFragmented)) throw malformed('it has too many pages');
  if (sections.some(({ pages }) => pages.some(isOversized))) throw malformed('a page is too large');
  const decoded = WIDTHS[type].map((width, i) => {
    const entries = new Entries(sections[i]!, width);
    const strings = entries.slice();
    for (let at = width; type !== 'list' && at < strings.length; at += width)
      if (strings[at - width]! >= strings[at]!) throw malformed('its entries are not sorted');
    return { entries, strings };
  });
  if (type === 'zset') requireSameMembers(decoded[0]!.strings, decoded[1]!.entries);
  if (type === 'stream') {
    const check = new StreamCheck();
    for (const [section, { strings }] of decoded.entries()) check.add(section, strings);
    check.finish();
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
