/** The name that OBJECT ENCODING of Redis 7.0 gives a new value with these contents, under its default configuration. */

import { isCollection, type Value } from '../../../collections/collection.ts';
import { HashEditor, SetEditor, SortedSetEditor } from '../../../collections/editors.ts';
import { lacksContents } from '../../../collections/omitted.ts';
import { INTEGER_SET_MAX, isIntegerSet } from '../../../ops/collections/integer-sets.ts';
import { parseInteger } from '../arguments.ts';

const EMBEDDED_BYTES_MAX = 44;
const LISTPACK_ELEMENT_BYTES_MAX = 64;
/** The most elements that a compact encoding holds. */
const COMPACT_MAX = { hash: 512, set: INTEGER_SET_MAX, zset: 128 };
/** No larger collection has a compact encoding, so its type is enough. */
export const COMPACT_BYTES_MAX = 128 * 1024;

export function encodingOf(value: Value): string {
  if (!isCollection(value)) {
    if (value.length > EMBEDDED_BYTES_MAX) return 'raw';
    return parseInteger(value, 0, value.length) === undefined ? 'embstr' : 'int';
  }
  if (value.type === 'list') return 'quicklist';
  if (value.type === 'stream') return 'stream';
  const isSmall = !lacksContents(value) && value.size <= COMPACT_MAX[value.type];
  switch (value.type) {
    case 'hash':
      if (!isSmall || !areShort(new HashEditor(value).pairs().flat())) return 'hashtable';
      return value.fieldState === undefined ? 'listpack' : 'listpackex';
    case 'set':
      return isSmall && isIntegerSet(new SetEditor(value).members()) ? 'intset' : 'hashtable';
    case 'zset':
      return isSmall && areShort(new SortedSetEditor(value).members()) ? 'listpack' : 'skiplist';
  }
}

function areShort(strings: readonly string[]): boolean {
  return strings.every(({ length }) => length <= LISTPACK_ELEMENT_BYTES_MAX);
}
